"""The time from process start to the first acknowledged record, and the memory of the idle broker."""

import contextlib
import os
import time
from collections.abc import Iterator

from bare import BareBench
from brokers import ApacheKafka, Broker, StandaloneGateway
from first_record import produce_first_record
from load import Found, Load, Row, short
from machine import WORK
from pss import pss_bytes

#: Metric, description, unit and the maximum ratio to Apache Kafka.
TARGETS = (
    ("empty_s", "first record on an empty volume", "s", 0.33),
    ("restart_s", "first record after a restart", "s", 0.1),
    ("idle_pss_mb", "idle memory with PostgreSQL", "MB", 0.5),
)


class Startup(Load):
    name = "startup"
    uses_shared_servers = False

    def lanes(self, bench: BareBench) -> list[str]:
        return ["gateway", "initdb", "kafka"] if bench.kafka_jars else ["gateway", "initdb"]

    @contextlib.contextmanager
    def prepared(self, bench: BareBench) -> Iterator[dict[str, Broker]]:
        brokers: dict[str, Broker] = {
            lane: StandaloneGateway(WORK / "startup" / lane, bench.gateway, template=lane == "gateway") for lane in ("gateway", "initdb")
        }
        if bench.kafka_jars:
            brokers["kafka"] = ApacheKafka(WORK / "startup/kafka", bench.kafka_jars)
        # An unmeasured start fills the page cache and writes Kafka's class data archives.
        for broker in brokers.values():
            broker.empty_volume()
            with timed_start(broker, expected_offset=0):
                pass
        yield brokers

    def measure(self, bench: BareBench, lane: str, prepared: dict[str, Broker]) -> dict[str, float]:
        broker = prepared[lane]
        broker.empty_volume()
        with timed_start(broker, expected_offset=0) as (pid, seconds):
            measured = durations("empty", seconds, broker)
            time.sleep(bench.sizes.startup_idle_seconds)
            measured["idle_pss_mb"] = pss_bytes([pid, *broker.other_servers()]) / 1e6
        with timed_start(broker, expected_offset=1) as (_, seconds):
            return {**measured, **durations("restart", seconds, broker)}

    def rows(self, found: Found) -> list[Row]:
        return [
            Row(load=f"startup: {description}", figure=f"≤ {limit} × Kafka", value=found.ratio(metric, "gateway", "kafka"), unit="×",
                limit=limit, at_least=False,
                behind="; ".join(f"{lane} {short(found.median(lane, metric))} {unit}" for lane in found.lanes))
            for metric, description, unit, limit in TARGETS
        ]


@contextlib.contextmanager
def timed_start(broker: Broker, expected_offset: int) -> Iterator[tuple[int, float]]:
    """Yields the broker's process ID and the seconds until its first acknowledgment. The offset shows whether data was retained."""
    os.sync()
    started = time.monotonic()
    with broker.running() as process:
        offset = produce_first_record(broker.bootstrap, process)
        seconds = time.monotonic() - started
        if offset != expected_offset:
            raise RuntimeError(f"the record has offset {offset} instead of {expected_offset}")
        yield process.pid, seconds


def durations(start: str, seconds: float, broker: Broker) -> dict[str, float]:
    return {f"{start}_s": seconds, **{f"{start}_{step}_s": value for step, value in broker.steps.items()}}
