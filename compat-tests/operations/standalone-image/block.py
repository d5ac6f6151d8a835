"""Runs a Compose project from the `blocks` directory, with nothing changed but its Kafka image."""

import re
import shutil
from pathlib import Path
from typing import Any

import docker
import standalone
from client import SECRETS, Client
from container import HOME, Container
from dockerfiles import parse

BLOCKS = Path(__file__).resolve().with_name("blocks")
KAFKA_IMAGE = re.compile(
    r"(?<=image: )((apache|bitnami|wurstmeister|debezium|strimzi)/kafka|confluentinc/(cp-kafka|confluent-local)|redpandadata/redpanda):\S+")

NOT_BROKERS = ("zookeeper", "controller")


class Block:
    """Every service with a health check is a broker, except for NOT_BROKERS. A service named `init` must exit with code 0.

    `more_files` are Compose files that add to compose.yaml, for the blocks that need more than a new image.
    """

    def __init__(self, name: str, *more_files: str) -> None:
        directory = HOME / "project"
        shutil.copytree(BLOCKS / name, directory, dirs_exist_ok=True)
        shutil.copytree(SECRETS, directory / "secrets", dirs_exist_ok=True)
        compose = directory / "compose.yaml"
        compose.write_text(KAFKA_IMAGE.sub(standalone.IMAGE, compose.read_text()))
        for path in directory.rglob("*"):
            path.chmod(path.stat().st_mode | (0o555 if path.is_dir() else 0o444))
        self.project: dict[str, Any] = parse("compose", compose, *(directory / file for file in more_files))
        # The network that the client's container joins.
        self.project["networks"]["default"]["name"] = "test"
        self.services: dict[str, Any] = self.project["services"]
        self.brokers = [Container(name) for name, service in self.services.items() if "healthcheck" in service and name not in NOT_BROKERS]
        assert self.brokers and all(self.services[each.name]["image"] == standalone.IMAGE for each in self.brokers)

    def up(self, *clients: Client) -> "Block":
        """Starts the services, waits for their health checks and for `init`, and tries each advertised listener."""
        for name in self.services:
            docker.start(self.project, name)
        for broker in self.brokers:
            docker.wait_for(broker.name, self.services[broker.name], "service_healthy")
        if "init" in self.services:
            docker.wait_for("init", self.services["init"], "service_completed_successfully")
        assert len({client.address for client in clients}) == self._listener_count(), "each advertised listener needs a client"
        for client in clients:
            client.assert_served()
        return self

    def _listener_count(self) -> int:
        count = 0
        for broker in self.brokers:
            variables = [f"{name}={value}" for name, value in broker.facts["environment"].items()]
            files = [path.read_text() for path in (HOME / "project").rglob("server.properties")]
            settings = "\n".join([*variables, *files, *broker.facts["command"]])
            advertised = re.search(r"advertised.listeners *=.*|--advertise-kafka-addr.*", settings, re.IGNORECASE)
            count += advertised[0].count("://") if advertised else 1
        return count

    @property
    def init_output(self) -> str:
        return standalone.log(Container("init"))

    def execute(self, command: str) -> str:
        """Runs a shell command in the first broker's container."""
        return standalone.execute(self.brokers[0], "bash", "-c", command)

    def stop(self) -> None:
        for broker in self.brokers:
            standalone.stop(broker)

    def down(self) -> None:
        """Removes the containers and keeps the volumes."""
        for name in self.services:
            if Container(name).exists:
                Container(name).kill()
                Container(name).remove()
