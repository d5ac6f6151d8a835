"""What an application on the same PostgreSQL server loses to a steady flow of records, and to a consumer that replays a topic."""

import contextlib
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from floor import pgbench_times
from load import Found, Load, Row, milliseconds, require_rate, thousands
from postgres import Postgres
from steady_flow import PARTITIONS, flow_on
from steady_servers import DATABASE, SteadyServer, SteadyServers

if TYPE_CHECKING:
    from run import Bench

APPLICATION = "application"
PGBENCH_SCALE = 20
PGBENCH_CLIENTS = 4
ALONE, FLOW, REPLAY = "alone", "flow", "replay"


class Neighbour(Load):
    name = "neighbour"
    most_rounds = 2

    def lanes(self, bench: "Bench") -> list[str]:
        return ["gateway", "batches", *(["kafka"] if bench.kafka else [])]

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[SteadyServers]:
        with contextlib.ExitStack() as stack:
            servers = SteadyServers(stack, bench)
            servers.postgres.create(APPLICATION)
            subprocess.run(["pgbench", "-i", "-s", str(PGBENCH_SCALE), servers.postgres.url(APPLICATION)], check=True, capture_output=True)
            pgbench(servers.postgres, bench.sizes.window_seconds)
            yield servers

    def measure(self, bench: "Bench", lane: str, prepared: SteadyServers) -> dict[str, float]:
        sizes, postgres = bench.sizes, prepared.postgres
        with prepared.of(lane) as server:
            topic = server.topic(PARTITIONS, expires=False)
            bench.clients.produce(server.bootstrap, topic, 100, sizes.cold_records)
            if not lane.startswith("kafka"):
                postgres.sql(DATABASE, "VACUUM ANALYZE")
            postgres.settle()
            with replaying(bench, server, topic) as replays:
                beside_replay = pgbench(postgres, sizes.neighbour_seconds / 2)
            # Between the two others, so that it is equally close to both.
            alone = pgbench(postgres, sizes.neighbour_seconds)
            with flow_on(server) as flow:
                flow.call(f"rate {sizes.neighbour_per_s}")
                time.sleep(sizes.steady_warm_up_seconds)
                flow.call()
                beside_flow = pgbench(postgres, sizes.neighbour_seconds)
                window = flow.call()
                flow.drain()
        require_rate(f"the flow of {lane}", window.received / window.seconds, sizes.neighbour_per_s)
        measured = {ALONE: alone, FLOW: beside_flow, REPLAY: beside_replay}
        return {**{f"{case}_{metric}": value for case, values in measured.items() for metric, value in values.items()},
                "flow_latency_p99_ms": window.percentile(99), "replayed_per_s": statistics.median(replays)}

    def rows(self, found: Found) -> list[Row]:
        return [Row(load=f"pgbench beside a {case}, {lane}", figure="none", value=found.ratio(f"{case}_tps", lane, lane, f"{ALONE}_tps"),
                    unit="×", limit=None, at_least=True,
                    behind=f"{thousands(found.median(lane, f'{case}_tps'))}/s, p99 {milliseconds(found.median(lane, f'{case}_p99_ms'))}")
                for case in (FLOW, REPLAY) for lane in found.lanes]


@contextlib.contextmanager
def replaying(bench: "Bench", server: SteadyServer, topic: str) -> Iterator[list[float]]:
    """One consumer reads the whole topic repeatedly. The list receives the rate of each pass."""
    rates: list[float] = []
    stopped = threading.Event()

    def replay() -> None:
        while not stopped.is_set():
            rates.append(bench.clients.consume(server.bootstrap, topic, PARTITIONS, bench.sizes.cold_records)["records_per_s"])

    with ThreadPoolExecutor(1) as executor:
        task = executor.submit(replay)
        try:
            yield rates
        finally:
            stopped.set()
        task.result()


def pgbench(postgres: Postgres, seconds: float) -> dict[str, float]:
    times = pgbench_times(postgres.url(APPLICATION), "-c", str(PGBENCH_CLIENTS), "-T", f"{seconds:.0f}")
    return {"tps": len(times) / round(seconds), "p99_ms": statistics.quantiles(times, n=100)[98]}
