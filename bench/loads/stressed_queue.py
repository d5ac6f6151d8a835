"""Queue throughput with an old snapshot and with a long backlog, each against a database without that condition."""

import contextlib
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING

from load import Found, Row, Sizes, require_rate
from peers import gateway_on_new_database
from queue_driver import PER_CALL, Queue, Queues
from queue_load import Lane, QueueLoad, backlog_for, drain, open_pools, throughput_target, vacuum, warm_up

from .held_snapshot import held_transaction

if TYPE_CHECKING:
    from run import Bench

#: The pool and the records per call of each kind of reader. All of them read one topic.
READERS = {"SQL, 100 per call": ("sql", PER_CALL), "SQL, 1 per call": ("sql", 1), "share consumers": ("share", PER_CALL)}
#: Also the names of the databases.
BASELINE, STRESSED = SIDES = ("baseline", "stressed")
BACKLOG_FACTOR = 10
LIMIT = 0.9


def backlog(sizes: Sizes) -> int:
    """The two kinds of SQL workers are one group, so their records add up."""
    return sum(backlog_for(sizes, per_call) for pool, per_call in READERS.values() if pool == "sql")


@contextlib.contextmanager
def two_queues(bench: "Bench") -> Iterator[tuple[dict[str, Queue], dict[str, Lane]]]:
    """The queue of each side, and the lanes."""
    with Queues() as stack:
        queues = {side: stack.topic(stack.enter_context(gateway_on_new_database(bench, side))) for side in SIDES}
        yield queues, {f"{side}, {reader}": Lane(queues[side], *READERS[reader]) for reader in READERS for side in SIDES}


class StressedQueue(QueueLoad):
    condition = ""

    def lanes(self, bench: "Bench") -> list[str]:
        return [f"{side}, {reader}" for reader in READERS for side in SIDES]

    def rows(self, found: Found) -> list[Row]:
        return [throughput_target(found, f"queue with {self.condition}: {reader}", f"{STRESSED}, {reader}", f"{BASELINE}, {reader}", LIMIT,
                                  "the baseline") for reader in READERS]


class QueueBacklog(StressedQueue):
    name = "queue-backlog"
    condition = f"{BACKLOG_FACTOR} times the backlog"

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[dict[str, Lane]]:
        with two_queues(bench) as (queues, lanes):
            queues[STRESSED].call(f"fill {BACKLOG_FACTOR * backlog(bench.sizes)}")
            queues[BASELINE].call(f"fill {backlog(bench.sizes)}")
            vacuum(bench, *SIDES)
            open_pools(lanes.values())
            warm_up(bench, lanes.values())
            yield lanes
            drain(lane for lane in lanes.values() if lane.queue is queues[BASELINE])


class QueueSnapshot(StressedQueue):
    name = "queue-snapshot"
    condition = "an old snapshot"

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[dict[str, Lane]]:
        with two_queues(bench) as (queues, lanes), held_transaction(bench.postgres, STRESSED):
            open_pools(lanes.values())
            # The flow takes about a core, so a small machine cannot run it in both databases.
            queues[STRESSED].call(f"flow {bench.sizes.queue_flow_per_s}")
            time.sleep(bench.sizes.held_seconds)
            bench.extra(self.name, "flow_per_s", queues[STRESSED].call("stop")["flow_per_s"])
            require_rate("the slowest group", bench.extras[self.name]["flow_per_s"], bench.sizes.queue_flow_per_s)
            # The later vacuum must be short: paused share consumers prefetch from the backlog, and their locks expire.
            vacuum(bench, *SIDES)
            for queue in queues.values():
                queue.call(f"fill {backlog(bench.sizes)}")
            vacuum(bench, *SIDES)
            warm_up(bench, lanes.values())
            yield lanes
            drain(lanes.values())
