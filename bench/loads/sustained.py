"""The highest rate that a server holds while retention, vacuum and checkpoints are at work."""

import contextlib
import math
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Optional

from cpu_time import process_cpu
from load import Found, Load, Row, Sizes, listed, thousands
from steady_flow import Flow, Window, flow_on
from steady_servers import SteadyServer, SteadyServers

if TYPE_CHECKING:
    from run import Bench

MAX_P99_MS = 100
#: The disk use in the last third of a trial, relative to that in the first third.
MAX_DISK_GROWTH = 1.25
#: A trial ends early if the slower group is this far behind.
MAX_LAG_SECONDS = 2
FIRST_RATE = 50_000
LOWEST_RATE = 1_000
#: The search ends when a rate that failed is within this factor of one that passed.
RESOLUTION = 1.25


class Sustained(Load):
    name = "sustained"
    most_rounds = 1

    def lanes(self, bench: "Bench") -> list[str]:
        return ["gateway", "batches", *(["kafka", "kafka-flush"] if bench.kafka else [])]

    @contextlib.contextmanager
    def prepared(self, bench: "Bench") -> Iterator[SteadyServers]:
        with contextlib.ExitStack() as stack:
            yield SteadyServers(stack, bench)

    def measure(self, bench: "Bench", lane: str, prepared: SteadyServers) -> dict[str, float]:
        with prepared.of(lane) as server, flow_on(server) as flow:
            too_high = burst_limit(flow, bench.sizes.steady_probe_seconds)
        best: dict[str, float] = {}
        while not best or too_high > RESOLUTION * best["records_per_s"]:
            rate = two_digits(math.sqrt(best["records_per_s"] * too_high) if best else too_high / 2)
            if rate < LOWEST_RATE:
                raise RuntimeError(f"{lane} sustained none of the rates down to {LOWEST_RATE:,} records/s")
            with prepared.of(lane) as server, flow_on(server) as flow:
                outcome = trial(server, flow, rate, bench.sizes)
                if isinstance(outcome, dict):
                    flow.drain()
                    best = outcome
                else:
                    too_high = rate
            print(f"{self.name}, {lane}, {rate:,} records/s: {'passed' if outcome is best else outcome}", flush=True)
        return {**best, "too_high_per_s": too_high}

    def rows(self, found: Found) -> list[Row]:
        peers = [(lane, found.median(lane, "records_per_s")) for lane in ("kafka", "kafka-flush")]
        return [Row(load=f"sustained rate, {storage_format}", figure="none", value=found.median(lane, "records_per_s"), unit="records/s",
                    limit=None, at_least=True, behind=f"p99 {thousands(found.median(lane, 'p99_ms'))} ms",
                    peers=listed(*((name, rate, thousands(rate)) for name, rate in peers)))
                for lane, storage_format in (("gateway", "rows"), ("batches", "batches"))]


def two_digits(rate: float) -> int:
    return int(float(f"{rate:.2g}"))


def burst_limit(flow: Flow, seconds: float) -> int:
    """The first of a series of rates that two short probes in a row cannot keep up with. One miss may be noise or a cold start."""
    def keeps_up(rate: int) -> bool:
        flow.call(f"rate {rate}")
        time.sleep(seconds)
        window = flow.call()
        flow.drain()
        return window.later_than(MAX_P99_MS) < window.offered / 2

    rate = FIRST_RATE
    while keeps_up(rate) or keeps_up(rate):
        rate = two_digits(rate * 1.5)
    return rate


def trial(server: SteadyServer, flow: Flow, rate: int, sizes: Sizes) -> dict[str, float] | str:
    """Returns the measurements, or the reason for which the rate is too high."""
    empty_bytes = server.disk_bytes()
    flow.call(f"rate {rate}")
    if reason := hold(flow, rate, sizes.steady_warm_up_seconds, Window(), None):
        return reason
    window, disk_bytes, cpu = Window(), [], (server.cpu_seconds(), process_cpu(flow.process.pid))
    # Includes the records that are under way, which the latency limit allows for.
    max_late = rate * (sizes.steady_seconds / 100 + MAX_P99_MS / 1000)
    while window.seconds < sizes.steady_seconds:
        if reason := hold(flow, rate, sizes.steady_seconds / 30, window, max_late):
            return reason
        disk_bytes.append(server.disk_bytes() - empty_bytes)
    third = len(disk_bytes) // 3
    if (growth := max(disk_bytes[-third:]) / max(disk_bytes[:third])) > MAX_DISK_GROWTH:
        return f"the disk use grew by a factor of {growth:.2f}"
    if window.percentile(99) > MAX_P99_MS:
        return f"p99 was {window.percentile(99)} ms"
    return {"records_per_s": rate, "p50_ms": window.percentile(50), "p99_ms": window.percentile(99), "max_ms": window.percentile(100),
            "disk_mb": max(disk_bytes) / 1e6, "disk_growth": growth,
            "server_cpu_percent": 100 * (server.cpu_seconds() - cpu[0]) / window.seconds,
            "client_cpu_percent": 100 * (process_cpu(flow.process.pid) - cpu[1]) / window.seconds}


def hold(flow: Flow, rate: int, seconds: float, window: Window, max_late: Optional[float]) -> Optional[str]:
    """Adds this period to `window`. Returns a reason as soon as the trial cannot pass any more."""
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0:
        time.sleep(min(left, 1))
        window.add(flow.call())
        if flow.lag() > MAX_LAG_SECONDS * rate:
            return f"a group was {flow.lag() / rate:.1f} s behind"
        if max_late is not None and window.later_than(MAX_P99_MS) > max_late:
            return f"too many records took over {MAX_P99_MS} ms within {window.seconds:.0f} s"
    return None
