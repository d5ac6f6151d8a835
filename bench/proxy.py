"""Runs delay_proxy/, which simulates the network distance between the gateway and PostgreSQL."""

import contextlib
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from clients import request, running
from floor import migrate
from peers import Gateway, new_database
from tools import go_program

if TYPE_CHECKING:
    from run import Bench


@dataclass(frozen=True)
class Proxy:
    process: "subprocess.Popen[str]"
    port: int

    def exchanges(self) -> int:
        """The request and response exchanges so far, on all connections."""
        return int(request(self.process))


@contextlib.contextmanager
def delay_proxy(server_port: int, delay_ms: float) -> Iterator[Proxy]:
    command = [go_program("delay_proxy"), "-server", f"127.0.0.1:{server_port}", "-delay", f"{delay_ms}ms"]
    with running(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=None) as process:
        yield Proxy(process, int(process.stdout.readline()))


@contextlib.contextmanager
def gateway_behind_proxy(bench: "Bench", database: str, delay_ms: float, *options: str) -> Iterator[tuple[Gateway, Proxy]]:
    """A gateway on a new database. The migrations run without the delay."""
    with new_database(bench, database), delay_proxy(bench.postgres.port, delay_ms) as proxy:
        migrate(bench, database)
        with Gateway(bench, database, *options, url=bench.postgres.url(database, proxy.port)) as gateway:
            yield gateway, proxy
