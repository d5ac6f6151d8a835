"""The loads that have one row on the benchmark page. Each function returns what was measured, and the result.

A load that repeats another load under some condition reports only a ratio, so that the page has one figure for each load.
"""

from collections.abc import Callable

from formats import FORMATS
from load import Sizes
from loads import replica_reads, time_partitions
from loads.job_features import PLAIN, SCHEDULED
from loads.stressed_queue import BACKLOG_FACTOR, BASELINE, STRESSED
from queue_driver import PER_CALL, WORKERS
from report_tables import MISSING, Run, cell, ratio

Summary = tuple[str, str]
SHORT_NAMES = {"gateway": "rows", "batches": "batches", "kafka": "Kafka", "kafka-flush": "Kafka with fsync"}


def labeled(values: dict[str, str]) -> str:
    return "; ".join(f"{label} {value}" for label, value in values.items() if value != MISSING)


def by_system(run: Run, metric: str, variant: str = "") -> str:
    return labeled({name: cell(run, lane + variant, metric) for lane, name in SHORT_NAMES.items()})


def throughput_ratios(run: Run, lane: str, base: str) -> str:
    return labeled({"produce": ratio(run, "produced_per_s", lane, base), "consume": ratio(run, "consumed_per_s", lane, base)})


def queue_ratios(run: Run) -> str:
    readers = {"SQL workers": f"SQL, {PER_CALL} per call", "share consumers": "share consumers"}
    return labeled({name: ratio(run, "records_per_s", f"{STRESSED}, {lane}", f"{BASELINE}, {lane}") for name, lane in readers.items()})


def idle_cost(run: Run, lane: str) -> str:
    return f"{cell(run, lane, 'cpu_percent')}% of a core, {cell(run, lane, 'resident_mb')} MB"


def delivery(run: Run, sizes: Sizes) -> Summary:
    writers = {"same gateway": "same gateway", "other gateway": "another gateway", "sql": "`send_json`"}
    return ("Median ms until a waiting fetch returns a single record, by writer",
            labeled({name: cell(run, lane, "p50_ms") for lane, name in writers.items()}))


def job_features(run: Run, sizes: Sizes) -> Summary:
    features = {"priorities": ("priorities", PER_CALL), f"{sizes.scheduled_jobs:,} scheduled jobs": (SCHEDULED, PER_CALL),
                "order by key": ("keys", PER_CALL), "one hot key (one per call)": ("hot-key", 1)}
    return (f"Rate relative to a plain queue, {PER_CALL} per call",
            labeled({title: ratio(run, "records_per_s", f"{name}, {per_call}", f"{PLAIN}, {per_call}")
                     for title, (name, per_call) in features.items()}))


#: By load name, in page order.
SUMMARIES: dict[str, Callable[[Run, Sizes], Summary]] = {
    "produce-1k": lambda run, sizes: (f"Rate in a burst of {sizes.large_records:,} records of 1 KB", by_system(run, "records_per_s")),
    "many-producers": lambda run, sizes: (
        f"Total rate of {sizes.producers} producers, one record per request", by_system(run, "records_per_s", ", many")),
    "round-trip": lambda run, _: ("Median produce latency in ms, one record in flight", by_system(run, "p50_ms")),
    "transactions": lambda run, _: ("Rate of one Python producer, 100 records per transaction", by_system(run, "1_of_100_per_s")),
    "delivery": delivery,
    "share-queue": lambda run, _: (f"Rate of {WORKERS} share consumers on a backlog", by_system(run, "records_per_s")),
    "share-latency": lambda run, _: ("Median ms to a waiting share consumer", by_system(run, "p50_ms", ", share")),
    "job-features": job_features,
    "queue-backlog": lambda run, _: (f"Relative rate with {BACKLOG_FACTOR} times the backlog", queue_ratios(run)),
    "queue-snapshot": lambda run, sizes: (
        f"Relative rate, excluding enqueuing, under a {sizes.held_seconds / 60:g}-minute-old snapshot", queue_ratios(run)),
    "held-jobs": lambda run, sizes: (
        f"Relative rate from enqueue to ack, one job per call, after {sizes.job_paced_per_s * sizes.held_jobs_seconds:,} jobs under a "
        f"{sizes.held_jobs_seconds / 60:g}-minute-old snapshot", labeled({lane: cell(run, lane, "kept") for lane in ("gateway", "pgmq")})),
    "held-snapshot": lambda run, sizes: (
        f"Relative rate beside a {sizes.held_seconds / 60:g}-minute-old transaction", throughput_ratios(run, "held", "free")),
    "many-rows": lambda run, sizes: (
        f"Relative rate with {cell(run, 'full', 'rows')} stored rows", throughput_ratios(run, "full", "empty")),
    "time-partitions": lambda run, _: (
        f"PostgreSQL CPU per 500-record append, {time_partitions.MANY} time partitions relative to {time_partitions.FEW}",
        labeled({name: ratio(run, f"{name}_500_cpu_ms", time_partitions.MANY, time_partitions.FEW) for name in FORMATS})),
    "replica-reads": lambda run, _: (
        "Relative CPU use of the primary when a replica serves catch-up reads",
        labeled({name: ratio(run, f"{name}_primary_cpu_s", replica_reads.REPLICA, replica_reads.PRIMARY) for name in FORMATS})),
    "many-partitions": lambda run, sizes: (
        f"Idle gateway, one consumer on {sizes.partitions[-1]:,} partitions", idle_cost(run, str(sizes.partitions[-1]))),
    "many-groups": lambda run, sizes: (f"Idle gateway, {sizes.groups[-1]:,} groups", idle_cost(run, str(sizes.groups[-1]))),
    "idle": lambda run, sizes: (
        f"Idle gateway, {sizes.idle_consumers:,} consumers in {sizes.idle_groups} groups", idle_cost(run, "gateway")),
}
