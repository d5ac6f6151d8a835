"""Checks that sinks store Debezium's events correctly in each decimal, time and binary mode."""

import itertools
import json
import re
from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple
from urllib.parse import urlsplit

from harness.wait import wait_for

Sql = Callable[[str], list[str]]

#: Twelve connectors run beside those of the other checks.
SERVER_LIMITS = "ALTER SYSTEM SET max_replication_slots = 20; ALTER SYSTEM SET max_wal_senders = 20;"
#: Each column's type and two values. In `connect` mode, times have milliseconds only, so `{micros}` is empty.
COLUMNS = {
    "whole": ("numeric(12,0)", "1500", "-999999999999"),
    "price": ("numeric(10,2)", "12.34", "-0.05"),
    "free": ("numeric", "1234.5678", "-1000"),
    "cash": ("money", "19.99", "-1234.5"),
    "day": ("date", "2024-02-29", "1969-12-31"),
    "clock": ("time", "12:34:56.789{micros}", "00:00:01"),
    "clock_ms": ("time(3)", "23:59:59.999", "00:00:00.001"),
    "stamp": ("timestamp", "2024-02-29 12:34:56.789{micros}", "1969-12-31 23:59:58.001{micros}"),
    "stamp_ms": ("timestamp(3)", "2024-02-29 12:34:56.789", "1970-01-02"),
    "instant": ("timestamptz", "2024-02-29 12:34:56.789{micros}+02", "1960-01-01Z"),
    "span": ("interval", "3 days 04:05:06.789{micros}", "-1 second"),
    "bytes": ("bytea", r"\x00ff10fe", ""),
    "document": ("jsonb", '{"a": [1, "b", null]}', '"text"'),
    "counts": ("int[]", "{1,NULL,-3}", "{}"),
    "prices": ("numeric(10,2)[]", "{15.00,-0.01}", "{NULL}"),
    "large": ("text", "long " * 600, "short"),
}
#: Row 1 keeps its TOASTed text in an update. Row 2 has none, because Debezium does not send it after a key change either.
CHANGES = (
    "INSERT INTO {table} VALUES (4, {first}), (5, {second}), (6, {second})",
    "UPDATE {table} SET price = price + 1, stamp = stamp + '1 day' WHERE id IN (1, 4)",
    "UPDATE {table} SET id = 12 WHERE id = 2",
    "DELETE FROM {table} WHERE id = 6",
    "INSERT INTO {table} (id) VALUES (99)",
)
LAST_OF_SNAPSHOT, LAST_OF_CHANGES = 3, 99
REFUSAL = re.compile(rf"column ({'|'.join(COLUMNS)}) .*; set (decimal_format|time_unit|column_formats|value_format)")


class Mode(NamedTuple):
    decimal: str
    time: str
    binary: str
    #: The sink's options for events without a schema.
    options: dict[str, str]


MODES = (
    Mode("precise", "adaptive", "bytes", {"decimal_format": "base64", "time_unit": "adaptive"}),
    Mode("string", "adaptive_time_microseconds", "hex", {"decimal_format": "text", "time_unit": "adaptive_time_microseconds"}),
    Mode("double", "connect", "base64", {"time_unit": "milliseconds"}),
    Mode("precise", "isostring", "hex", {"decimal_format": "base64"}),
    Mode("string", "microseconds", "bytes", {"decimal_format": "text", "time_unit": "microseconds"}),
    Mode("double", "nanoseconds", "bytes", {"time_unit": "nanoseconds"}),
)


def connector(database: str, name: str, mode: Mode, has_schemas: bool) -> dict[str, object]:
    address = urlsplit(database)
    return {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
        "database.hostname": address.hostname, "database.port": address.port, "database.dbname": address.path[1:],
        "database.user": "debezium", "database.password": "secret", "publication.name": name, "slot.name": name,
        "table.include.list": f"public.{name}_(envelope|flat)", "topic.prefix": name,
        "decimal.handling.mode": mode.decimal, "time.precision.mode": mode.time, "binary.handling.mode": mode.binary,
        "predicates": "flat", "predicates.flat.type": "org.apache.kafka.connect.transforms.predicates.TopicNameMatches",
        "predicates.flat.pattern": ".*_flat", "transforms": "flatten", "transforms.flatten.predicate": "flat",
        "transforms.flatten.type": "io.debezium.transforms.ExtractNewRecordState",
        "transforms.flatten.delete.tombstone.handling.mode": "rewrite",
        **{f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")},
        **{f"{part}.converter.schemas.enable": has_schemas for part in ("key", "value")},
    }


def faults(sql: Sql, sink: str, table: str, may_refuse: bool) -> Iterator[str]:
    """A sink that has refused a record must hold only earlier versions of the rows."""
    error = "".join(sql(f"SELECT error FROM queue.connectors WHERE name = '{sink}'"))
    if error and not (may_refuse and REFUSAL.search(error)):
        yield f"{sink}: {error}"
    wrong = f"SELECT 'has', * FROM (TABLE {sink} EXCEPT TABLE {table}{'_history' if error else ''}) AS wrong"
    missing = f"SELECT 'lacks', * FROM (TABLE {table} EXCEPT TABLE {sink}) AS missing"
    yield from (f"{sink}: {row[:400]}" for row in sql(wrong if error else f"{wrong}; {missing}"))


def check_modes(database: str, sql: Sql, connect: Callable[[str, str, object], object]) -> None:
    """`connect` sends a request to Kafka Connect. Each connector reads two tables, and flattens the events of one."""
    connectors, changes = {}, []
    sinks: list[tuple[str, str, bool]] = []
    columns = ", ".join(f"{column} {kind}" for column, (kind, _, _) in COLUMNS.items())
    for mode, has_schemas in itertools.product(MODES, (True, False)):
        name = f"{mode.time}_{'schema' if has_schemas else 'bare'}"
        first, second = (", ".join(f"'{column[index]}'" for column in COLUMNS.values())
                         .replace("{micros}", "" if mode.time == "connect" else "123") for index in (1, 2))
        setup = [f"CREATE PUBLICATION {name}"]
        for table in (f"{name}_envelope", f"{name}_flat"):
            topic, remember = f"{name}.public.{table}", f"INSERT INTO {table}_history TABLE {table}"
            setup.append(f"""CREATE TABLE {table} (id int PRIMARY KEY, {columns}); ALTER TABLE {table} ALTER large SET STORAGE EXTERNAL;
                INSERT INTO {table} VALUES (1, {first}), (2, {second}), (3, {second}); CREATE TABLE {table}_history AS TABLE {table};
                GRANT SELECT ON {table} TO debezium; ALTER PUBLICATION {name} ADD TABLE {table};
                SELECT queue.metadata_queue_create_topic('{topic}', 1)""")
            changes += [f"{change.format(table=table, first=first, second=second)}; {remember}" for change in CHANGES]
            options = {} if mode.binary == "bytes" else {"column_formats": json.dumps({"bytes": mode.binary})}
            if not has_schemas:
                options |= mode.options | ({"value_format": "debezium"} if table.endswith("_flat") else {})
            for sink, given in {f"{table}_copy": options, **({} if has_schemas else {f"{table}_unset": {}})}.items():
                arguments = "".join(f", {option} => '{value}'" for option, value in given.items())
                setup.append(f"CREATE TABLE {sink} (LIKE {table} INCLUDING INDEXES); "
                             f"SELECT queue.sink('{topic}', '{sink}', name => '{sink}'{arguments})")
                sinks.append((sink, table, sink.endswith("_unset")))
        sql(";".join(setup))
        connectors[name] = connector(database, name, mode, has_schemas)

    def wait_for_row(key: int) -> None:
        has_row = " UNION ALL ".join(f"SELECT '{sink}' FROM {sink} WHERE id = {key}" for sink, _, _ in sinks)
        settled = f"{has_row}; SELECT name FROM queue.connectors WHERE state = 'failed'"

        def pending() -> set[str]:
            return {sink for sink, _, _ in sinks} - set(sql(settled))

        wait_for(lambda: f"row {key} or an error in {sorted(pending())}", lambda: not pending(), interval=0.5)

    # Connect rejects requests during a rebalance.
    for name, config in connectors.items():
        wait_for(f"connector {name}", partial(connect, f"/connectors/{name}/config", "PUT", config))
    wait_for_row(LAST_OF_SNAPSHOT)
    sql(";".join(changes))
    wait_for_row(LAST_OF_CHANGES)
    found = [fault for sink in sinks for fault in faults(sql, *sink)]
    for name in connectors:
        connect(f"/connectors/{name}", "DELETE", None)
    assert not found, "\n".join(found)
