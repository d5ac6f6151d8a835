"""Jobs from `enqueue` to `ack`, beside pgmq and River in the same aged database."""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from load import Found, Row, Sizes, milliseconds, require_rate, thousands
from queue_driver import PER_CALL, Queues, install_pgmq
from queue_load import AgedQueueLoad, Lane, drain, open_pools, records_per_round, vacuum

if TYPE_CHECKING:
    from run import Bench

DATABASE = "job_path"
#: The pool of each system.
SYSTEMS = {"gateway": "sql", "pgmq": "pgmq", "River": "river"}
PACED = "paced"
#: Jobs per call, for producers and workers alike.
MODES = {"batches": PER_CALL, "single": 1, PACED: 1}
#: The mode, the metric, the peer and the ratio.
TARGETS = [("batches", "records_per_s", "River", 1.0), ("batches", "records_per_s", "pgmq", 0.8), ("single", "records_per_s", "pgmq", 0.7),
           (PACED, "start_p50_ms", "pgmq", 2.0)]


@dataclass(frozen=True)
class PathLane(Lane):
    is_paced: bool = False

    def take(self, sizes: Sizes) -> dict[str, float]:
        """A paced round lasts one second."""
        rate = sizes.job_paced_per_s if self.is_paced else 0
        measured = self.queue.call(f"path {self.pool} {rate or records_per_round(sizes, self.per_call)} {self.per_call} {rate}")
        # The rate includes the latency of the last job, which is a large part of so short a round.
        require_rate(f"the {self.pool} workers", measured["records_per_s"], rate, share=0.5)
        return measured


class JobPath(AgedQueueLoad):
    name = "job-path"

    def lanes(self, bench: "Bench") -> list[str]:
        return [f"{system}, {mode}" for mode in MODES for system in SYSTEMS]

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[dict[str, Lane]]:
        with self.aged_gateway(bench, DATABASE) as gateway, Queues() as stack:
            install_pgmq(bench.postgres, DATABASE)
            queues = {"gateway": stack.topic(gateway), "pgmq": stack.pgmq(bench.postgres, DATABASE, "jobs"),
                      "River": stack.river(bench.postgres, DATABASE)}
            lanes: dict[str, Lane] = {f"{system}, {mode}": PathLane(queues[system], pool, per_call, mode == PACED)
                                      for mode, per_call in MODES.items() for system, pool in SYSTEMS.items()}
            open_pools(lanes.values())
            # VACUUM invalidates cached plans, so it precedes the warm-up.
            vacuum(bench, DATABASE)
            self.warm_up(bench, lanes.values())
            yield lanes
            drain(lanes.values())

    def start_round(self, bench: "Bench", number: int) -> list[str]:
        # Autovacuum runs only once a minute, so the peers would be measured with the dead rows of several rounds.
        bench.postgres.sql(DATABASE, "VACUUM (INDEX_CLEANUP ON, ANALYZE) pgmq.q_jobs, river_job")
        return list(super().start_round(bench, number))

    def rows(self, found: Found) -> list[Row]:
        rows = []
        for mode, metric, peer, limit in TARGETS:
            is_rate = metric == "records_per_s"
            title, show = (f"{MODES[mode]} per call", thousands) if is_rate else ("median time until received", milliseconds)
            own, other = (f"{system}, {mode}" for system in ("gateway", peer))
            rows.append(Row(load=f"enqueue to ack, {title}", figure=f"{'≥' if is_rate else '≤'} {limit} × {peer}",
                            value=found.ratio(metric, own, other), unit="×", limit=limit, at_least=is_rate,
                            behind=f"{show(found.median(own, metric))} against {show(found.median(other, metric))}"))
        return [*rows, *self.memory_rows(found)]
