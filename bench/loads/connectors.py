"""Captures against Debezium with Kafka and against no capture, and sinks against direct upserts."""

import contextlib
import itertools
import re
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Optional

import table_copy
from debezium import Debezium
from kafka import Client
from load import RESIDENT_LIMIT_MB, Found, Load, Row, milliseconds, thousands
from machine import WORK
from peers import Gateway, Server, new_database
from postgres import SETTINGS, Postgres
from pss import pss_bytes
from queue_load import throughput_target
from table_copy import Database

if TYPE_CHECKING:
    from run import Bench

CAPTURE, DEBEZIUM, TUNED = "capture", "debezium", "debezium, tuned"
TUNING: dict[str, object] = {"poll.interval.ms": 5}
PGBENCH, CAPTURED_PGBENCH, SINK, UPSERT = "pgbench", "pgbench, captured", "sink", "upsert"
TRANSACTION, SNAPSHOT = "large transaction", "large snapshot"
PARTITIONS = 4
NUMBERS = itertools.count()


class Connectors(Load):
    name = "connectors"

    def lanes(self, bench: "Bench") -> list[str]:
        return [CAPTURE, *([DEBEZIUM, TUNED] if bench.kafka else []), PGBENCH, CAPTURED_PGBENCH, SINK, UPSERT]

    def start_round(self, bench: "Bench", number: int) -> list[str]:
        return self.lanes(bench)[::-1] if number % 2 else self.lanes(bench) + ([] if number else [TRANSACTION, SNAPSHOT])

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[Optional[Debezium]]:
        if not bench.kafka:
            yield None
            return
        with contextlib.ExitStack() as stack:
            postgres = stack.enter_context(Postgres(WORK / "postgres-logical", {**SETTINGS, "wal_level": "logical"}))
            postgres.make_wal_files(bench.sizes.wal_files)
            yield Debezium(stack, bench.kafka.bootstrap, postgres)

    def measure(self, bench: "Bench", lane: str, prepared: Optional[Debezium]) -> dict[str, float]:
        name = f"orders_{next(NUMBERS)}"
        uses_debezium = prepared if lane in (DEBEZIUM, TUNED) else None
        postgres = uses_debezium.postgres if uses_debezium else bench.postgres
        with new_database(SimpleNamespace(postgres=postgres), name):
            database = Database(postgres, name)
            database.run(table_copy.TABLE)
            if uses_debezium:
                topic = create_topic(bench.kafka, name)
                with uses_debezium.capturing(name, name, TUNING if lane == TUNED else {}):
                    return changes(bench, database, bench.kafka, topic, [bench.kafka.process.process.pid, uses_debezium.worker.process.pid])
            with Gateway(bench, name) as gateway:
                return self.measure_gateway(bench, lane, database, gateway)

    def measure_gateway(self, bench: "Bench", lane: str, database: Database, gateway: Gateway) -> dict[str, float]:
        sizes = bench.sizes
        if lane in (PGBENCH, CAPTURED_PGBENCH):
            return {"tps": table_copy.pgbench_tps(database, lane == CAPTURED_PGBENCH, sizes.window_seconds)}
        if lane in (SINK, UPSERT):
            write = table_copy.sink_rows_per_s if lane == SINK else table_copy.upsert_rows_per_s
            return {"records_per_s": write(database, sizes.connector_rows)}
        topic = create_topic(gateway, database.name)
        capture = f"SELECT queue.metadata_queue_capture('orders', '{topic}', snapshot => {lane == SNAPSHOT})"
        if lane == CAPTURE:
            database.run(capture)
            return changes(bench, database, gateway, topic, [gateway.pid])
        rows = sizes.snapshot_rows if lane == SNAPSHOT else sizes.large_transaction_rows
        database.run(*([table_copy.insert(rows), capture] if lane == SNAPSHOT else [capture, table_copy.insert(rows)]))
        rate = table_copy.rate_until(lambda: gateway.records(topic, PARTITIONS), rows, interval=0.5)
        resync = {"resync_rows_per_s": table_copy.resync_rows_per_s(database, rows)} if lane == SNAPSHOT else {}
        peak = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{gateway.pid}/status").read_text())[0]
        return {"rows": rows, "records_per_s": rate, "peak_mb": int(peak) * 1024 / 1e6, **resync}

    def rows(self, found: Found) -> list[Row]:
        def against(title: str, metric: str, lane: str, base: str, limit: float, at_least: bool, base_title: str, unit: str) -> Row:
            show = milliseconds if metric.endswith("_ms") else thousands
            return Row(load=title, figure=f"{'≥' if at_least else '≤'} {limit} × {base_title}", value=found.ratio(metric, lane, base),
                       unit="×", limit=limit, at_least=at_least,
                       behind=f"{show(found.median(lane, metric))}{unit} against {show(found.median(base, metric))}")

        rows = [against("capture, commit to consumer", "median_ms", CAPTURE, DEBEZIUM, 0.5, False, "Debezium with Kafka", ""),
                throughput_target(found, "capture, throughput", CAPTURE, DEBEZIUM, 1.0, "Debezium with Kafka"),
                against("capture, memory", "pss_mb", CAPTURE, DEBEZIUM, 0.25, False, "Debezium with Kafka", " MB"),
                against("pgbench with its accounts captured", "tps", CAPTURED_PGBENCH, PGBENCH, 0.7, True, "no capture", " transactions/s"),
                throughput_target(found, "sink", SINK, UPSERT, 0.5, "a direct batched upsert"),
                *(Row(load=f"capture, {lane}", figure=f"gateway memory ≤ {RESIDENT_LIMIT_MB} MB", value=found.median(lane, "peak_mb"),
                      unit="MB", limit=RESIDENT_LIMIT_MB, at_least=False, behind=f"{thousands(found.median(lane, 'rows'))} rows")
                  for lane in (TRANSACTION, SNAPSHOT))]
        return [row for row in rows if row.value is not None]


def create_topic(server: Server, prefix: str) -> str:
    topic = f"{prefix}.public.orders"
    with Client(server.bootstrap) as client:
        client.create_topic(topic, PARTITIONS, {})
    return topic


def changes(bench: "Bench", database: Database, server: Server, topic: str, processes: list[int]) -> dict[str, float]:
    def changes_per_s() -> float:
        database.postgres.settle()
        return table_copy.changes_per_s(database, lambda: server.records(topic, PARTITIONS), bench.sizes.connector_rows)

    changes_per_s()  # Warms up the JVMs.
    measured = {"records_per_s": changes_per_s(), "pss_mb": pss_bytes(processes) / 1e6}
    database.postgres.settle()
    return {**measured, **table_copy.latency(database, server.bootstrap, topic, bench.sizes.latency_seconds)}
