"""The `console` load's measurement of produce throughput with an open console and with none."""

import contextlib
import itertools
import re
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from console_client import PARTITIONS, QUERY, Console, Measure, console_on, expect
from floor import MESSAGE
from kafka import Client
from peers import Gateway, new_database
from record_batch import record_batch

if TYPE_CHECKING:
    from run import Bench

PRODUCERS = "producers"
BATCH_RECORDS = 1_000
TAIL_LIMIT = 500
#: The interval of the live tail.
WINDOW_SECONDS = 1
#: The overview and the topic list refresh once in this many windows. A round has as many windows of each kind, so that
#: every round includes a refresh and the median of the rounds cannot omit its cost.
REFRESH_WINDOWS = 5
WARM_UP_SECONDS = 0.5
CURSOR = re.compile(rb'"cursor":"([^"]+)"')


class Producers:
    """One connection for each partition. They repeat one encoded batch, so that the client uses little CPU time."""

    def __init__(self, gateway: Gateway, batch: bytes) -> None:
        self.gateway, self.batch = gateway, batch
        self.topic = gateway.topic(PARTITIONS)
        self.accepted = [0] * PARTITIONS
        self.stopping = threading.Event()

    def send(self, partition: int) -> None:
        with Client(self.gateway.bootstrap) as client:
            while not self.stopping.is_set():
                error, _ = client.produce(self.topic, partition, self.batch)
                expect(f"the error code of Produce to {self.topic}", error, 0)
                self.accepted[partition] += BATCH_RECORDS

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        with ThreadPoolExecutor(PARTITIONS) as threads:
            senders = threads.map(self.send, range(PARTITIONS))
            try:
                yield
            finally:
                self.stopping.set()
            list(senders)
        expect(f"the records in {self.topic}", self.gateway.records(self.topic, PARTITIONS), sum(self.accepted))


class Browser:
    """The requests of three tabs: the overview, the topic list and a live tail. It parses no JSON."""

    def __init__(self, console: Console, topic: str) -> None:
        self.console = console
        self.query = {"topic": topic, "start": "tail", "limit": TAIL_LIMIT}
        self.windows = self.records = 0
        console.reconnect()
        self.tail()

    def tail(self) -> int:
        """Returns the number of records in the response."""
        content = self.console.request(QUERY, self.query)
        if not (cursor := CURSOR.search(content)):
            raise RuntimeError("the live tail returned no cursor")
        self.query["cursor"] = cursor[1].decode()
        return content.count(b'"offset":')

    def poll(self) -> None:
        """Sends the requests of one window."""
        self.records += self.tail()
        if self.windows % REFRESH_WINDOWS == 0:
            self.console.request("/overview")
            self.console.request("/topics")
        self.windows += 1


def run_round(console: Console, batch: bytes, number: int) -> dict[str, float]:
    producers = Producers(console.gateway, batch)
    browser = Browser(console, producers.topic)
    records, seconds, browser_cpu = {True: 0, False: 0}, {True: 0.0, False: 0.0}, 0.0
    with producers.running():
        time.sleep(WARM_UP_SECONDS)
        for pair in range(REFRESH_WINDOWS):
            for is_open in (True, False) if (number + pair) % 2 else (False, True):
                before, started = sum(producers.accepted), time.perf_counter()
                if is_open:
                    cpu_before = time.thread_time()
                    browser.poll()
                    browser_cpu += time.thread_time() - cpu_before
                time.sleep(max(0, started + WINDOW_SECONDS - time.perf_counter()))
                records[is_open] += sum(producers.accepted) - before
                seconds[is_open] += time.perf_counter() - started
    if not browser.records:
        raise RuntimeError(f"the live tail of {producers.topic} returned no records")
    return {"open_per_s": records[True] / seconds[True], "closed_per_s": records[False] / seconds[False],
            "browser_cpu_percent": 100 * browser_cpu / seconds[True], "tail_records": browser.records}


@contextlib.contextmanager
def prepared(bench: "Bench") -> Iterator[Measure]:
    batch, numbers = record_batch(*[b"x" * 100] * BATCH_RECORDS), itertools.count()
    with new_database(bench, "console_producers") as database, console_on(bench, database) as console:
        def measure(_: str) -> dict[str, float]:
            # An empty table and a checkpoint keep most vacuums and all other checkpoints out of the round.
            bench.postgres.psql(database, f"TRUNCATE {MESSAGE} CASCADE")
            bench.settle()
            return run_round(console, batch, next(numbers))

        yield measure
