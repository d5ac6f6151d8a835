"""Debezium on one Kafka Connect worker, with the defaults of Connect's start script."""

import contextlib
from collections.abc import Iterator

from machine import WORK
from applications.connect.worker import Worker
from harness.wait import wait_for
from postgres import Postgres
from tools import fetch_jars

JAVA = ["java", "-server", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]


class Debezium:
    def __init__(self, stack: contextlib.ExitStack, bootstrap: str, postgres: Postgres) -> None:
        plugins = fetch_jars("applications/debezium").parent
        folder = WORK / "connect"
        folder.mkdir(exist_ok=True)
        self.postgres = postgres
        self.worker = Worker(stack, bootstrap, fetch_jars("applications/connect"), plugins, folder, "connect", "json.JsonConverter", JAVA)
        wait_for("Kafka Connect", lambda: self.worker.ask("/connectors") == [])

    @contextlib.contextmanager
    def capturing(self, database: str, prefix: str, settings: dict[str, object]) -> Iterator[None]:
        """Publishes the table `orders` to PREFIX.public.orders, as JSON without schemas."""
        self.worker.ask(f"/connectors/{prefix}/config", "PUT", {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
            "database.hostname": "127.0.0.1", "database.port": self.postgres.port, "database.dbname": database,
            "database.user": "postgres", "database.password": self.postgres.password, "slot.name": prefix,
            "table.include.list": "public.orders", "topic.prefix": prefix, **settings,
            **{f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")},
            **{f"{part}.converter.schemas.enable": False for part in ("key", "value")},
        })

        def streams() -> float:
            return float(self.postgres.number(database, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"))

        wait_for("Debezium to start", streams)
        try:
            yield
        finally:
            self.worker.ask(f"/connectors/{prefix}", "DELETE")
            wait_for("Debezium to stop", lambda: not streams())
