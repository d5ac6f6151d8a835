"""kcat as the client of a broker's listener."""

import json
import secrets
import subprocess
from dataclasses import dataclass, replace
from typing import Any, Optional

from container import HOME, Container
from images import image
from network import HOST_ADDRESS

#: The output of certificates.sh.
SECRETS = HOME / "secrets"
TOPIC = "events"
SECONDS = 60


@dataclass(frozen=True)
class Client:
    """Runs on the host if `address` is the host's, and otherwise in a container on the broker's network."""

    address: str
    settings: tuple[str, ...] = ()

    def sasl(self, mechanism: str, user: str, password: str, protocol: str = "SASL_PLAINTEXT") -> "Client":
        return self._with(f"security.protocol={protocol}", f"sasl.mechanism={mechanism}", f"sasl.username={user}",
                          f"sasl.password={password}", f"ssl.ca.location={SECRETS}/ca.pem")

    def tls(self) -> "Client":
        return self._with("security.protocol=SSL", f"ssl.ca.location={SECRETS}/ca.pem")

    def with_certificate(self) -> "Client":
        return self._with(f"ssl.certificate.location={SECRETS}/client.pem", f"ssl.key.location={SECRETS}/client.key")

    def _with(self, *settings: str) -> "Client":
        return replace(self, settings=(*self.settings, *settings))

    def metadata(self) -> dict[str, Any]:
        listed: dict[str, Any] = json.loads(self._output("-L", "-J", "-m", "30"))
        return listed

    def brokers(self) -> dict[int, str]:
        return {broker["id"]: broker["name"] for broker in self.metadata()["brokers"]}

    def partition_count(self, topic: str) -> int:
        return {each["topic"]: len(each["partitions"]) for each in self.metadata()["topics"]}[topic]

    def produce(self) -> str:
        """Produces a record and returns its unique value."""
        value = secrets.token_hex(8)
        self._output("-P", "-t", TOPIC, "-X", "message.timeout.ms=30000", records=f"{value}\n")
        return value

    def consume(self) -> list[str]:
        return self._output("-C", "-t", TOPIC, "-e", "-q", "-X", "fetch.wait.max.ms=10").split()

    def assert_served(self) -> None:
        """The broker advertises this client's address, and returns a record that the client produces."""
        brokers = self.brokers()
        assert self.address in brokers.values(), f"{self.address} is not among the advertised addresses {brokers}"
        value = self.produce()
        assert value in self.consume(), f"a record produced to {self.address} was not returned"

    def assert_rejected(self, error: str) -> None:
        done = self._run("-P", "-t", TOPIC, "-m", "3", "-X", "message.timeout.ms=3000", records="rejected\n")
        assert done.returncode != 0 and error in done.stderr, f"{self} did not fail with {error!r}: {done}"

    def _output(self, *arguments: str, records: Optional[str] = None) -> str:
        done = self._run(*arguments, records=records)
        assert done.returncode == 0, done
        return done.stdout

    def _run(self, *arguments: str, records: Optional[str] = None) -> "subprocess.CompletedProcess[str]":
        # Published ports are forwarded only for IPv4.
        settings = [word for setting in ("broker.address.family=v4", *self.settings) for word in ("-X", setting)]
        command = ["kcat", "-b", self.address, *settings, *arguments]
        options: dict[str, Any] = {"input": records or "", "capture_output": True, "encoding": "utf-8", "timeout": SECONDS}
        if self.address.rpartition(":")[0] in ("localhost", "127.0.0.1", HOST_ADDRESS):
            return subprocess.run(command, check=False, **options)
        container = Container("kcat")
        if not container.exists:
            container.create(image("edenhill/kcat"), networks=["test"], mounts=[(SECRETS, str(SECRETS), True)])
        return container.run_foreground(command, **options)
