"""The common part of the queue loads: pools of workers that take short turns on their backlogs."""

import contextlib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from floor import MESSAGE
from harness.wait import wait_for
from history import age
from load import RESIDENT_LIMIT_MB, Found, Load, Row, Sizes, thousands
from machine import ROOT, cpu_seconds_with_children
from peers import Gateway, new_database
from queue_driver import PER_CALL, Queue
from tools import run

if TYPE_CHECKING:
    from run import Bench


def records_per_round(sizes: Sizes, per_call: int) -> int:
    return sizes.queue_round_calls if per_call == 1 else sizes.queue_round_records


def backlog_for(sizes: Sizes, per_call: int) -> int:
    """Enough for the warm-up and the measured rounds, and a reserve so that no partition runs empty early."""
    return records_per_round(sizes, per_call) * (sizes.queue_rounds + 4)


@dataclass(frozen=True)
class Lane:
    queue: Queue
    #: The kind of workers, as in workers/main.go.
    pool: str
    per_call: int = PER_CALL

    def fill(self, sizes: Sizes) -> None:
        self.queue.call(f"fill {backlog_for(sizes, self.per_call)}")

    def take(self, sizes: Sizes) -> dict[str, float]:
        return self.queue.call(f"take {self.pool} {records_per_round(sizes, self.per_call)} {self.per_call}")


class QueueLoad(Load):
    """Rounds are short and follow each other without a pause, so that both sides of a ratio meet the same noise."""

    is_interleaved = True

    def rounds(self, bench: "Bench", requested: int) -> int:
        return int(bench.sizes.queue_rounds)

    def measure(self, bench: "Bench", lane: str, prepared: dict[str, Lane]) -> dict[str, float]:
        before = cpu_seconds_with_children(bench.postgres.pid)
        measured = prepared[lane].take(bench.sizes)
        seconds = cpu_seconds_with_children(bench.postgres.pid) - before
        return {**measured, "postgres_cpu_us": 1e6 * seconds / measured["records"]}


class AgedQueueLoad(QueueLoad):
    """All queues are in one database with months of history."""

    uses_kafka_tools = False

    @contextlib.contextmanager
    def aged_gateway(self, bench: "Bench", database: str) -> Iterator[Gateway]:
        with new_database(bench, database):
            run([bench.gateway, "migrate", "--database-url", bench.postgres.url(database)], ROOT)
            age(bench.postgres, database)
            with Gateway(bench, database) as self.gateway:
                yield self.gateway
                bench.extra(self.name, "time_partitions",
                            bench.postgres.number(database, f"SELECT count(*) FROM pg_partition_tree('{MESSAGE}') WHERE isleaf"))

    def warm_up(self, bench: "Bench", lanes: Iterable[Lane]) -> None:
        """A new topic has its layout after a few seconds (storage.md D15)."""
        wait_for_sql(bench, self.gateway.database, "the layouts of the topics",
                     "NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_queue_stale_layouts())")
        warm_up(bench, lanes)

    def measure(self, bench: "Bench", lane: str, prepared: dict[str, Lane]) -> dict[str, float]:
        return {**super().measure(bench, lane, prepared), "resident_mb": max(self.gateway.memory.samples) / 1e6}

    def memory_rows(self, found: Found) -> list[Row]:
        """Empty for stored results that have no memory per round."""
        values = [value for lane in found.lanes for value in found.values(lane, "resident_mb")]
        return [Row(load=f"{self.name}: gateway memory", figure=f"< {RESIDENT_LIMIT_MB} MB resident", value=max(values), unit="MB",
                    limit=RESIDENT_LIMIT_MB, at_least=False, behind="including the setup, sampled every second")] if values else []


def wait_for_sql(bench: "Bench", database: str, description: str, condition: str) -> None:
    wait_for(description, lambda: bench.postgres.number(database, f"SELECT ({condition})::int"), timeout=600, interval=0.5)


def pools_of(lanes: Iterable[Lane]) -> list[tuple[Queue, str]]:
    return list(dict.fromkeys((lane.queue, lane.pool) for lane in lanes))


def open_pools(lanes: Iterable[Lane]) -> None:
    pools = pools_of(lanes)
    for command in ("open", "ready"):
        for queue, pool in pools:
            queue.call(f"{command} {pool}")


def drain(lanes: Iterable[Lane]) -> None:
    """Fails unless each pool has then received every record exactly once."""
    for queue, pool in pools_of(lanes):
        queue.call(f"drain {pool}")


def vacuum(bench: "Bench", *databases: str) -> None:
    """Does the work that filling the queues has left for autovacuum and the checkpointer."""
    for database in databases:
        bench.postgres.sql(database, "VACUUM ANALYZE")
    bench.settle()


def warm_up(bench: "Bench", lanes: Iterable[Lane]) -> None:
    for lane in lanes:
        lane.take(bench.sizes)


def throughput_target(found: Found, title: str, lane: str, base: str, limit: float, base_title: str) -> Row:
    rates = (thousands(found.median(name, "records_per_s")) for name in (lane, base))
    return Row(load=title, figure=f"≥ {limit} × {base_title}", value=found.ratio("records_per_s", lane, base), unit="×", limit=limit,
               at_least=True, behind="{} records/s against {}".format(*rates))
