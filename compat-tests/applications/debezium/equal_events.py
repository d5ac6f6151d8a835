"""Compares the events of a capture with Debezium's, on one table with all common types."""

import json
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from harness.wait import wait_for

TYPES = Path(__file__).resolve().parents[3] / "crates/gateway/tests/it/connectors/types.sql"
#: Debezium needs this for the complete `before` that a capture always has.
FULL_IDENTITY = "ALTER TABLE typed REPLICA IDENTITY FULL; GRANT SELECT ON typed TO debezium; CREATE PUBLICATION typed FOR TABLE typed"
CHANGES = """
CREATE TEMP TABLE copied AS TABLE typed; UPDATE copied SET id = id + 10; INSERT INTO typed TABLE copied;
UPDATE typed SET note = 'changed' WHERE id = 11;
UPDATE typed SET id = 22 WHERE id = 12;
DELETE FROM typed WHERE id = 13;
INSERT INTO typed (id, exact, free, bits, some_bits, day, clock, zoned_clock, stamp, stamp_ms, instant, span) VALUES
    (31, 'NaN', 'NaN', B'0000000001', B'000000000101', 'infinity', '24:00', '01:02:03+00', '-infinity', 'infinity', 'infinity', '1 year'),
    (32, 0, 10.500, B'0100000000', B'0', '-infinity', '01:02', '01:02:03.123456-01', '0044-03-15 BC', '-infinity',
     '2026-01-01Z', '-14 mons');
"""
SNAPSHOT_RECORDS, ALL_RECORDS = 4, 16
#: The members of the envelope and of its source that are times, positions or the product's version.
VOLATILE = ("ts_ms", "ts_us", "ts_ns", "lsn", "sequence", "version")


def records(server: str, topic: str) -> list[dict[str, Any]]:
    read = subprocess.run(["kcat", "-C", "-e", "-q", "-J", "-b", server, "-t", topic], capture_output=True, text=True, check=False)
    return [comparable(json.loads(line)) for line in read.stdout.splitlines()]


def comparable(record: dict[str, Any]) -> dict[str, Any]:
    value = record["payload"] and json.loads(record["payload"])
    if value:
        for members in (value, value["source"]):
            members.update({name: type(members[name]).__name__ for name in VOLATILE if name in members})
        if value["op"] == "r":
            del value["source"]["txId"]
    pairs = record.get("headers", [])
    # Debezium also identifies its connector, task and run in headers.
    headers = {name: text for name, text in zip(pairs[::2], pairs[1::2]) if not name.startswith("__debezium.context.")}
    return {"key": record["key"], "headers": headers, "value": value}


def differences(ours: Any, theirs: Any, path: str) -> Iterator[str]:
    if isinstance(ours, dict) and isinstance(theirs, dict) and list(ours) == list(theirs):
        for name in ours:
            yield from differences(ours[name], theirs[name], f"{path}.{name}")
    elif json.dumps(ours) != json.dumps(theirs):
        yield f"{path}: {json.dumps(ours)} instead of {json.dumps(theirs)}"


def compare(server: str, database: str, sql: Callable[[str], object], connect: Callable[[str, str, object], object]) -> None:
    """`connect` sends a request to Kafka Connect. Debezium's topic is renamed, so that both have the same prefix."""
    address = urlsplit(database)
    sql(f"{TYPES.read_text(encoding='utf-8')}; {FULL_IDENTITY}")
    sql("SELECT queue.metadata_queue_create_topic('theirs', 1); "
        "SELECT queue.metadata_queue_capture('typed', 'types.public.typed', partitions => 1)")
    connect("/connectors/typed/config", "PUT", {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
        "database.hostname": address.hostname, "database.port": address.port, "database.dbname": address.path[1:],
        "database.user": "debezium", "database.password": "secret", "publication.name": "typed", "slot.name": "typed",
        "table.include.list": "public.typed", "topic.prefix": "types",
        "transforms": "rename", "transforms.rename.type": "org.apache.kafka.connect.transforms.RegexRouter",
        "transforms.rename.regex": ".*typed", "transforms.rename.replacement": "theirs",
        **{f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value", "header")},
        **{f"{part}.converter.schemas.enable": False for part in ("key", "value", "header")},
    })
    topics = ("types.public.typed", "theirs")
    wait_for("both snapshots", lambda: all(len(records(server, topic)) >= SNAPSHOT_RECORDS for topic in topics))
    sql(CHANGES)
    wait_for("all events", lambda: all(len(records(server, topic)) >= ALL_RECORDS for topic in topics))
    ours, theirs = (dict(enumerate(records(server, topic))) for topic in topics)
    found = list(differences(ours, theirs, "record"))
    assert not found, "\n".join(found)
    connect("/connectors/typed", "DELETE", None)
