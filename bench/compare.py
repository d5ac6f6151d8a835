#!/usr/bin/env python3
"""Compares the produce throughput of two gateway binaries in one run, on one PostgreSQL server.

A machine's speed drifts within seconds, so both gateways stay up and take turns in many short rounds.
Exits with 1 if the candidate is slower in a load beyond both the noise and the tolerance.
"""

import argparse
import contextlib
import math
import os
import statistics
import sys
from typing import NamedTuple

from clients import LIBRDKAFKA_DEFAULTS
from load import SMOKE
from peers import Gateway, gateway_on_new_database
from run import Bench, bench_of

SIDES = ("baseline", "candidate")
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
    Workload("rows, large batches", "rows", LIBRDKAFKA_DEFAULTS, 100_000),
    Workload("rows, batches of 10", "rows", SMALL_BATCHES, 4_000),
    Workload("batches, large batches", "batches", LIBRDKAFKA_DEFAULTS, 400_000),
    Workload("batches, batches of 10", "batches", SMALL_BATCHES, 4_000),
)


def measure(bench: Bench, gateways: list[Gateway], workload: Workload, rounds: int, scale: float) -> list[tuple[float, float]]:
    """Records per second of the baseline and the candidate in each round, on new topics, after a warm-up round."""
    count = math.ceil(workload.records * scale)
    topics = [gateway.topic(PARTITIONS, {"pgqueue.storage.format": workload.storage}) for gateway in gateways]
    pairs = []
    for number in range(rounds + 1):
        results = {side: bench.clients.produce(gateways[side].bootstrap, topics[side], RECORD_BYTES, count, workload.settings)
                   for side in (number % 2, 1 - number % 2)}
        pairs.append((results[0]["records_per_s"], results[1]["records_per_s"]))
    acknowledged = count * len(pairs)
    for name, gateway, topic in zip(SIDES, gateways, topics):
        stored = gateway.records(topic, PARTITIONS)
        if stored != acknowledged:
            raise RuntimeError(f"the {name} stored {stored} of {acknowledged} acknowledged records")
    return pairs[1:]


def median_interval(ratios: list[float]) -> tuple[float, float]:
    """A confidence interval of at least 95 % for the median, by the sign test. Needs six ratios."""
    ordered, count = sorted(ratios), len(ratios)
    rank = 0
    while sum(math.comb(count, below) for below in range(rank + 2)) <= 0.025 * 2**count:
        rank += 1
    return ordered[rank], ordered[-1 - rank]


def verdict(ratios: list[float], tolerance: float) -> str:
    """A difference counts if the median exceeds the tolerance and its confidence interval excludes 1."""
    if abs(statistics.median(ratios) - 1) <= tolerance:
        return "within tolerance"
    low, high = median_interval(ratios)
    if high < 1:
        return "slower"
    return "faster" if low > 1 else "inconclusive"


def executable(path: str) -> str:
    if not os.path.isfile(path) or not os.access(path, os.X_OK):
        raise argparse.ArgumentTypeError(f"{path} is not an executable file")
    return os.path.abspath(path)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("baseline", type=executable)
    parser.add_argument("candidate", type=executable)
    parser.add_argument("--rounds", type=int, default=30, help="number of rounds (default: 30)")
    parser.add_argument("--scale", type=float, default=1, help="factor for the number of records (default: 1)")
    parser.add_argument("--tolerance", type=float, default=0.05, help="accepted deviation of the median ratio from 1 (default: 0.05)")
    options = parser.parse_args()
    if options.rounds < 6 or options.scale <= 0:
        parser.error("--rounds must be at least 6 (fewer often agree by chance) and --scale must be positive")
    binaries = (options.baseline, options.candidate)
    with bench_of(options.baseline, SMOKE, with_kafka=False) as bench, contextlib.ExitStack() as stack:
        print(f"baseline {binaries[0]}, candidate {binaries[1]}, PostgreSQL {bench.postgres.version()}, {os.cpu_count()} cores")
        gateways = []
        for name, binary in zip(SIDES, binaries):
            bench.gateway = binary
            gateways.append(stack.enter_context(gateway_on_new_database(bench, name)))
        rates = {workload.name: measure(bench, gateways, workload, options.rounds, options.scale) for workload in WORKLOADS}
    print("\n| Storage, load | Baseline records/s | Candidate records/s | Median ratio | 95 % interval | Verdict |")
    print("|---|--:|--:|--:|--:|---|")
    verdicts = []
    for name, pairs in rates.items():
        ratios = [after / before for before, after in pairs]
        baseline, candidate = map(statistics.median, zip(*pairs))
        low, high = median_interval(ratios)
        verdicts.append(verdict(ratios, options.tolerance))
        print(f"| {name} | {baseline:,.0f} | {candidate:,.0f} | {statistics.median(ratios):.2f} "
              f"| {low:.2f} to {high:.2f} | {verdicts[-1]} |")
    return "slower" in verdicts


if __name__ == "__main__":
    sys.exit(main())
