"""SQL workers with priorities, scheduled jobs and order by key, each against a plain queue in the same aged database."""

import contextlib
import dataclasses
from collections.abc import Iterator
from typing import TYPE_CHECKING

from load import Found, Row, Sizes
from queue_driver import PARTITIONS, PER_CALL, Queues
from queue_load import AgedQueueLoad, Lane, drain, open_pools, throughput_target, vacuum, wait_for_sql

if TYPE_CHECKING:
    from run import Bench

DATABASE = "job_features"
PLAIN, SCHEDULED, OTHER_KEYS = "plain", "scheduled", "other-keys"
#: The title of each queue, its required ratio to the plain queue, and its jobs per call. See workers/mix.go for the names.
FEATURES = {
    "priorities": ("priorities", 0.8, (PER_CALL, 1)),
    SCHEDULED: ("scheduled jobs", 0.8, (PER_CALL, 1)),
    "keys": ("order by key, many keys", 0.5, (PER_CALL, 1)),
    OTHER_KEYS: ("order by key, hot key: jobs of the other keys", 0.5, (PER_CALL,)),
    "hot-key": ("order by key, hot key: all jobs", 0.5, (1,)),
}
ORDERED = ("keys", OTHER_KEYS, "hot-key")
JOBS_PER_TRANSACTION = 10_000


def job_sizes(sizes: Sizes) -> Sizes:
    """Shorter rounds, because the hot key's jobs run serially, or add nine jobs to each one that counts."""
    return dataclasses.replace(sizes, queue_round_records=sizes.job_round_records, queue_round_calls=sizes.job_round_calls)


class JobLane(Lane):
    def fill(self, sizes: Sizes) -> None:
        super().fill(job_sizes(sizes))

    def take(self, sizes: Sizes) -> dict[str, float]:
        return super().take(job_sizes(sizes))


def schedule_jobs(bench: "Bench", topic: str) -> None:
    """Every job has its own due time, at least a day ahead."""
    half = bench.sizes.scheduled_jobs // 2
    delay = "interval '1 day' + n * interval '100 ms'"
    bench.postgres.psql(DATABASE, *(f"""
        SELECT count(queue.metadata_queue_enqueue('{topic}', '{{}}', run_at => now() + {delay})),
               count(queue.metadata_queue_send_text('{topic}', NULL, '{{}}', partition => n % {PARTITIONS}, delay => {delay}))
          FROM generate_series({first}, {min(first + JOBS_PER_TRANSACTION, half) - 1}) n"""
        for first in range(0, half, JOBS_PER_TRANSACTION)))
    wait_for_sql(bench, DATABASE, "an empty outbox", "NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_outbox)")


class JobFeatures(AgedQueueLoad):
    name = "job-features"

    def lanes(self, bench: "Bench") -> list[str]:
        return [f"{name}, {per_call}" for per_call in (PER_CALL, 1) for name in (PLAIN, *FEATURES)
                if name == PLAIN or per_call in FEATURES[name][2]]

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[dict[str, Lane]]:
        with self.aged_gateway(bench, DATABASE) as gateway, Queues() as stack:
            queues = {name: stack.topic(gateway, config={"pgqueue.scheduling.headers": "true"} if name == "priorities" else None,
                                        mix=PLAIN if name == SCHEDULED else name) for name in (PLAIN, *FEATURES)}
            for name in ORDERED:
                bench.postgres.sql(DATABASE, f"""
                    SELECT queue.metadata_queue_configure_group('sql-{queues[name].name}', '{{"pgqueue.order": "key"}}')""")
            schedule_jobs(bench, queues[SCHEDULED].name)
            lanes: dict[str, Lane] = {}
            for lane in self.lanes(bench):
                name, per_call = lane.split(", ")
                lanes[lane] = JobLane(queues[name], "sql", int(per_call))
                lanes[lane].fill(bench.sizes)
            vacuum(bench, DATABASE)
            open_pools(lanes.values())
            self.warm_up(bench, lanes.values())
            queues[OTHER_KEYS].call("average sql")
            yield lanes
            drain(lanes.values())
            bench.extra(self.name, "other_keys_per_s", queues[OTHER_KEYS].call("average sql")["records_per_s"])
            delayed = bench.postgres.number(
                DATABASE, f"SELECT delayed FROM queue.metadata_queue_queues WHERE topic = '{queues[SCHEDULED].name}'")
            if delayed != bench.sizes.scheduled_jobs:
                raise RuntimeError(f"{delayed:.0f} jobs are still scheduled instead of {bench.sizes.scheduled_jobs}")

    def rows(self, found: Found) -> list[Row]:
        return [*(throughput_target(found, f"SQL queue with {title}, {per_call} per call", f"{name}, {per_call}", f"{PLAIN}, {per_call}",
                                    limit, "plain") for name, (title, limit, calls) in FEATURES.items() for per_call in calls),
                *self.memory_rows(found)]
