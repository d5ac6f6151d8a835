"""Topics that validate the records of confluent-kafka's serializers."""

from checks import assert_equal, for_each
from confluent_kafka.schema_registry import header_schema_id_serializer
from orders import FORMATS, ORDERS
from serializers import read, serialize

IN_HEADER = {"schema.id.serializer": header_schema_id_serializer}
SETTINGS = {"id": "confluent.value.schema.validation", "payload": "pgqueue.value.payload.validation"}
UNKNOWN_ID = (2_000_000_000).to_bytes(4, "big")


@for_each(SETTINGS, FORMATS)
def test_validation(level, format, server, topic):
    server.create_topic(topic, {SETTINGS[level]: "true"})
    registry, headers = server.registry(), []
    v1, v2 = (serialize(registry, format, version, topic, ORDERS[version]) for version in ("v1", "v2"))
    bare = serialize(registry, format, "v2", topic, ORDERS["v2"], IN_HEADER, headers)
    foreign_headers = []
    foreign = serialize(registry, format, "incompatible", f"{topic}-other", ORDERS["incompatible"])
    foreign_bare = serialize(registry, format, "incompatible", f"{topic}-other", ORDERS["incompatible"], IN_HEADER, foreign_headers)

    unregistered = {
        "plain text": (b"tea", None),
        "no ID": (bare, None),
        "unknown ID": (b"\0" + UNKNOWN_ID + v1[5:], None),
        "ID of another subject": (foreign, None),
        "GUID of another subject": (foreign_bare, foreign_headers),
    }
    undecodable = {"truncated": (v1[:-3], None), "truncated, with GUID": (bare[:-3], headers)}
    if format != "protobuf":
        # Protobuf parsers treat a field with another wire type as an unknown field.
        undecodable["wrong type"] = (v1[:5] + foreign[5:], None)

    def errors(records):
        return {name: server.try_produce(topic, *record) for name, record in records.items()}

    assert_equal(errors(unregistered), dict.fromkeys(unregistered, "INVALID_RECORD"))
    for record in ((v1, None), (v2, None), (bare, headers), (None, None)):
        server.produce(topic, *record)
    assert_equal(read(server, format, topic), [ORDERS["v1"], ORDERS["v2"], ORDERS["v2"], None])
    assert_equal(errors(undecodable), dict.fromkeys(undecodable, "INVALID_RECORD" if level == "payload" else None))
