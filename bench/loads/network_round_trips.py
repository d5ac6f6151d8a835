"""Round trips to PostgreSQL per produce request and per transaction, measured through a proxy with a long delay."""

import json
import statistics
import subprocess
import time
from typing import TYPE_CHECKING

from clients import request, running
from formats import FORMATS
from load import Found, Load, Row
from machine import ROOT
from peers import Gateway
from proxy import Proxy, gateway_behind_proxy
from tools import python

if TYPE_CHECKING:
    from run import Bench

DELAY_MS = 20
RECORDS = {"produce": 500, "transaction": 10}
TITLES = {"produce": f"produce of {RECORDS['produce']} records",
          "transaction": f"transaction of {RECORDS['transaction']} records and one offset"}
LIMITS = {"produce": 2, "transaction": 8}
#: Enough operations for the pooled connections to prepare their statements.
WARM_UP = 10


class NetworkRoundTrips(Load):
    name = "network-round-trips"
    most_rounds = 1
    uses_kafka_tools = False

    def lanes(self, bench: "Bench") -> list[str]:
        return list(FORMATS)

    def measure(self, bench: "Bench", lane: str, prepared: None) -> dict[str, float]:
        with gateway_behind_proxy(bench, "round_trips", DELAY_MS, "--group-initial-rebalance-delay-ms", "0") as (gateway, proxy):
            return {f"{operation}_{metric}": value for operation in RECORDS
                    for metric, value in count_round_trips(bench, gateway, proxy, lane, operation).items()}

    def rows(self, found: Found) -> list[Row]:
        return [Row(load=f"round trips to PostgreSQL, {title}, {lane}", figure=f"≤ {LIMITS[operation]}", limit=LIMITS[operation],
                    at_least=False, value=found.median(lane, f"{operation}_delays"), unit="round trips",
                    behind=f"elapsed time / {DELAY_MS} ms; the proxy counted {found.median(lane, f'{operation}_exchanges'):.1f} exchanges")
                for operation, title in TITLES.items() for lane in FORMATS]


def count_round_trips(bench: "Bench", gateway: Gateway, proxy: Proxy, storage_format: str, operation: str) -> dict[str, float]:
    topic, count = gateway.topic(1, FORMATS[storage_format]), bench.sizes.network_operations
    command = [python(), ROOT / "bench/timed_operations.py", operation, gateway.bootstrap, topic, gateway.topic(1),
               RECORDS[operation], WARM_UP, count]
    with running(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=None) as client:
        request(client)
        idle_per_s = idle_exchanges_per_s(proxy, bench.sizes.network_idle_seconds)
        before = proxy.exchanges()
        durations = json.loads(request(client))
        exchanges = proxy.exchanges() - before - idle_per_s * sum(durations)
    # Transaction markers may take offsets too.
    if gateway.records(topic, 1) < (WARM_UP + count) * RECORDS[operation]:
        raise RuntimeError(f"{topic} has fewer records than were sent")
    elapsed_ms = 1000 * statistics.median(durations)
    return {"elapsed": elapsed_ms, "delays": elapsed_ms / DELAY_MS, "exchanges": exchanges / count, "idle_per_s": idle_per_s}


def idle_exchanges_per_s(proxy: Proxy, seconds: float) -> float:
    before = proxy.exchanges()
    time.sleep(seconds)
    return (proxy.exchanges() - before) / seconds
