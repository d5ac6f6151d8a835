"""The sections of the benchmark page on the sustained rate and on the application beside it."""

from history import AGED_DAYS
from load import Sizes
from loads import neighbour, sustained
from report_tables import SYSTEMS, Run, cell, lane_table, ratio, table
from steady_flow import PERMANENT_ONE_IN
from steady_servers import AUTOVACUUM_SECONDS, CHECKPOINT_SECONDS, RETENTION_CHECK_SECONDS


def sustained_section(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""One franz-go producer sends at a fixed rate to two consumer groups. One record in {PERMANENT_ONE_IN} goes to a topic that is
        kept forever, and the others expire after {sizes.steady_retention_seconds} seconds. That is less than an hour, so
        the gateway deletes rows individually, which is its most expensive case. Retention runs every {RETENTION_CHECK_SECONDS} seconds,
        autovacuum every {AUTOVACUUM_SECONDS} and a checkpoint every {CHECKPOINT_SECONDS}. The database has
        {AGED_DAYS} days of history.""",
        f"""A trial warms up for {sizes.steady_warm_up_seconds} seconds and measures for {sizes.steady_seconds}. It passes if the p99
        end-to-end latency is at most {sustained.MAX_P99_MS} ms, no group falls {sustained.MAX_LAG_SECONDS} seconds behind, and disk use
        grows by at most {sustained.MAX_DISK_GROWTH - 1:.0%}. A search bisects the rate to within
        {sustained.RESOLUTION - 1:.0%}, and the table describes the fastest trial that passed. That is one trial, which does not prove that
        the rate holds for hours.""",
        lane_table(run, {"Passed (records/s)": "records_per_s", "Too high (records/s)": "too_high_per_s", "Median (ms)": "p50_ms",
                         "p99 (ms)": "p99_ms", "Server CPU (%)": "server_cpu_percent", "Client CPU (%)": "client_cpu_percent"}),
        "A CPU use of 100% is one core. The gateway's value includes PostgreSQL.",
    ]


def neighbour_section(run: Run, sizes: Sizes) -> list[str]:
    alone = f"{neighbour.ALONE}_tps"
    rows = [[name, cell(run, lane, alone), *(ratio(run, f"{case}_tps", lane, lane, alone) for case in (neighbour.FLOW, neighbour.REPLAY))]
            for lane, name in SYSTEMS.items() if lane in run["lanes"]]
    return [
        f"""`pgbench` runs with {neighbour.PGBENCH_CLIENTS} clients on the gateway's PostgreSQL server, while Kafka shares only the machine
        with it. The *flow* is the previous load at {sizes.neighbour_per_s:,} records per second. In the *replay*, one consumer rereads a
        cached topic at full speed. The ratios show the throughput that `pgbench` keeps. The Kafka clients use the same cores, so their
        CPU time is part of the loss.""",
        table(["System", "Idle (transactions/s)", "During the flow", "During the replay"], rows),
    ]
