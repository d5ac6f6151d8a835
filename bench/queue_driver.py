"""Builds and controls the Go program in workers/, which fills a queue and runs workers on it."""

import contextlib
import json
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Optional

from clients import request, running
from machine import ROOT, WORK
from peers import Gateway, Server
from postgres import Postgres
from tools import COMPAT_TESTS, go_program, run

SOURCE = ROOT / "bench/workers"
WORKERS = 8
PRODUCERS = 4
PARTITIONS = 8
#: Of a topic with keys.
KEYS = 10_000
#: Records per call, unless a lane specifies another number.
PER_CALL = 100


class Queue:
    def __init__(self, name: str, process: "subprocess.Popen[str]", log: IO[bytes]) -> None:
        self.name, self.process, self.log = name, process, log

    def call(self, command: str) -> dict[str, float]:
        """Runs one of the commands in workers/main.go."""
        return dict(json.loads(request(self.process, command, self.log)))


class Queues(contextlib.ExitStack):
    """Creates queues, and stops their workers on exit."""

    def topic(self, server: Server, partitions: int = PARTITIONS, config: Optional[dict[str, str]] = None, mix: str = "plain") -> Queue:
        database = ["-database", server.bench.postgres.url(server.database)] if isinstance(server, Gateway) else []
        topic = server.topic(partitions, config)
        return self.enter_context(self._start(topic, "-bootstrap", server.bootstrap, "-partitions", str(partitions), "-mix", mix,
                                              *database))

    def pgmq(self, postgres: Postgres, database: str, name: str) -> Queue:
        postgres.sql(database, f"SELECT pgmq.create('{name}')")
        return self.enter_context(self._start(name, "-database", postgres.url(database)))

    def river(self, postgres: Postgres, database: str) -> Queue:
        """Opening its pool runs River's migrations."""
        return self.enter_context(self._start("default", "-database", postgres.url(database)))

    @contextlib.contextmanager
    def _start(self, name: str, *arguments: str) -> Iterator[Queue]:
        command = [go_program("workers"), "-topic", name, "-workers", str(WORKERS), "-producers", str(PRODUCERS), "-keys", str(KEYS),
                   *arguments]
        with tempfile.TemporaryFile() as log, running(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log) as process:
            yield Queue(name, process, log)


def install_pgmq(postgres: Postgres, database: str) -> None:
    """Loads pgmq from the SQL script in its Python package, which needs no extension."""
    environment = WORK / "pgmq"
    run(["bash", "-c", 'set -e; source "$0/harness/common/python-client.sh"; make_venv "$1" "$2"',
         COMPAT_TESTS, environment, SOURCE / "requirements.txt"], ROOT)
    script: Path = next(environment.glob("lib/*/site-packages/pgmq/sql/pgmq.sql"))
    postgres.psql(database, f"\\i '{script}'")
