"""What a load is, and what is made of its measurements."""

import contextlib
import dataclasses
import statistics
from typing import Optional

RESIDENT_LIMIT_MB = 300
#: rdkafka_performance paces by a pause after each record, so it stays below its nominal rate against any server.
PAUSED_RATE_SHARE = 0.8


class Load:
    """Measured for each of its lanes in turn, round after round; a lane is a server and how it is used."""

    #: As on the command line and in results.json.
    name = ""
    #: More rounds than these say nothing new: the load itself takes minutes or counts what does not vary.
    most_rounds = 100
    #: False if the load starts its own servers and must run while the shared PostgreSQL and Kafka are stopped.
    uses_shared_servers = True
    #: True if the lanes follow each other without a checkpoint, and in reverse order in every other round.
    is_interleaved = False
    #: False if the load needs neither Apache Kafka nor the load generators in tools.py.
    uses_kafka_tools = True

    def rounds(self, bench, requested):
        return min(requested, self.most_rounds)

    def lanes(self, bench):
        raise NotImplementedError

    def start_round(self, bench, number):
        """Returns the lanes in the order in which this round measures them."""
        return self.lanes(bench)[::-1 if self.is_interleaved and number % 2 else 1]

    @contextlib.contextmanager
    def prepared(self, bench):
        """What all rounds share."""
        yield None

    def measure(self, bench, lane, prepared):
        """Numbers by name, and lists of numbers for plots."""
        raise NotImplementedError

    def rows(self, found):
        """Rows of the table of figures."""
        raise NotImplementedError


class Found:
    """The measurements of one load: lane → rounds → what `measure` returned."""

    def __init__(self, lanes):
        self.lanes = lanes

    def values(self, lane, name):
        return [measured[name] for measured in self.lanes.get(lane, []) if name in measured]

    def median(self, lane, name):
        """None where the lane was not measured."""
        values = self.values(lane, name)
        return statistics.median(values) if values else None

    def ratio(self, name, lane, base, base_name=None):
        """The median of the ratios of one round each: what disturbs the machine for longer disturbs both."""
        pairs = list(zip(self.values(lane, name), self.values(base, base_name or name)))
        return statistics.median(value / other for value, other in pairs) if pairs else None


@dataclasses.dataclass
class Row:
    """One line of the table of figures. `value` and `limit` are in `unit`."""

    load: str
    figure: str
    value: float
    unit: str
    #: None if the figure has no target.
    limit: Optional[float]
    at_least: bool
    behind: str
    peers: str = ""

    @property
    def reached(self):
        return self.value >= self.limit if self.at_least else self.value <= self.limit

    @property
    def margin(self):
        """1 where the figure is just reached, 0.5 at half of it."""
        if self.at_least:
            return self.value / self.limit
        return self.limit / self.value if self.value else float("inf")


@dataclasses.dataclass(frozen=True)
class Sizes:
    """How much each load sends, and for how long."""

    #: Of 16 MB; no more than min_wal_size.
    wal_files: int = 128
    small_records: int = 1_500_000
    large_records: int = 300_000
    java_records: int = 1_000_000
    cold_records: int = 2_000_000
    transaction_records: int = 500_000
    producers: int = 200
    window_seconds: int = 10
    latency_seconds: int = 8
    end_to_end_warm_up_seconds: int = 5
    end_to_end_jvm_warm_up_seconds: int = 40
    end_to_end_seconds: int = 25
    end_to_end_flush_seconds: int = 5
    java_end_to_end_records: int = 1_000
    deliveries: int = 200
    stalled_connections: int = 9_000
    idle_consumers: int = 1_000
    idle_groups: int = 50
    idle_seconds: int = 30
    table_rows: int = 50_000_000
    table_records: int = 500_000
    seeks: int = 400
    held_seconds: int = 600
    partitions: tuple = (1, 10, 100, 1_000, 10_000)
    groups: tuple = (1, 10, 100, 1_000)
    growth_records: int = 300_000
    growth_idle_seconds: int = 15
    startup_idle_seconds: int = 30
    queue_rounds: int = 16
    #: Of a round at 100 records per call, and at one record per call.
    queue_round_records: int = 32_000
    queue_round_calls: int = 2_000
    queue_jvm_warm_up_records: int = 2_000_000
    queue_pings: int = 50
    queue_flow_per_s: int = 1_000
    #: Replace queue_round_records and queue_round_calls in job-features.
    job_round_records: int = 16_000
    job_round_calls: int = 1_000
    scheduled_jobs: int = 1_000_000
    job_paced_per_s: int = 200
    held_jobs_seconds: int = 900
    history_records: int = 200_000
    append_rounds: int = 24
    append_seconds: float = 0.5
    replay_rows_records: int = 200_000
    replay_batches_records: int = 1_000_000
    sizing_batched_requests: int = 500
    sizing_single_requests: int = 2_000
    sizing_read_seconds: float = 0.5
    connector_rows: int = 200_000
    large_transaction_rows: int = 1_000_000
    snapshot_rows: int = 10_000_000
    steady_retention_seconds: int = 20
    #: Long enough for the first rows to expire and be vacuumed.
    steady_warm_up_seconds: int = 50
    steady_seconds: int = 90
    steady_probe_seconds: int = 3
    neighbour_per_s: int = 10_000
    neighbour_seconds: int = 30


#: `--quick`: to see that every load works.
QUICK = Sizes(
    wal_files=16, small_records=200_000, large_records=40_000, java_records=100_000, cold_records=200_000, transaction_records=50_000,
    producers=40, window_seconds=5, latency_seconds=5, end_to_end_warm_up_seconds=3, end_to_end_seconds=10, end_to_end_flush_seconds=3,
    end_to_end_jvm_warm_up_seconds=5, deliveries=30, stalled_connections=500, java_end_to_end_records=200, idle_consumers=100,
    idle_groups=10, idle_seconds=10, table_rows=1_000_000, table_records=100_000, seeks=100, held_seconds=30, partitions=(1, 100),
    groups=(1, 20), growth_records=50_000, growth_idle_seconds=5, startup_idle_seconds=3, queue_rounds=3, queue_round_records=16_000,
    queue_round_calls=800, queue_jvm_warm_up_records=50_000, queue_pings=20, queue_flow_per_s=200, job_round_records=4_000,
    job_round_calls=100, scheduled_jobs=20_000, history_records=20_000, append_rounds=2, replay_rows_records=50_000,
    replay_batches_records=200_000, sizing_batched_requests=100, sizing_single_requests=400, sizing_read_seconds=0.2,
    connector_rows=60_000, large_transaction_rows=50_000, snapshot_rows=100_000, steady_retention_seconds=5, steady_warm_up_seconds=25,
    held_jobs_seconds=20, steady_seconds=30, steady_probe_seconds=1, neighbour_seconds=4)

#: `bench-smoke`: small enough for a debug build within a minute and a half.
SMOKE = Sizes(wal_files=16, small_records=120_000, cold_records=150_000, producers=100, window_seconds=4)


def require_rate(description: str, achieved: float, offered: float, share: float = 0.95) -> None:
    """Fails a load that fell behind its offered rate, because its figures would describe a lighter load."""
    if achieved < share * offered:
        raise RuntimeError(f"{description} reached only {achieved:,.0f} of the offered {offered:,.0f} per second")


def thousands(value):
    return "–" if value is None else f"{value:,.0f}"


def times(value):
    return "–" if value is None else f"{value:.2f} ×"


def short(value):
    """Three digits, and no exponent."""
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def milliseconds(value):
    return "–" if value is None else f"{value:,.0f} ms" if value >= 100 else f"{value:.2f} ms"


def listed(*parts):
    """`label value` of the parts that were measured."""
    return "; ".join(f"{label} {text}" for label, value, text in parts if value is not None)
