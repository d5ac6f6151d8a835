"""Starts a gateway with its schema registry, and registers schemas there."""

import contextlib
import http.client
import json
from collections.abc import Iterator
from typing import TYPE_CHECKING

from peers import Gateway, gateway_on_new_database
from harness.ports import free_address

if TYPE_CHECKING:
    from run import Bench


class Rejected(RuntimeError):
    def __init__(self, subject: str, status: int, body: str) -> None:
        super().__init__(f"registering a schema under {subject} failed with status {status}: {body}")
        self.status = status


class Registry:
    """A client with one keep-alive connection. The gateway closes an idle connection after 30 seconds."""

    def __init__(self, gateway: Gateway, address: str) -> None:
        self.gateway, self.address = gateway, address
        self.connection = http.client.HTTPConnection(address, timeout=60)

    def reconnect(self) -> None:
        self.connection.close()
        self.connection.connect()

    def register(self, subject: str, schema: str) -> int:
        """Returns the ID of an Avro schema."""
        self.connection.request("POST", f"/subjects/{subject}/versions", json.dumps({"schema": schema}).encode(),
                                {"Content-Type": "application/vnd.schemaregistry.v1+json"})
        response = self.connection.getresponse()
        body = response.read().decode()
        if response.status != http.HTTPStatus.OK:
            raise Rejected(subject, response.status, body)
        return int(json.loads(body)["id"])


@contextlib.contextmanager
def registry_on_new_database(bench: "Bench", database: str) -> Iterator[Registry]:
    address = free_address()
    with gateway_on_new_database(bench, database, "--schema-registry-listen", address) as gateway:
        registry = Registry(gateway, address)
        with contextlib.closing(registry.connection):
            yield registry
