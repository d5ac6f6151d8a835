"""The scenarios that all three clients run, and franz-go's admin calls."""

from checks import assert_equal, for_each, registry_error
from orders import FORMATS, ORDERS, REFERENCE_NAMES
from serializers import schema_id

CLIENTS = ("python", "node", "go")
REFUND_LINE = {"item": "tea", "within": "90s"}
#: The second message of the Protobuf file, and a message nested in it.
MESSAGES = {"shop.Refund": {"lines": [REFUND_LINE]}, "shop.Refund.Line": REFUND_LINE}


@for_each(CLIENTS, FORMATS)
def test_evolution(client, format, server, clients, topic):
    server.create_topic(topic)
    for version in ("v1", "v2"):
        clients[client].write(format, version, topic, ORDERS[version])
    with registry_error(409, 409):
        clients[client].write(format, "incompatible", topic, ORDERS["incompatible"])
    assert_equal(clients[client].read(format, topic, 2), [ORDERS["v1"], ORDERS["v2"]])

    registry, subject = server.registry(), f"{topic}-value"
    assert_equal(registry.get_versions(subject), [1, 2])
    versions = [registry.get_version(subject, number) for number in (1, 2)]
    assert_equal([schema_id(record.value()) for record in server.consume(topic)], [version.schema_id for version in versions])
    for version in versions:
        assert_equal([reference.subject for reference in version.schema.references], [REFERENCE_NAMES[format]])


@for_each(FORMATS)
def test_every_client_reads_every_client(format, server, clients, topic):
    """The topic also validates the payloads."""
    server.create_topic(topic, {"pgqueue.value.payload.validation": "true"})
    values = [{**ORDERS["v2"], "note": f"from {writer}"} for writer in CLIENTS]
    for writer, value in zip(CLIENTS, values):
        clients[writer].write(format, "v2", topic, value)
    assert_equal({reader: clients[reader].read(format, topic, len(values)) for reader in CLIENTS}, dict.fromkeys(CLIENTS, values))


@for_each(MESSAGES)
def test_protobuf_message_indexes(message, server, clients, topic):
    server.create_topic(topic, {"pgqueue.value.payload.validation": "true"})
    values = [MESSAGES[message]] * len(CLIENTS)
    for writer in CLIENTS:
        clients[writer].write("protobuf", "v2", topic, MESSAGES[message], message)
    read = {reader: clients[reader].read("protobuf", topic, len(values), message) for reader in CLIENTS}
    assert_equal(read, dict.fromkeys(CLIENTS, values))


@for_each(("subjects", "compatibility", "config", "mode", "delete", "references"), FORMATS)
def test_franz_go_admin(check, format, clients, topic):
    """The assertions are in go/admin.go."""
    clients["go"].call("admin", check=check, format=format, topic=topic)
