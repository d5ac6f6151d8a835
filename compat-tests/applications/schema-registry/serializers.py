"""confluent-kafka's serializers for the order schemas, with dictionaries as values in all formats."""

import functools

from confluent_kafka.schema_registry import Schema, SchemaReference
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from orders import REFERENCE_NAMES, WORK, schema_text

ORDER = "shop.Order"


@functools.cache
def message_class(version, message):
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString((WORK / f"descriptors/{version}.binpb").read_bytes()).file:
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(message))


def order_schema(registry, format, version):
    """Registers the referenced schema, and returns the order schema as text."""
    name = REFERENCE_NAMES[format]
    customer = Schema(schema_text(format, "customer"), format.upper())
    registry.register_schema(name, customer)
    reference = SchemaReference(name, name, registry.lookup_schema(name, customer).version)
    return Schema(schema_text(format, version), format.upper(), [reference])


def serialize(registry, format, version, topic, value, config=None, headers=None, message=ORDER):
    """The header serializer appends to `headers`."""
    context = SerializationContext(topic, MessageField.VALUE, headers)
    if format == "protobuf":
        # This serializer registers the references itself.
        cls = message_class(version, message)
        return ProtobufSerializer(cls, registry, config)(json_format.ParseDict(value, cls()), context)
    schema = order_schema(registry, format, version)
    serializer = AvroSerializer(registry, schema, conf=config) if format == "avro" else JSONSerializer(schema, registry, conf=config)
    return serializer(value, context)


def deserialize(registry, format, record, config=None, version="v2", message=ORDER):
    """Every deserializer fetches the writer's schema and its references. `version` selects the Protobuf class."""
    context = SerializationContext(record.topic(), MessageField.VALUE, record.headers())
    if format == "protobuf":
        decoded = ProtobufDeserializer(message_class(version, message), config, registry)(record.value(), context)
        return None if decoded is None else json_format.MessageToDict(decoded)
    if format == "avro":
        return AvroDeserializer(registry, conf=config)(record.value(), context)
    return JSONDeserializer(None, schema_registry_client=registry, conf=config)(record.value(), context)


def read(server, format, topic, registry=None, **options):
    registry = registry or server.registry()
    return [deserialize(registry, format, record, **options) for record in server.consume(topic)]


def schema_id(value):
    assert value[0] == 0, value
    return int.from_bytes(value[1:5], "big")
