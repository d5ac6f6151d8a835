"""The section of the `connectors` load on the benchmark page. See report_sections.py."""

from load import Sizes
from loads.connectors import CAPTURE, CAPTURED_PGBENCH, DEBEZIUM, PGBENCH, SINK, SNAPSHOT, TUNED, TUNING, UPSERT
from report_tables import MISSING, Run, cell, lane_table
from table_copy import COMMITS_PER_S, TRANSACTION_ROWS

#: Later versions have a more expensive capture trigger.
CHEAPER_TRIGGER_VERSION = "0.37.2"


def connectors_section(run: Run, sizes: Sizes) -> list[str]:
    tuning = ", ".join(f"`{name}={value}`" for name, value in TUNING.items())
    sink, upsert, snapshot = (cell(run, lane, "records_per_s") for lane in (SINK, UPSERT, SNAPSHOT))
    caveat = f"""A captured insert takes about 25% more CPU instructions in the current version than in {CHEAPER_TRIGGER_VERSION}, so
        expect lower capture and `pgbench` rates than these."""
    resync = cell(run, SNAPSHOT, "resync_rows_per_s")
    return [
        f"""A [capture](../connectors.md#capture-a-table) and Debezium with default Kafka publish 200-byte rows as JSON. For throughput, one
        session inserts {sizes.connector_rows:,} rows in transactions of {TRANSACTION_ROWS:,}. Latency runs from the insert to the consumer,
        at {COMMITS_PER_S} commits per second. Memory is that of the gateway, or of Kafka and Kafka Connect, without PostgreSQL.""",
        lane_table(run, {"Changes/s": "records_per_s", "Median (ms)": "median_ms", "p99 (ms)": "p99_ms", "Memory (MB)": "pss_mb"},
                   {CAPTURE: "Capture", DEBEZIUM: "Debezium", TUNED: f"Debezium, {tuning}"}),
        f"""Capturing `pgbench_accounts` changes `pgbench` from {cell(run, PGBENCH, 'tps')} to {cell(run, CAPTURED_PGBENCH, 'tps')}
        transactions per second. A snapshot of {sizes.snapshot_rows:,} rows publishes {snapshot} per second. A sink writes {sink} rows per
        second, and direct upserts write {upsert}.""",
        f"A resync in which 0.2% of the snapshot's rows differ handles {resync} rows per second." if resync != MISSING else "",
        caveat if run["version"] == CHEAPER_TRIGGER_VERSION else "",
    ]
