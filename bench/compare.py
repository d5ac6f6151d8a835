#!/usr/bin/env python3
"""Compares the produce throughput of two gateway binaries in one run, on one PostgreSQL server.

Each round measures both binaries back to back, in alternating order, and yields one ratio per load.
Exits with 1 if the candidate is slower in a load beyond both the noise and the tolerance.
"""

import argparse
import math
import os
import statistics
import sys
from typing import NamedTuple

from clients import LIBRDKAFKA_DEFAULTS
from load import SMOKE
from peers import gateway_on_new_database
from run import Bench, bench_of

PARTITIONS = 4
RECORD_BYTES = 100
#: One request at a time, so that the cost of each request and commit is not hidden by group commit.
SMALL_BATCHES = {"linger.ms": 0, "batch.num.messages": 10, "max.in.flight": 1}


class Workload(NamedTuple):
    name: str
    storage: str
    settings: dict[str, int]
    records: int


WORKLOADS = (
    Workload("rows, large batches", "rows", LIBRDKAFKA_DEFAULTS, 350_000),
    Workload("rows, batches of 10", "rows", SMALL_BATCHES, 22_000),
    Workload("batches, large batches", "batches", LIBRDKAFKA_DEFAULTS, 1_600_000),
    Workload("batches, batches of 10", "batches", SMALL_BATCHES, 22_000),
)


def measure(bench: Bench, binary: str, workload: Workload, scale: float) -> float:
    """Records per second of a new gateway process on a new database, after a warm-up."""
    bench.gateway = binary
    count = math.ceil(workload.records * scale)
    warm_up = math.ceil(count / 10)
    with gateway_on_new_database(bench, "compare") as gateway:
        topic = gateway.topic(PARTITIONS, {"pgqueue.storage.format": workload.storage})
        bench.clients.produce(gateway.bootstrap, topic, RECORD_BYTES, warm_up, workload.settings)
        measured = bench.clients.produce(gateway.bootstrap, topic, RECORD_BYTES, count, workload.settings)
        stored = gateway.records(topic, PARTITIONS)
        if stored != warm_up + count:
            raise RuntimeError(f"{binary} stored {stored} of {warm_up + count} acknowledged records")
    return measured["records_per_s"]


def verdict(ratios: list[float], tolerance: float) -> str:
    """A difference counts if every round agrees on its direction and the median exceeds the tolerance."""
    if abs(statistics.median(ratios) - 1) <= tolerance:
        return "within tolerance"
    if max(ratios) < 1:
        return "slower"
    return "faster" if min(ratios) > 1 else "inconclusive"


def executable(path: str) -> str:
    if not os.path.isfile(path) or not os.access(path, os.X_OK):
        raise argparse.ArgumentTypeError(f"{path} is not an executable file")
    return os.path.abspath(path)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("baseline", type=executable)
    parser.add_argument("candidate", type=executable)
    parser.add_argument("--rounds", type=int, default=6, help="number of rounds (default: 6)")
    parser.add_argument("--scale", type=float, default=1, help="factor for the number of records (default: 1)")
    parser.add_argument("--tolerance", type=float, default=0.05, help="accepted deviation of the median ratio from 1 (default: 0.05)")
    options = parser.parse_args()
    if options.rounds < 6 or options.scale <= 0:
        parser.error("--rounds must be at least 6 (fewer often agree by chance) and --scale must be positive")
    binaries = (options.baseline, options.candidate)
    rates: dict[str, list[tuple[float, float]]] = {workload.name: [] for workload in WORKLOADS}
    with bench_of(options.baseline, SMOKE, with_kafka=False) as bench:
        print(f"baseline {binaries[0]}, candidate {binaries[1]}, PostgreSQL {bench.postgres.version()}, {os.cpu_count()} cores")
        for number in range(options.rounds):
            for workload in WORKLOADS:
                pair = {side: measure(bench, binaries[side], workload, options.scale) for side in (number % 2, 1 - number % 2)}
                rates[workload.name].append((pair[0], pair[1]))
                print(f"round {number + 1}, {workload.name}: {pair[0]:,.0f} and {pair[1]:,.0f} records/s", file=sys.stderr)
    print("\n| Storage, load | Baseline records/s | Candidate records/s | Median ratio | Range | Verdict |\n|---|--:|--:|--:|--:|---|")
    verdicts = []
    for name, pairs in rates.items():
        ratios = [after / before for before, after in pairs]
        baseline, candidate = map(statistics.median, zip(*pairs))
        verdicts.append(verdict(ratios, options.tolerance))
        print(f"| {name} | {baseline:,.0f} | {candidate:,.0f} | {statistics.median(ratios):.2f} "
              f"| {min(ratios):.2f} to {max(ratios):.2f} | {verdicts[-1]} |")
    return "slower" in verdicts


if __name__ == "__main__":
    sys.exit(main())
