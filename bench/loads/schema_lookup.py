"""A cached schema lookup by ID against the liveness check, which is the gateway's cheapest HTTP request."""

import contextlib
import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING
from urllib.parse import urljoin

from load import Found, Load, Row, thousands
from machine import ROOT
from peers import Gateway
from registry_client import registry_on_new_database
from registry_data import schema
from tools import go_program, run

if TYPE_CHECKING:
    from run import Bench

LOOKUP, HEALTH = "lookup", "health"
LIMIT = 0.5
#: The HTTP port allows 16 per address, and the previous turn's connections may still be closing.
CONNECTIONS = 8


@dataclass(frozen=True)
class Endpoints:
    gateway: Gateway
    urls: dict[str, str]


class SchemaLookup(Load):
    name = "schema-lookup"
    is_interleaved = True
    uses_kafka_tools = False

    def rounds(self, bench: "Bench", requested: int) -> int:
        return int(bench.sizes.lookup_rounds)

    def lanes(self, bench: "Bench") -> list[str]:
        return [HEALTH, LOOKUP]

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[Endpoints]:
        with registry_on_new_database(bench, "schema_lookup") as registry:
            schema_id = registry.register("orders-value", schema("Order"))
            endpoints = Endpoints(registry.gateway, {HEALTH: urljoin(registry.gateway.process.url, "/health/live"),
                                                     LOOKUP: f"http://{registry.address}/schemas/ids/{schema_id}"})
            for lane in self.lanes(bench):
                self.measure(bench, lane, endpoints)
            yield endpoints

    def measure(self, bench: "Bench", lane: str, prepared: Endpoints) -> dict[str, float]:
        command = [go_program("http_get"), "-url", prepared.urls[lane], "-connections", CONNECTIONS,
                   "-duration", f"{bench.sizes.lookup_round_seconds}s"]
        before = prepared.gateway.cpu_seconds()
        measured = json.loads(run(command, ROOT))
        cpu_us = 1e6 * (prepared.gateway.cpu_seconds() - before) / measured.pop("requests")
        return {**measured, "gateway_cpu_us": cpu_us}

    def rows(self, found: Found) -> list[Row]:
        rates = (thousands(found.median(lane, "requests_per_s")) for lane in (LOOKUP, HEALTH))
        return [Row(load="cached schema lookup by ID", figure=f"≥ {LIMIT} × /health/live", unit="×", limit=LIMIT, at_least=True,
                    value=found.ratio("requests_per_s", LOOKUP, HEALTH), behind="{} requests/s against {}".format(*rates))]
