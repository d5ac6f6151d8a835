"""The primary's CPU time while ten consumers replay a topic, with and without a read replica."""

import contextlib
import re
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import TYPE_CHECKING

from bulk import PARTITIONS, produce_bulk
from cpu_time import server_cpu
from floor import MESSAGE
from formats import FORMATS
from load import Found, Load, Row, Sizes
from machine import WORK
from peers import Gateway, new_database
from standby import Standby
from harness.wait import wait_for

if TYPE_CHECKING:
    from run import Bench

PRIMARY, REPLICA = "primary", "replica"
CONSUMERS = 10
DATABASE = "replica_reads"
LIMIT = 0.1
#: For this long, a gateway may treat the offsets that it has just seen as the end of the log, which it reads from the primary.
RECENT_SECONDS = 2


@dataclass(frozen=True)
class Cluster:
    standby: Standby
    #: By storage format.
    topics: dict[str, str]


def records(sizes: Sizes, storage_format: str) -> int:
    return sizes.replay_rows_records if storage_format == "rows" else sizes.replay_batches_records


class ReplicaReads(Load):
    name = "replica-reads"
    is_interleaved = True

    def lanes(self, bench: "Bench") -> list[str]:
        return [PRIMARY, REPLICA]

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[Cluster]:
        with new_database(bench, DATABASE):
            with Gateway(bench, DATABASE) as gateway:
                topics = {name: produce_bulk(bench, gateway, name, 100, records(bench.sizes, name))[0] for name in FORMATS}
            bench.postgres.psql(DATABASE, f"VACUUM ANALYZE {MESSAGE}")
            with Standby(WORK / "postgres-standby", bench.postgres) as standby:
                bench.settle()
                yield Cluster(standby, topics)

    def measure(self, bench: "Bench", lane: str, prepared: Cluster) -> dict[str, float]:
        options = ["--replica-database-url", prepared.standby.url(DATABASE)] if lane == REPLICA else []
        with Gateway(bench, DATABASE, *options) as gateway:
            prepared.standby.wait_for_replay()
            if lane == REPLICA:
                wait_for_replica(gateway)
            # An unmeasured consumer opens the gateway's connections and fills PostgreSQL's cache.
            for name in FORMATS:
                consume(bench, gateway, prepared, name)
            time.sleep(RECENT_SECONDS)
            return {f"{name}_{metric}": value for name in FORMATS for metric, value in replay(bench, gateway, prepared, name).items()}

    def rows(self, found: Found) -> list[Row]:
        return [Row(load=f"primary's CPU time while {CONSUMERS} consumers replay a topic from a replica, {name}",
                    figure=f"≤ {LIMIT} × without a replica", limit=LIMIT, at_least=False, unit="×",
                    value=found.ratio(f"{name}_primary_cpu_s", REPLICA, PRIMARY),
                    behind=" against ".join(f"{found.median(lane, f'{name}_primary_cpu_s'):.3f} s" for lane in (REPLICA, PRIMARY)))
                for name in FORMATS]


def wait_for_replica(gateway: Gateway) -> None:
    available = re.compile(r"pgqueue_gateway_replica_available\{.*\} 1\b")
    wait_for(f"an available replica; see {gateway.process.log}", lambda: any(map(available.match, gateway.process.metrics())), interval=0.2)


def consume(bench: "Bench", gateway: Gateway, cluster: Cluster, storage_format: str) -> None:
    bench.clients.consume(gateway.bootstrap, cluster.topics[storage_format], PARTITIONS, records(bench.sizes, storage_format))


def replay(bench: "Bench", gateway: Gateway, cluster: Cluster, storage_format: str) -> dict[str, float]:
    servers = {"primary_cpu_s": bench.postgres.pid, "standby_cpu_s": cluster.standby.pid}
    before, started = {metric: server_cpu(pid) for metric, pid in servers.items()}, time.monotonic()
    with ThreadPoolExecutor(CONSUMERS) as consumers:
        list(consumers.map(lambda _: consume(bench, gateway, cluster, storage_format), range(CONSUMERS)))
    rate = CONSUMERS * records(bench.sizes, storage_format) / (time.monotonic() - started)
    return {"records_per_s": rate, **{metric: server_cpu(pid) - before[metric] for metric, pid in servers.items()}}
