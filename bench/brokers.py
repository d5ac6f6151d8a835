"""Starts the standalone gateway and Apache Kafka on a data volume, as their container images do."""

import abc
import contextlib
import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from peers import kafka_java, kafka_properties
from harness.ports import free_address
from harness.process import Process

CLUSTER_ID = "pgqueue-bench-startupA"


class Broker(abc.ABC):
    """A single broker whose volume, log and other files are in `directory`."""

    def __init__(self, directory: Path) -> None:
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        self.directory = directory
        self.volume = directory / "volume"
        self.bootstrap = free_address()
        #: The durations of separate steps of the latest start, in seconds.
        self.steps: dict[str, float] = {}

    @abc.abstractmethod
    def prepare(self, log: Path) -> Process:
        """Runs the steps that precede the broker's start, and returns its process, which has not been launched yet."""

    def other_servers(self) -> list[int]:
        """The IDs of server processes that the broker has started, which may have detached from it."""
        return []

    def empty_volume(self) -> None:
        if self.volume.exists():
            shutil.rmtree(self.volume)
        self.volume.mkdir()

    @contextlib.contextmanager
    def running(self) -> Iterator["subprocess.Popen[bytes]"]:
        with self.prepare(self.directory / "server.log") as server:
            try:
                yield server.process
            except RuntimeError as error:
                raise RuntimeError(f"{error}; see {server.log}") from error


class StandaloneGateway(Broker):
    """With `template`, it starts as in the standalone image, which runs initdb when it is built."""

    def __init__(self, directory: Path, binary: str, template: bool) -> None:
        super().__init__(directory)
        self.command = [binary, "standalone", "--http-listen", free_address()]
        if template:
            subprocess.run([binary, "create-template", directory / "template"], check=True)
            self.command += ["--postgres-template", str(directory / "template")]

    def prepare(self, log: Path) -> Process:
        # An inherited database URL would replace the PostgreSQL server that is to be measured.
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("PG", "KAFKA_", "DATAHUB_"))}
        listener = f"PLAINTEXT://{self.bootstrap}"
        environment.update(KAFKA_LISTENERS=listener, KAFKA_ADVERTISED_LISTENERS=listener, KAFKA_LOG_DIRS=str(self.volume))
        return Process("the gateway", self.command, log, environment=environment)

    def other_servers(self) -> list[int]:
        files = list(self.volume.rglob("postmaster.pid"))
        if len(files) != 1:
            raise RuntimeError(f"expected one PostgreSQL server in {self.volume}, found {len(files)}")
        return [int(files[0].read_text().split()[0])]


class ApacheKafka(Broker):
    """Follows docker/jvm/launch in apache/kafka: every start runs the formatter, and both JVMs use class data sharing.

    The first start writes the class data archives, which the image does when it is built.
    """

    def __init__(self, directory: Path, jars: Path) -> None:
        super().__init__(directory)
        self.jars = jars
        self.properties = directory / "server.properties"
        self.properties.write_text(kafka_properties(self.bootstrap, self.volume), encoding="utf-8")
        self.has_archives = False

    def java(self, main_class: str, *arguments: str) -> list[str]:
        archive = self.directory / f"{main_class}.jsa"
        # With -Xshare:on, the JVM fails if it cannot use the archive.
        sharing = ["-Xshare:on", f"-XX:SharedArchiveFile={archive}"] if self.has_archives else [f"-XX:ArchiveClassesAtExit={archive}"]
        return [*kafka_java(self.jars), *sharing, main_class, *arguments]

    def prepare(self, log: Path) -> Process:
        started = time.monotonic()
        formatter = self.java("kafka.tools.StorageTool", "format", "--ignore-formatted", "-t", CLUSTER_ID, "-c", str(self.properties))
        with open(self.directory / "format.log", "wb") as output:
            subprocess.run(formatter, stdin=subprocess.DEVNULL, stdout=output, stderr=output, check=True)
        self.steps = {"format": time.monotonic() - started}
        broker = self.java("kafka.Kafka", str(self.properties))
        self.has_archives = True
        return Process("Apache Kafka", broker, log)
