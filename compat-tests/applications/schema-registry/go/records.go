package main

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// serde returns a Serde for the schema that the registry serves under an ID. For Protobuf, index selects the message.
func (op operation) serde(id int, index []int) *sr.Serde {
	text, references := op.fetchSchema(id)
	var format codec
	switch op.Format {
	case "avro":
		format = avroCodec(text, references)
	case "json":
		format = jsonCodec(text, references)
	case "protobuf":
		format = protobufCodec(messageAt(compileProtobuf(op.ctx, text, references), index))
	}
	serde := sr.NewSerde()
	serde.Register(id, json.RawMessage{}, sr.Index(index...),
		sr.EncodeFn(func(value any) ([]byte, error) { return format.encode(value.(json.RawMessage)), nil }),
		sr.DecodeFn(func(payload []byte, value any) error {
			*value.(*json.RawMessage) = format.decode(payload)
			return nil
		}))
	return serde
}

func (op operation) write() {
	id := must(op.registry.CreateSchema(op.ctx, op.Topic+"-value", op.order(op.Version))).ID
	var index []int
	if op.Format == "protobuf" {
		text, references := op.fetchSchema(id)
		index = messageIndex(compileProtobuf(op.ctx, text, references), op.Message)
	}
	client := must(kgo.NewClient(kgo.SeedBrokers(op.bootstrap)))
	defer client.Close()
	check(client.ProduceSync(op.ctx, &kgo.Record{Topic: op.Topic, Value: must(op.serde(id, index).Encode(op.Value))}).FirstErr())
}

func (op operation) read() []json.RawMessage {
	client := must(kgo.NewClient(kgo.SeedBrokers(op.bootstrap), kgo.ConsumeTopics(op.Topic)))
	defer client.Close()
	var values []json.RawMessage
	for len(values) < op.Count {
		fetches := client.PollRecords(op.ctx, op.Count-len(values))
		check(fetches.Err())
		for _, record := range fetches.Records() {
			values = append(values, op.decode(record.Value))
		}
	}
	return values
}

func (op operation) decode(data []byte) (value json.RawMessage) {
	var header sr.ConfluentHeader
	var index []int
	id, rest, err := header.DecodeID(data)
	check(err)
	if op.Format == "protobuf" {
		index, _, err = header.DecodeIndex(rest, 0)
		check(err)
	}
	check(op.serde(id, index).Decode(data, &value))
	return value
}
