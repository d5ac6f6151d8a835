"""Servers whose retention, vacuum and checkpoints run often enough to reach a steady state within a minute."""

import contextlib
import os
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from cpu_time import process_cpu, server_cpu
from floor import SCHEMA, migrate
from history import age
from kafka import Client
from peers import BATCHES, Gateway, Kafka, Server
from postgres import SETTINGS
from server_variants import bench_with_server

if TYPE_CHECKING:
    from run import Bench

CHECKPOINT_SECONDS = 30
RETENTION_CHECK_SECONDS = 5
AUTOVACUUM_SECONDS = 10
TEMPLATE, DATABASE = "aged", "steady"
CONFIGS = {"gateway": {}, "batches": BATCHES, "kafka": {}, "kafka-flush": {"flush.messages": "1"}}


@dataclass
class SteadyServer:
    server: Server
    config: dict[str, str]
    retention_seconds: int
    #: The bytes that topics take on disk, without the WAL.
    disk_bytes: Callable[[], float]
    #: Of the broker, or of the gateway and PostgreSQL.
    cpu_seconds: Callable[[], float]

    @property
    def bootstrap(self) -> str:
        return str(self.server.bootstrap)

    def topic(self, partitions: int, expires: bool) -> str:
        config = {**self.config, "retention.ms": str(1000 * self.retention_seconds if expires else -1)}
        if expires and isinstance(self.server, Kafka):
            # Kafka deletes only whole segments.
            config |= {"segment.ms": str(1000 * RETENTION_CHECK_SECONDS), "file.delete.delay.ms": "0"}
        return str(self.server.topic(partitions, config))


class SteadyServers:
    """Each lane gets a new copy of the aged database, in a server that also has a database for the application."""

    def __init__(self, stack: contextlib.ExitStack, bench: "Bench") -> None:
        intervals = {"checkpoint_timeout": f"{CHECKPOINT_SECONDS}s", "autovacuum_naptime": f"{AUTOVACUUM_SECONDS}s"}
        self.bench = stack.enter_context(bench_with_server(bench, "steady", {**SETTINGS, **intervals}))
        self.postgres = self.bench.postgres
        self.postgres.create(TEMPLATE)
        migrate(self.bench, TEMPLATE)
        age(self.postgres, TEMPLATE)
        self.postgres.sql(TEMPLATE, "VACUUM ANALYZE")
        if bench.kafka:
            properties = f"log.retention.check.interval.ms={1000 * RETENTION_CHECK_SECONDS}\nlog.initial.task.delay.ms=0\n"
            self.kafka = stack.enter_context(Kafka(bench.clients.tools, "apache-kafka-steady", properties))

    @contextlib.contextmanager
    def of(self, lane: str) -> Iterator[SteadyServer]:
        retention_seconds = self.bench.sizes.steady_retention_seconds
        if lane.startswith("kafka"):
            data, pid, first = self.kafka.directory / "data", self.kafka.process.process.pid, Server.made
            self.postgres.settle()
            yield SteadyServer(self.kafka, CONFIGS[lane], retention_seconds, lambda: allocated_bytes(data), lambda: process_cpu(pid))
            with Client(self.kafka.bootstrap) as client:
                client.delete_topics([f"bench-{number + 1}" for number in range(first, Server.made)])
            return
        self.postgres.sql("postgres", f"CREATE DATABASE {DATABASE} TEMPLATE {TEMPLATE}")
        size = f"""SELECT sum(pg_total_relation_size(relation)) FROM {SCHEMA}.metadata_queue_kafka_leaf_tables()
                   WHERE upper_at > now() - interval '1 day'"""
        try:
            with Gateway(self.bench, DATABASE, "--log-retention-check-interval-ms", str(1000 * RETENTION_CHECK_SECONDS)) as gateway:
                self.postgres.settle()
                yield SteadyServer(gateway, CONFIGS[lane], retention_seconds, lambda: self.postgres.number(DATABASE, size),
                                   lambda: process_cpu(gateway.pid) + server_cpu(self.postgres.pid))
        finally:
            self.postgres.drop(DATABASE)


def allocated_bytes(data: Path) -> int:
    """Of the benchmark's topics. Kafka's index files are sparse, and retention deletes files during the scan."""
    total = 0
    for directory in data.glob("bench-*"):
        if directory.name.endswith("-delete"):
            continue
        for file in os.scandir(directory):
            with contextlib.suppress(FileNotFoundError):
                total += 512 * file.stat().st_blocks
    return total
