"""The section of the `connectors` load on the benchmark page. See report_sections.py."""

from load import Sizes
from loads.connectors import CAPTURE, CAPTURED_PGBENCH, DEBEZIUM, PARTITIONS, PGBENCH, SINK, SNAPSHOT, TRANSACTION, TUNED, TUNING, UPSERT
from report_tables import Run, lane_table
from table_copy import COMMITS_PER_S, PGBENCH_CLIENTS, PGBENCH_SCALE, TRANSACTION_ROWS


def connectors_section(run: Run, sizes: Sizes) -> list[str]:
    tuning = ", ".join(f"`{name}={value}`" for name, value in TUNING.items())
    return [
        f"""A [capture](../capture.md) and Debezium publish a table with rows of about 200 bytes to {PARTITIONS} partitions, as JSON without
        schemas. Debezium runs on one Kafka Connect worker with default settings. It reads from a second server with `wal_level=logical`,
        and writes to Kafka, which does not flush.""",
        f"""For throughput, one session inserts {sizes.connector_rows:,} rows in transactions of {TRANSACTION_ROWS:,}, after an equal
        warm-up. The time runs from the first insert until the topic has every record, so it includes the trigger. Memory is the
        proportional set size after that, of the gateway or of Kafka and Connect together, without PostgreSQL. Latency runs from the
        insert of a row until `kcat` prints its event, at {COMMITS_PER_S} commits per second.""",
        lane_table(run, {"Changes/s": "records_per_s", "Median latency (ms)": "median_ms", "p99 (ms)": "p99_ms", "Memory (MB)": "pss_mb"},
                   {CAPTURE: "Capture", DEBEZIUM: "Debezium with Kafka", TUNED: f"The same with {tuning}"}),
        f"""`pgbench` runs its default script at scale {PGBENCH_SCALE} with {PGBENCH_CLIENTS} clients for {sizes.window_seconds} seconds.
        The gateway shares the machine, and the run fails unless it keeps up.""",
        lane_table(run, {"Transactions/s": "tps"}, {PGBENCH: "No capture", CAPTURED_PGBENCH: "`pgbench_accounts` captured"}, "pgbench"),
        f"""A [sink](../sinks.md) writes the same {sizes.connector_rows:,} rows from JSON records to an empty table. The baseline is
        `psql` with `INSERT ... ON CONFLICT DO UPDATE` statements of {TRANSACTION_ROWS:,} rows. The large transaction and the
        snapshot are measured once, each with a new gateway, from the commit until the topic has every record.""",
        lane_table(run, {"Rows/s": "records_per_s", "Peak gateway memory (MB)": "peak_mb"},
                   {SINK: "Sink", UPSERT: "Direct upsert",
                    TRANSACTION: f"Capture of a transaction of {sizes.large_transaction_rows:,} rows",
                    SNAPSHOT: f"Snapshot of {sizes.snapshot_rows:,} rows"}, "Load"),
    ]
