#!/usr/bin/env python3
"""Runs a small version of the `sql-queue` load and prints the results. It needs no Kafka and writes no files in docs."""

import argparse
import contextlib
import dataclasses
import io
import os
import signal
import statistics
import sys
from pathlib import Path

from load import QUICK, Found, short
from loads.sql_queue import DATABASE, SqlQueue
from machine import ROOT, WORK
from postgres import Postgres
from report_tables import table
from run import Bench, measure


class Comparison(SqlQueue):
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options

    def lanes(self, bench: Bench) -> list[str]:
        systems = ["gateway", "pgmq", *(["one partition"] if self.options.one_partition else [])]
        return [f"{system}, {per_call}" for per_call in self.options.per_call for system in systems]

    def install(self, bench: Bench) -> None:
        super().install(bench)
        for path in self.options.sql:
            script = WORK / "functions.sql"
            script.write_text(path.read_text().replace("__SCHEMA__", "queue").replace("__PREFIX__", "metadata_queue"))
            bench.postgres.psql(DATABASE, f"\\i '{script}'")
        if self.options.statements:
            bench.postgres.psql(DATABASE, f"ALTER DATABASE {DATABASE} SET pg_stat_statements.track = 'all'",
                                f"ALTER DATABASE {DATABASE} SET pg_stat_statements.track_planning = on")


def print_results(found: Found) -> None:
    rows = []
    for lane in found.lanes:
        base = f"pgmq, {lane.split(', ')[1]}"
        ratios = [rate / other for rate, other in zip(found.values(lane, "records_per_s"), found.values(base, "records_per_s"))]
        rows.append([lane, short(found.median(lane, "records_per_s")), short(found.median(lane, "records_per_call")),
                     short(statistics.mean(found.values(lane, "postgres_cpu_us"))),
                     f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"])
    print(table(["Lane", "Records/s", "Records per call", "PostgreSQL CPU per record (µs)", "Ratio to pgmq"], rows))


def print_statements(postgres: Postgres) -> None:
    rows = postgres.sql("postgres", r"""
        SELECT calls, plans, round(total_exec_time + total_plan_time), round(1000 * (total_exec_time + total_plan_time) / calls),
               (shared_blks_hit + shared_blks_read) / calls,
               left(regexp_replace(replace(query, 'queue.metadata_queue_', ''), '[\s|]+', ' ', 'g'), 130)
          FROM pg_stat_statements WHERE calls >= 100 ORDER BY 3 DESC LIMIT 40""")
    print(table(["Calls", "Plans", "Total (ms)", "Mean (µs)", "Buffers per call", "Statement"], rows))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gateway", type=Path, default=ROOT / "target/release/pgqueue-gateway", help="the binary that creates the schema")
    parser.add_argument("--sql", type=Path, nargs="+", default=[], help="migration scripts to apply over the binary's functions")
    parser.add_argument("--per-call", nargs="+", type=int, choices=[100, 1], default=[100, 1], help="records per call (default: both)")
    parser.add_argument("--one-partition", action="store_true", help="also measure a topic with one partition")
    parser.add_argument("--rounds", type=int, default=5, help="number of rounds (default 5)")
    parser.add_argument("--statements", action="store_true", help="list the slowest statements inside the functions; slows them down")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    WORK.mkdir(parents=True, exist_ok=True)
    with Postgres(WORK / "postgres") as postgres:
        postgres.make_wal_files(QUICK.wal_files)
        bench = Bench(os.path.abspath(options.gateway), dataclasses.replace(QUICK, queue_rounds=options.rounds), None, postgres, None)
        with contextlib.redirect_stdout(io.StringIO()):
            found = Found(measure(bench, Comparison(options), options.rounds))
        print_results(found)
        if options.statements:
            print_statements(postgres)


if __name__ == "__main__":
    main()
