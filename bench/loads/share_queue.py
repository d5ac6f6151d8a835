"""Share consumers on the gateway and on Apache Kafka: their throughput on a backlog, and their latency while waiting."""

import contextlib
from collections.abc import Iterator
from typing import TYPE_CHECKING

from load import RESIDENT_LIMIT_MB, Found, Row, listed, milliseconds
from peers import BATCHES, Gateway, gateway_on_new_database
from queue_driver import PER_CALL, Queue, Queues
from queue_load import Lane, QueueLoad, drain, open_pools, throughput_target, vacuum, warm_up

if TYPE_CHECKING:
    from run import Bench

#: The storage format of each lane, and its required ratio to Kafka's throughput.
FORMATS = {"gateway": ("rows", 0.5), "batches": ("batches", 1.0)}
LATENCY_LIMIT = 2.0


def systems(bench: "Bench") -> list[str]:
    return [*FORMATS, *(["kafka"] if bench.kafka else [])]


def new_queue(bench: "Bench", queues: Queues, gateway: Gateway, system: str) -> Queue:
    return queues.topic(bench.kafka if system == "kafka" else gateway, config=BATCHES if system == "batches" else None)


def warm_up_jvm(bench: "Bench") -> None:
    """The shared warm-up does not run Kafka's share code."""
    if bench.kafka:
        with Queues() as queues:
            lane = Lane(queues.topic(bench.kafka), "share")
            lane.queue.call(f"fill {bench.sizes.queue_jvm_warm_up_records}")
            open_pools([lane])
            drain([lane])


class ShareQueue(QueueLoad):
    name = "share-queue"

    def lanes(self, bench: "Bench") -> list[str]:
        return systems(bench)

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[dict[str, Lane]]:
        warm_up_jvm(bench)
        with gateway_on_new_database(bench, "share_queue") as self.gateway, Queues() as queues:
            lanes = {system: Lane(new_queue(bench, queues, self.gateway, system), "share") for system in systems(bench)}
            for lane in lanes.values():
                lane.fill(bench.sizes)
            vacuum(bench, self.gateway.database)
            open_pools(lanes.values())
            warm_up(bench, lanes.values())
            yield lanes
            drain(lanes.values())

    def measure(self, bench: "Bench", lane: str, prepared: dict[str, Lane]) -> dict[str, float]:
        measured = super().measure(bench, lane, prepared)
        return {**measured, "resident_mb": max(self.gateway.memory.samples) / 1e6} if lane in FORMATS else measured

    def rows(self, found: Found) -> list[Row]:
        peak = max(value for lane in FORMATS for value in found.values(lane, "resident_mb"))
        return [
            *(throughput_target(found, f"share consumers, {name}", lane, "kafka", limit, "Kafka")
              for lane, (name, limit) in FORMATS.items()),
            Row(load="share consumers: gateway memory", figure=f"< {RESIDENT_LIMIT_MB} MB resident", value=peak, unit="MB",
                limit=RESIDENT_LIMIT_MB, at_least=False, behind=f"{PER_CALL} records per call, sampled every second"),
        ]


class ShareLatency(QueueLoad):
    name = "share-latency"

    def lanes(self, bench: "Bench") -> list[str]:
        return [f"{system}, {pool}" for system in systems(bench) for pool in ("share", "consumer")]

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[dict[str, Lane]]:
        with gateway_on_new_database(bench, "share_latency") as gateway, Queues() as queues:
            lanes = {}
            for name in self.lanes(bench):
                system, pool = name.split(", ")
                lanes[name] = Lane(new_queue(bench, queues, gateway, system), pool)
            open_pools(lanes.values())
            for name in lanes:
                self.measure(bench, name, lanes)
            yield lanes

    def measure(self, bench: "Bench", lane: str, prepared: dict[str, Lane]) -> dict[str, float]:
        return prepared[lane].queue.call(f"ping {prepared[lane].pool} {bench.sizes.queue_pings}")

    def rows(self, found: Found) -> list[Row]:
        def medians(system: str) -> str:
            return " against ".join(milliseconds(found.median(f"{system}, {pool}", "p50_ms")) for pool in ("share", "consumer"))

        return [
            Row(load=f"latency of a waiting share consumer, {name}", figure=f"≤ {LATENCY_LIMIT} × an ordinary consumer", unit="×",
                value=found.ratio("p50_ms", f"{lane}, share", f"{lane}, consumer"), limit=LATENCY_LIMIT, at_least=False,
                behind=medians(lane), peers=listed(("Kafka", found.lanes.get("kafka, share"), medians("kafka"))))
            for lane, (name, _) in FORMATS.items()
        ]
