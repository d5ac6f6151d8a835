package main

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A codec converts between JSON and a payload. franz-go leaves this to other libraries.
type codec struct {
	encode, decode func([]byte) []byte
}

func avroCodec(text string, references map[string]string) codec {
	cache := &avro.SchemaCache{}
	for _, reference := range references {
		must(avro.ParseWithCache(reference, "", cache))
	}
	schema := must(avro.ParseWithCache(text, "", cache))
	return codec{
		encode: func(value []byte) []byte {
			var record map[string]any
			check(json.Unmarshal(value, &record))
			return must(avro.Marshal(schema, record))
		},
		decode: func(payload []byte) []byte {
			var record map[string]any
			check(avro.Unmarshal(schema, payload, &record))
			return must(json.Marshal(record))
		},
	}
}

func jsonCodec(text string, references map[string]string) codec {
	const base = "registry:///"
	compiler := jsonschema.NewCompiler()
	for name, reference := range references {
		check(compiler.AddResource(base+name, must(jsonschema.UnmarshalJSON(strings.NewReader(reference)))))
	}
	check(compiler.AddResource(base+"order.json", must(jsonschema.UnmarshalJSON(strings.NewReader(text)))))
	schema := must(compiler.Compile(base + "order.json"))
	validate := func(value []byte) []byte {
		check(schema.Validate(must(jsonschema.UnmarshalJSON(bytes.NewReader(value)))))
		return value
	}
	return codec{validate, validate}
}

func protobufCodec(descriptor protoreflect.MessageDescriptor) codec {
	return codec{
		encode: func(value []byte) []byte {
			message := dynamicpb.NewMessage(descriptor)
			check(protojson.Unmarshal(value, message))
			return must(proto.Marshal(message))
		},
		decode: func(payload []byte) []byte {
			message := dynamicpb.NewMessage(descriptor)
			check(proto.Unmarshal(payload, message))
			return must(protojson.Marshal(message))
		},
	}
}

func compileProtobuf(ctx context.Context, text string, references map[string]string) protoreflect.FileDescriptor {
	sources := map[string]string{"order.proto": text}
	maps.Copy(sources, references)
	resolver := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(sources)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(resolver)}
	return must(compiler.Compile(ctx, "order.proto"))[0]
}

func messageAt(file protoreflect.FileDescriptor, index []int) protoreflect.MessageDescriptor {
	message := file.Messages().Get(index[0])
	for _, position := range index[1:] {
		message = message.Messages().Get(position)
	}
	return message
}

func messageIndex(file protoreflect.FileDescriptor, fullName string) (index []int) {
	messages := file.Messages()
	for name := range strings.SplitSeq(strings.TrimPrefix(fullName, string(file.Package())+"."), ".") {
		message := messages.ByName(protoreflect.Name(name))
		index, messages = append(index, message.Index()), message.Messages()
	}
	return index
}
