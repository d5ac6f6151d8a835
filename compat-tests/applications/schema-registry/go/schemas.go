package main

import (
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/sr"
)

var formats = map[string]struct {
	schemaType               sr.SchemaType
	extension, referenceName string
}{
	"avro":     {sr.TypeAvro, ".avsc", "shop.Customer"},
	"protobuf": {sr.TypeProtobuf, ".proto", "customer.proto"},
	"json":     {sr.TypeJSON, ".json", "customer.json"},
}

// schemaFile returns a schema of the operation's format, without references.
func (op operation) schemaFile(name string) sr.Schema {
	format := formats[op.Format]
	text := must(os.ReadFile(filepath.Join(os.Getenv("SCHEMAS"), op.Format, name+format.extension)))
	return sr.Schema{Schema: string(text), Type: format.schemaType}
}

// orderReferencing registers the customer schema under a subject, and returns an order schema that references it.
func (op operation) orderReferencing(subject, version string) sr.Schema {
	customer := must(op.registry.CreateSchema(op.ctx, subject, op.schemaFile("customer")))
	order := op.schemaFile(version)
	order.References = []sr.SchemaReference{{Name: formats[op.Format].referenceName, Subject: subject, Version: customer.Version}}
	return order
}

func (op operation) order(version string) sr.Schema {
	return op.orderReferencing(formats[op.Format].referenceName, version)
}

// fetchSchema returns the registry's text of a schema, and the texts of its references by name.
func (op operation) fetchSchema(id int) (string, map[string]string) {
	schema, references := must(op.registry.SchemaByID(op.ctx, id)), map[string]string{}
	for _, reference := range schema.References {
		references[reference.Name] = must(op.registry.SchemaByVersion(op.ctx, reference.Subject, reference.Version)).Schema.Schema
	}
	return schema.Schema, references
}
