"""Jobs from `enqueue` to `ack` at the start and at the end of a long-lived snapshot, beside pgmq in the same database."""

import contextlib
import statistics
from collections.abc import Iterator
from typing import TYPE_CHECKING

from load import Found, Row, Sizes, thousands
from loads.held_snapshot import held_transaction
from loads.job_path import PathLane
from queue_driver import Queues, install_pgmq
from queue_load import AgedQueueLoad, Lane, drain, open_pools, vacuum

if TYPE_CHECKING:
    from run import Bench

DATABASE = "held_jobs"
POOLS = {"gateway": "sql", "pgmq": "pgmq"}
LIMIT = 0.9
#: Short rounds whose median is the rate.
SAMPLES = 5


def rate(lane: Lane, sizes: Sizes) -> float:
    return statistics.median(lane.take(sizes)["records_per_s"] for _ in range(SAMPLES))


class HeldJobs(AgedQueueLoad):
    name = "held-jobs"

    def lanes(self, bench: "Bench") -> list[str]:
        return list(POOLS)

    def rounds(self, bench: "Bench", requested: int) -> int:
        return 1

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[dict[str, Lane]]:
        with self.aged_gateway(bench, DATABASE) as gateway, Queues() as stack:
            install_pgmq(bench.postgres, DATABASE)
            queues = {"gateway": stack.topic(gateway), "pgmq": stack.pgmq(bench.postgres, DATABASE, "jobs")}
            lanes: dict[str, Lane] = {system: PathLane(queues[system], pool, 1) for system, pool in POOLS.items()}
            open_pools(lanes.values())
            vacuum(bench, DATABASE)
            self.warm_up(bench, lanes.values())
            with held_transaction(bench.postgres, DATABASE):
                self.first = {system: rate(lane, bench.sizes) for system, lane in lanes.items()}
                # pgmq gets the same jobs in batches, because it cannot keep this pace under the snapshot.
                per_second = bench.sizes.job_paced_per_s
                queues["gateway"].call(f"path sql {per_second * bench.sizes.held_jobs_seconds} 1 {per_second}")
                self.last = {"gateway": rate(lanes["gateway"], bench.sizes)}
                queues["pgmq"].call(f"path pgmq {per_second * bench.sizes.held_jobs_seconds} 100 0")
                self.last["pgmq"] = lanes["pgmq"].take(bench.sizes)["records_per_s"]
                yield lanes
            drain(lanes.values())

    def measure(self, bench: "Bench", lane: str, prepared: dict[str, Lane]) -> dict[str, float]:
        return {"first_per_s": self.first[lane], "last_per_s": self.last[lane], "kept": self.last[lane] / self.first[lane]}

    def rows(self, found: Found) -> list[Row]:
        rates = (thousands(found.median("gateway", name)) for name in ("last_per_s", "first_per_s"))
        return [Row(load="enqueue to ack under an old snapshot", figure=f"≥ {LIMIT} × its start", value=found.median("gateway", "kept"),
                    unit="×", limit=LIMIT, at_least=True, behind="{} jobs/s against {}".format(*rates),
                    peers=f"pgmq {found.median('pgmq', 'kept'):.2f} ×")]
