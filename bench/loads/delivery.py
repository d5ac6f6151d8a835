"""The time from a write until a waiting Fetch returns the record, for each way that a record can arrive."""

import contextlib
import resource
import socket
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from kafka import Client
from load import Found, Load, Row, milliseconds
from peers import Gateway, gateway_on_new_database
from record_batch import record_batch

if TYPE_CHECKING:
    from run import Bench

BASE = "same gateway"
#: The maximum ratio of each lane's median to the median of BASE.
LIMITS = {"other gateway": 3.0, "sql": 10.0, "stalled connections": 2.0}
#: Lets the Fetch arrive first. The length is no multiple of a poll interval.
PAUSE_SECONDS = 0.037
FETCH_WAIT_MS = 30_000


class Delivery(Load):
    name = "delivery"
    uses_kafka_tools = False

    def lanes(self, bench: "Bench") -> list[str]:
        return [BASE, *LIMITS]

    def measure(self, bench: "Bench", lane: str, prepared: None) -> dict[str, float]:
        with gateway_on_new_database(bench, "delivery") as gateway:
            topic = gateway.topic(1)
            with writer(bench, lane, gateway, topic) as write, Client(gateway.bootstrap) as consumer:
                latencies = [latency_ms(consumer, topic, offset, write) for offset in range(bench.sizes.deliveries)]
        return {"p50_ms": statistics.median(latencies), "p90_ms": statistics.quantiles(latencies, n=10)[-1]}

    def rows(self, found: Found) -> list[Row]:
        return [Row(load=f"delivery to a waiting consumer, {lane}", figure=f"median ≤ {limit} × the same gateway's",
                    value=found.ratio("p50_ms", lane, BASE), unit="×", limit=limit, at_least=False,
                    behind=f"{milliseconds(found.median(lane, 'p50_ms'))}, {BASE} {milliseconds(found.median(BASE, 'p50_ms'))}")
                for lane, limit in LIMITS.items()]


def latency_ms(consumer: Client, topic: str, offset: int, write: Callable[[], object]) -> float:
    def receive() -> float:
        if not consumer.fetch(topic, 0, offset, 65_536, FETCH_WAIT_MS):
            raise RuntimeError(f"offset {offset} of {topic} did not arrive within {FETCH_WAIT_MS} ms")
        return time.perf_counter()

    with ThreadPoolExecutor(1) as pool:
        received = pool.submit(receive)
        time.sleep(PAUSE_SECONDS)
        started = time.perf_counter()
        write()
        return (received.result() - started) * 1000


@contextlib.contextmanager
def writer(bench: "Bench", lane: str, gateway: Gateway, topic: str) -> Iterator[Callable[[], object]]:
    """Yields a function that writes one record."""
    with contextlib.ExitStack() as stack:
        if lane == "sql":
            command = ["psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-d", bench.postgres.url(gateway.database)]
            psql = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True))
            yield lambda: print(f"SELECT queue.metadata_queue_send_json('{topic}', 'key', '1');", file=psql.stdin, flush=True)
            return
        if lane == "other gateway":
            gateway = stack.enter_context(Gateway(bench, gateway.database, "--node-id", "2"))
        producer, batch = stack.enter_context(Client(gateway.bootstrap)), record_batch(b"1")
        if lane == "stalled connections":
            open_stalled_connections(stack, gateway.bootstrap, bench.sizes.stalled_connections)
        yield lambda: producer.produce(topic, 0, batch)


def open_stalled_connections(stack: contextlib.ExitStack, bootstrap: str, count: int) -> None:
    """Each connection sends half of a request's length field."""
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    host, port = bootstrap.split(":")
    for _ in range(count):
        stack.enter_context(socket.create_connection((host, int(port)))).sendall(b"\0\0")
