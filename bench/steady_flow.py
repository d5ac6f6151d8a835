"""Builds and controls the Go program in steady/, which produces at a fixed rate to two consumer groups."""

import contextlib
import itertools
import json
import subprocess
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import IO

from clients import request, running
from harness.wait import wait_for
from steady_servers import SteadyServer
from tools import go_program

GROUPS = 2
PARTITIONS = 4
#: One of so many records goes to the topic that is kept forever.
PERMANENT_ONE_IN = 100


@dataclass
class Window:
    """The records of a period."""

    seconds: float = 0
    offered: int = 0
    #: For each group, the number of received records by their latency in whole milliseconds.
    latencies: list[Counter[int]] = field(default_factory=lambda: [Counter() for _ in range(GROUPS)])

    def add(self, other: "Window") -> None:
        self.seconds, self.offered = self.seconds + other.seconds, self.offered + other.offered
        for own, more in zip(self.latencies, other.latencies, strict=True):
            own.update(more)

    @property
    def received(self) -> int:
        """By the slower group."""
        return min(group.total() for group in self.latencies)

    def later_than(self, milliseconds: int) -> int:
        """The records of the slower group that took at least this long, or have not arrived."""
        return self.offered - min(sum(count for latency, count in group.items() if latency < milliseconds) for group in self.latencies)

    def percentile(self, percent: float) -> int:
        """Of the slower group, rounded up to whole milliseconds."""
        def of(group: Counter[int]) -> int:
            totals = itertools.accumulate(group[latency] for latency in sorted(group))
            return 1 + next(latency for latency, total in zip(sorted(group), totals, strict=True) if total >= group.total() * percent / 100)

        return max(map(of, self.latencies))


class Flow:
    def __init__(self, process: "subprocess.Popen[str]", log: IO[bytes]) -> None:
        self.process, self.log = process, log
        self.total, self.reported_at = Window(), time.monotonic()

    def call(self, command: str = "report") -> Window:
        """Runs one of the commands in steady/main.go, and returns the period since the previous one."""
        report, now = json.loads(request(self.process, command, self.log)), time.monotonic()
        latencies = [Counter({int(latency): count for latency, count in group.items()}) for group in report["groups"]]
        window, self.reported_at = Window(now - self.reported_at, report["offered"], latencies), now
        self.total.add(window)
        return window

    def lag(self) -> int:
        """The records that were due at the latest call, and that the slower group had not received."""
        return self.total.offered - self.total.received

    def drain(self) -> None:
        """Stops producing, and fails unless both groups receive every record."""
        self.call("rate 0")
        wait_for("both groups to receive every record", lambda: self.call() and self.lag() == 0, timeout=120, interval=0.2)


@contextlib.contextmanager
def flow_on(server: SteadyServer) -> Iterator[Flow]:
    """Creates both topics. The flow starts at a rate of 0, with its groups assigned."""
    expiring, permanent = server.topic(PARTITIONS, expires=True), server.topic(1, expires=False)
    command = [go_program("steady"), "-bootstrap", server.bootstrap, "-expiring", expiring, "-permanent", permanent,
               "-permanent-one-in", str(PERMANENT_ONE_IN)]
    with tempfile.TemporaryFile() as log, running(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log) as process:
        flow = Flow(process, log)
        flow.call()
        yield flow
