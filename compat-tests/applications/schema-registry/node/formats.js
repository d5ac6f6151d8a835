// The serializers and deserializers for the order schemas, with plain objects as values in all formats.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import confluent from '@confluentinc/schemaregistry';

// The same CommonJS build that the serializers load.
const require = createRequire(import.meta.url);
const { createFileRegistry, createMutableRegistry, fromBinary, fromJson, toJson } = require('@bufbuild/protobuf');
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt');

const { VALUE } = confluent.SerdeType;

// These serializers would derive a schema from the value, so the schema is registered first.
function textFormat({ schemaType, extension, referenceName, Serializer, Deserializer, config }) {
  const text = (name) => readFileSync(`${process.env.SCHEMAS}/${schemaType.toLowerCase()}/${name}.${extension}`, 'utf8');
  return {
    async serialize(registry, { version, topic, value }) {
      const customer = { schemaType, schema: text('customer') };
      await registry.register(referenceName, customer);
      const references = [{ name: referenceName, subject: referenceName, version: await registry.getVersion(referenceName, customer) }];
      await registry.register(`${topic}-value`, { schemaType, schema: text(version), references });
      return new Serializer(registry, VALUE, { useLatestVersion: true, ...config }).serialize(topic, value);
    },
    deserializer(registry) {
      const deserializer = new Deserializer(registry, VALUE, { ...config });
      return (topic, value) => deserializer.deserialize(topic, value);
    },
  };
}

const protobuf = {
  serialize(registry, { version, topic, value, message }) {
    const files = fromBinary(FileDescriptorSetSchema, readFileSync(`${process.env.WORK}/descriptors/${version}.binpb`));
    const descriptor = createFileRegistry(files).getMessage(message);
    const config = { autoRegisterSchemas: true, registry: createMutableRegistry(descriptor) };
    return new confluent.ProtobufSerializer(registry, VALUE, config).serialize(topic, fromJson(descriptor, value));
  },
  deserializer(registry) {
    const deserializer = new confluent.ProtobufDeserializer(registry, VALUE, {});
    return async (topic, value) => {
      const message = await deserializer.deserialize(topic, value);
      return toJson(deserializer.fileRegistry.getMessage(message.$typeName), message);
    };
  },
};

export const formats = {
  avro: textFormat({
    schemaType: 'AVRO',
    extension: 'avsc',
    referenceName: 'shop.Customer',
    Serializer: confluent.AvroSerializer,
    Deserializer: confluent.AvroDeserializer,
  }),
  json: textFormat({
    schemaType: 'JSON',
    extension: 'json',
    referenceName: 'customer.json',
    Serializer: confluent.JsonSerializer,
    Deserializer: confluent.JsonDeserializer,
    config: { validate: true },
  }),
  protobuf,
};
