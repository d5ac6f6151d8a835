"""The sections of the benchmark page on the sustained rate and on the application beside it."""

from load import Found, Sizes
from loads import neighbour, sustained
from report_tables import SYSTEMS, Run, cell, lane_table, number, table
from steady_flow import PARTITIONS, PERMANENT_ONE_IN
from steady_servers import AUTOVACUUM_SECONDS, CHECKPOINT_SECONDS, RETENTION_CHECK_SECONDS


def sustained_section(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""One idempotent franz-go producer sends records at a fixed rate, and two consumer groups read all of them. One record in
        {PERMANENT_ONE_IN} goes to a topic that is kept forever. The others go to a topic with {PARTITIONS} partitions and a retention of
        {sizes.steady_retention_seconds} seconds. Both topics share their time partition, so the gateway deletes the expired rows one by
        one, which is its most expensive case. The database has the 90 days of history of the aged-database test.""",
        f"""To reach a steady state quickly, both systems check retention every {RETENTION_CHECK_SECONDS} seconds, Kafka starts a segment
        as often, and PostgreSQL has `checkpoint_timeout={CHECKPOINT_SECONDS}s` and `autovacuum_naptime={AUTOVACUUM_SECONDS}s`.""",
        f"""A trial starts with empty topics, warms up for {sizes.steady_warm_up_seconds} seconds and measures for {sizes.steady_seconds}.
        It passes if each group receives every record, has a p99 latency of at most {sustained.MAX_P99_MS} ms and is never
        {sustained.MAX_LAG_SECONDS} seconds behind, and if the topics' disk use grows by at most {sustained.MAX_DISK_GROWTH - 1:.0%} from
        the first third to the last. Latency counts from the time at which a record was due. Bursts of {sizes.steady_probe_seconds} seconds
        give an upper bound, and trials then bisect the rate to within {sustained.RESOLUTION - 1:.0%}. The table describes the fastest
        trial that passed.""",
        lane_table(run, {"Sustained (records/s)": "records_per_s", "Too high (records/s)": "too_high_per_s", "Median (ms)": "p50_ms",
                         "p99 (ms)": "p99_ms", "Disk (MB)": "disk_mb", "Server CPU (% of a core)": "server_cpu_percent",
                         "Client CPU (% of a core)": "client_cpu_percent"}),
        "Disk use excludes the WAL. The server CPU of the gateway includes PostgreSQL.",
    ]


def neighbour_section(run: Run, sizes: Sizes) -> list[str]:
    found, cases = Found(run["lanes"]), {neighbour.ALONE: "idle", neighbour.FLOW: "flow", neighbour.REPLAY: "replay"}
    rows = [[f"{name}, {title}", cell(run, lane, f"{case}_tps"),
             f"{found.ratio(f'{case}_tps', lane, lane, f'{neighbour.ALONE}_tps'):.2f}", cell(run, lane, f"{case}_p99_ms")]
            for lane, name in SYSTEMS.items() if lane in run["lanes"] for case, title in cases.items()]
    return [
        f"""`pgbench` stands for an application. It runs its TPC-B-like transaction as fast as it can, with {neighbour.PGBENCH_CLIENTS}
        clients at scale {neighbour.PGBENCH_SCALE}, in another database of the gateway's PostgreSQL server. Kafka shares only the machine
        with it. The servers are those of the [sustained rate](#sustained-rate).""",
        f"""The *flow* is that section's load at {sizes.neighbour_per_s:,} records per second. In the *replay*, one consumer repeatedly
        reads a topic of {sizes.cold_records:,} records as fast as it can. The topic and the application's tables fit into the cache
        together. The Kafka clients run on the same cores, so their CPU time is part of the loss. `pgbench` runs for
        {number(sizes.neighbour_seconds)} seconds, or half as long beside the replay.""",
        table(["Beside", "Transactions/s", "Ratio to idle", "p99 (ms)"], rows),
        "The next table shows what the Kafka clients achieved beside `pgbench`.",
        lane_table(run, {"Flow, end-to-end p99 (ms)": "flow_latency_p99_ms", "Replay (records/s)": "replayed_per_s"}),
    ]
