"""The options of confluent-kafka's serializers and registry client."""

import json
import uuid
from dataclasses import replace

from checks import assert_equal, for_each, registry_error
from confluent_kafka.schema_registry import Schema, header_schema_id_serializer
from orders import FORMATS, ORDERS, REFERENCE_NAMES
from harness.gateway import set_password
from serializers import order_schema, read, schema_id, serialize

V1, V2 = ORDERS["v1"], ORDERS["v2"]
NO_REGISTRATION = {"auto.register.schemas": False}


@for_each(FORMATS)
def test_lookup_without_registration(format, server, topic):
    server.create_topic(topic)
    with registry_error(404, 40401):
        serialize(server.registry(), format, "v1", topic, V1, NO_REGISTRATION)
    registered = schema_id(serialize(server.registry(), format, "v1", topic, V1))
    value = serialize(server.registry(), format, "v1", topic, V1, NO_REGISTRATION)
    assert_equal(schema_id(value), registered)
    with registry_error(404, 40403):
        serialize(server.registry(), format, "v2", topic, V2, NO_REGISTRATION)
    server.produce(topic, value)
    assert_equal(read(server, format, topic), [V1])


@for_each(FORMATS)
def test_shared_client(format, server, topic):
    """The deserializer finds the schema that the serializer's registration put into the client's cache."""
    server.create_topic(topic)
    registry = server.registry()
    server.produce(topic, serialize(registry, format, "v1", topic, V1))
    assert_equal(read(server, format, topic, registry), [V1])


@for_each(FORMATS)
def test_use_latest_version(format, server, topic):
    """The deserializers also look up the writer's schema under the subject, in the form in which they fetched it."""
    server.create_topic(topic)
    registry, latest = server.registry(), {"use.latest.version": True}
    server.produce(topic, serialize(registry, format, "v1", topic, V1))
    registered = registry.register_schema(f"{topic}-value", order_schema(registry, format, "v2"))
    value = serialize(server.registry(), format, "v1", topic, V1, {**NO_REGISTRATION, **latest})
    assert_equal(schema_id(value), registered)
    server.produce(topic, value)
    expected = {**V1, "note": "none"} if format == "avro" else V1
    assert_equal(read(server, format, topic, config=latest), [expected] * 2)


def reordered(format, text):
    """The same schema, with its JSON members or Protobuf fields in another order."""
    if format != "protobuf":
        return json.dumps(json.loads(text, object_pairs_hook=lambda pairs: dict(reversed(pairs))))
    first, second = "  string item = 1;\n", "  Customer customer = 2;\n"
    assert first + second in text
    return text.replace(first + second, second + first)


@for_each(FORMATS)
def test_normalize_schemas(format, server, topic):
    """A deployment registers the schema as text. The Protobuf serializer sends a descriptor, which has qualified type names."""
    server.create_topic(topic)
    registry, subject = server.registry(), f"{topic}-value"
    schema = order_schema(registry, format, "v1")
    variant = Schema(reordered(format, schema.schema_str), schema.schema_type, schema.references)
    registered = registry.register_schema(subject, variant, normalize_schemas=True)
    for config in ({}, NO_REGISTRATION):
        value = serialize(server.registry(), format, "v1", topic, V1, {**config, "normalize.schemas": True})
        assert_equal(schema_id(value), registered)
        server.produce(topic, value)
    assert_equal(server.registry().get_versions(subject), [1])
    assert_equal(read(server, format, topic), [V1, V1])


@for_each(FORMATS)
def test_guid_in_header(format, server, topic):
    server.create_topic(topic)
    headers = []
    value = serialize(server.registry(), format, "v1", topic, V1, {"schema.id.serializer": header_schema_id_serializer}, headers)
    server.produce(topic, value, headers)
    guid = uuid.UUID(server.registry().get_latest_version(f"{topic}-value").guid)
    assert_equal([(name, header[:17]) for name, header in headers], [("__value_schema_id", b"\1" + guid.bytes)])
    assert_equal(read(server, format, topic), [V1])


@for_each(FORMATS)
def test_context(format, server, topic):
    """A context has its own IDs and versions, so it accepts a schema that is incompatible in the default context."""
    server.create_topic(topic)
    context, subject, order = f".{topic}", f"{topic}-value", ORDERS["incompatible"]
    path = f"/contexts/{context}"
    serialize(server.registry(), format, "v1", topic, V1)
    value = serialize(server.registry(path), format, "incompatible", topic, order)
    server.produce(topic, value)
    server.produce(topic, serialize(server.registry(path), format, "incompatible", topic, order, NO_REGISTRATION))
    # The referenced schema has ID 1.
    assert_equal(schema_id(value), 2)
    assert_equal(read(server, format, topic, server.registry(path), version="incompatible"), [order] * 2)

    registry = server.registry()
    assert context in registry.get_contexts()
    assert_equal(registry.get_versions(subject), [1])
    assert_equal(registry.get_latest_version(f":{context}:{subject}").schema_id, 2)
    assert_equal(registry.get_latest_version(f":{context}:{REFERENCE_NAMES[format]}").schema_id, 1)


def test_basic_authentication(server, topic):
    """A SASL listener makes the registry require the same credentials, without a further option."""
    user, password = "alice", "alice-secret"
    sasl = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": user, "sasl.password": password}
    with server.separate_gateway("sasl", "SASL_PLAINTEXT://") as gateway:
        set_password(gateway.binary, gateway.database_url, user, password)
        secured = replace(gateway, kafka_config=sasl)

        def registry(user_info):
            return secured.registry(config=user_info and {"basic.auth.user.info": user_info})

        for user_info in (None, f"{user}:wrong", f"unknown:{password}"):
            with registry_error(401, 401):
                registry(user_info).register_schema(f"{topic}-value", Schema('"string"', "AVRO"))
            with registry_error(401, 401):
                registry(user_info).get_schema(1)
        for format in FORMATS:
            name = f"{topic}-{format}"
            secured.create_topic(name)
            secured.produce(name, serialize(registry(f"{user}:{password}"), format, "v1", name, V1))
            assert_equal(read(secured, format, name, registry(f"{user}:{password}")), [V1])
        assert f"{topic}-value" not in registry(f"{user}:{password}").get_subjects()
