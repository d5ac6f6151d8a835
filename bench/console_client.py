"""Starts a gateway with its console, and sends requests to the console's API."""

import contextlib
import http.client
import json
import statistics
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, Optional

from peers import Gateway

if TYPE_CHECKING:
    from run import Bench

API = "/console/api/v1"
QUERY = "/records/query"
PARTITIONS = 4
#: The default of the API, for records and for lists.
PAGE_SIZE = 50

#: Measures one turn of the named lane.
Measure = Callable[[str], dict[str, float]]


class Console:
    """A client with one keep-alive connection. The gateway closes an idle connection after 30 seconds."""

    def __init__(self, gateway: Gateway) -> None:
        self.gateway = gateway
        self.connection = http.client.HTTPConnection(gateway.process.http, timeout=60)

    def reconnect(self) -> None:
        self.connection.close()
        self.connection.connect()

    def request(self, path: str, body: Optional[dict[str, Any]] = None) -> bytes:
        """Sends a POST if there is a body, and otherwise a GET. Returns the unparsed response."""
        if body is None:
            self.connection.request("GET", API + path)
        else:
            self.connection.request("POST", API + path, json.dumps(body).encode(), {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        content = response.read()
        if response.status != http.HTTPStatus.OK:
            raise RuntimeError(f"the request for {path} failed with status {response.status}: {content.decode()}")
        return content

    def median_millis(self, count: int, path: str, body: Optional[dict[str, Any]] = None) -> tuple[float, Any]:
        """Returns the median time of `count` requests, and the last response, which is parsed outside the measured time."""
        times = []
        for _ in range(count):
            started = time.perf_counter()
            content = self.request(path, body)
            times.append(1000 * (time.perf_counter() - started))
        return statistics.median(times), json.loads(content)


@contextlib.contextmanager
def console_on(bench: "Bench", database: str) -> Iterator[Console]:
    with Gateway(bench, database, "--console") as gateway:
        console = Console(gateway)
        with contextlib.closing(console.connection):
            yield console


def expect(subject: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise RuntimeError(f"{subject}: expected {expected!r}, got {actual!r}")
