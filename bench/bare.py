"""The environment of loads that start their own servers.

The shared PostgreSQL and Kafka are not running, because they would share memory pages with the measured processes and lower their PSS.
"""

import contextlib
import os
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Optional

from load import Sizes
from machine import WORK
from harness.postgres import find_programs
from tools import fetch_jars


@dataclass
class BareBench:
    """The counterpart of `Bench` in run.py."""

    gateway: str
    sizes: Sizes
    #: None with `--without kafka`.
    kafka_jars: Optional[Path]
    resident: list[int] = field(default_factory=list)
    extras: dict[str, Any] = field(default_factory=dict)

    def settle(self) -> None:
        os.sync()

    def postgres_facts(self) -> dict[str, Any]:
        version = subprocess.check_output([find_programs() / "postgres", "--version"], text=True)
        return {"postgres": version.removeprefix("postgres (PostgreSQL) ").strip(), "settings": {}}


@contextlib.contextmanager
def bench_without_servers(gateway: Path, sizes: Sizes, with_kafka: bool) -> Iterator[BareBench]:
    WORK.mkdir(parents=True, exist_ok=True)
    yield BareBench(os.path.abspath(gateway), sizes, fetch_jars("harness/apache-kafka") if with_kafka else None)
