"""The measurements of the `connectors` load. Each runs on a database with the table `orders`."""

import json
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from clients import running
from harness.wait import wait_for
from postgres import Postgres

TABLE = """CREATE TABLE orders (id bigserial PRIMARY KEY, customer int NOT NULL, amount numeric(10,2), status text, note text,
    created_at timestamptz DEFAULT now(), sent_us bigint)"""
TRANSACTION_ROWS = 1_000
COMMITS_PER_S = 100
PGBENCH_CLIENTS, PGBENCH_SCALE = 4, 10
LONGEST_WAIT = 3_600


def insert(rows: int) -> str:
    """Each row has about 200 bytes."""
    return f"""INSERT INTO orders (customer, amount, status, note, sent_us)
        SELECT i % 1000, i % 10000 / 100.0, 'paid', repeat('x', 120), extract(epoch FROM clock_timestamp()) * 1e6
        FROM generate_series(1, {rows}) i"""


class Database:
    def __init__(self, postgres: Postgres, name: str) -> None:
        self.postgres, self.name, self.url = postgres, name, postgres.url(name)

    def run(self, *statements: str) -> str:
        return str(self.postgres.psql(self.name, *statements)).strip()

    def pgbench(self, *arguments: object, script: str = "") -> str:
        command = ["pgbench", *map(str, arguments), *(["-n", "-f", "-"] if script else []), self.url]
        return subprocess.run(command, input=script, capture_output=True, text=True, check=True).stdout

    def connector_records(self) -> int:
        return int(self.run("SELECT records FROM queue.metadata_queue_connectors"))

    def wait_until_idle(self) -> None:
        is_idle = "SELECT state = 'running' AND backlog = 0 FROM queue.metadata_queue_connectors"
        wait_for("the connector to catch up", lambda: self.run(is_idle) == "t", LONGEST_WAIT, interval=1)


def rate_until(count: Callable[[], int], expected: int, interval: float) -> float:
    started = time.perf_counter()
    wait_for("the records", lambda: count() >= expected, LONGEST_WAIT, interval)
    return expected / (time.perf_counter() - started)


def changes_per_s(database: Database, published: Callable[[], int], rows: int) -> float:
    """From the first insert until the topic has the last record."""
    expected, started = published() + rows, time.perf_counter()
    database.pgbench("-t", rows // TRANSACTION_ROWS, script=insert(TRANSACTION_ROWS))
    wait_for("the records", lambda: published() >= expected, LONGEST_WAIT)
    return rows / (time.perf_counter() - started)


def latency(database: Database, bootstrap: str, topic: str, seconds: int) -> dict[str, float]:
    """From the insert of a row, just before its commit, until kcat prints its event."""
    consumer = ["kcat", "-C", "-u", "-q", "-b", bootstrap, "-t", topic, "-o", "end"]
    warm_up, delays = 3 * COMMITS_PER_S, []
    with tempfile.NamedTemporaryFile("w") as script, running(consumer, stdout=subprocess.PIPE) as events:
        print(insert(1), file=script, flush=True)
        with running(["pgbench", "-n", "-R", str(COMMITS_PER_S), "-T", str(10 * (seconds + 3)), "-f", script.name, database.url]):
            for line in events.stdout:
                delays.append(time.time() * 1e3 - json.loads(line)["after"]["sent_us"] / 1e3)
                if len(delays) == warm_up + seconds * COMMITS_PER_S:
                    break
    percentiles = statistics.quantiles(delays[warm_up:], n=100)
    return {"median_ms": percentiles[49], "p99_ms": percentiles[98]}


def pgbench_tps(database: Database, is_captured: bool, seconds: int) -> float:
    database.pgbench("-i", "-s", PGBENCH_SCALE)
    if is_captured:
        database.run("SELECT queue.metadata_queue_capture('pgbench_accounts', snapshot => false)")
    transactions = 0
    for duration in (2, seconds):
        database.postgres.settle()
        output = database.pgbench("-c", PGBENCH_CLIENTS, "-j", 2, "-T", duration)
        transactions += int(re.findall(r"actually processed: (\d+)", output)[0])
    if is_captured:
        if (backlog := transactions - database.connector_records()) > transactions / seconds:
            raise RuntimeError(f"the capture did not keep up with pgbench: {backlog} changes are unpublished")
        database.wait_until_idle()
    return float(re.findall(r"tps = ([0-9.]+)", output)[0])


def resync_rows_per_s(database: Database, rows: int) -> float:
    """One row in a thousand has changed, and as many are deleted, while the capture's triggers were disabled."""
    database.wait_until_idle()
    database.run("ALTER TABLE orders DISABLE TRIGGER USER; UPDATE orders SET status = 'lost' WHERE id % 1000 = 1; "
                 "DELETE FROM orders WHERE id % 1000 = 0; SELECT queue.capture('orders', topic, snapshot => false) FROM queue.connectors")
    started = time.perf_counter()
    database.run("SELECT queue.resync(name) FROM queue.connectors")
    database.wait_until_idle()
    result = json.loads(database.run("SELECT resync FROM queue.connectors"))
    if (result["missing"], result["changed"], result["extra"]) != (0, rows // 1000, rows // 1000):
        raise RuntimeError(f"the resync found other differences: {result}")
    return rows / (time.perf_counter() - started)


def sink_rows_per_s(database: Database, rows: int) -> float:
    """From the sink's first commit to its last, which leaves out the second in which a gateway notices it."""
    database.run("CREATE TABLE copy (LIKE orders INCLUDING INDEXES)", insert(rows),
                 "SELECT queue.metadata_queue_capture('orders', 'orders', 'json', partitions => 4, name => 'source')")
    database.wait_until_idle()
    database.run("SELECT queue.metadata_queue_remove_connector('source')")
    database.postgres.settle()
    watch = f"""DO $$ DECLARE first bigint := 0; started timestamptz; BEGIN
        WHILE first = 0 LOOP PERFORM pg_sleep(0.005); SELECT records INTO first FROM queue.metadata_queue_kafka_connector; END LOOP;
        started := clock_timestamp();
        WHILE (SELECT records < {rows} FROM queue.metadata_queue_kafka_connector) LOOP PERFORM pg_sleep(0.005); END LOOP;
        PERFORM set_config('bench.rate', (({rows} - first) / extract(epoch FROM clock_timestamp() - started))::text, false); END $$"""
    rate = database.run("SET statement_timeout = '10min'", "SELECT queue.metadata_queue_sink('orders', 'copy')", watch, "SHOW bench.rate")
    if database.run("SELECT count(*) FROM (TABLE orders EXCEPT TABLE copy) missing") != "0":
        raise RuntimeError("the sink's table differs from its source")
    return float(rate.split()[-1])


def upsert_rows_per_s(database: Database, rows: int) -> float:
    """The statements are prepared as text beforehand, and psql sends them one at a time."""
    database.run("CREATE TABLE copy (LIKE orders INCLUDING INDEXES)", insert(rows))
    columns = ["customer", "amount", "status", "note", "created_at", "sent_us"]
    updates = ", ".join(f"{column} = excluded.{column}" for column in columns)
    statements = database.run(f"""
        SELECT 'INSERT INTO copy VALUES ' || string_agg(format('(%s, %s, %s, %L, %L, %L, %s)', id, {', '.join(columns)}), ',')
            || ' ON CONFLICT (id) DO UPDATE SET {updates};' FROM orders GROUP BY (id - 1) / {TRANSACTION_ROWS} ORDER BY min(id)""")
    with tempfile.TemporaryDirectory() as directory:
        script = Path(directory, "upserts.sql")
        script.write_text(statements, encoding="utf-8")
        database.postgres.settle()
        started = time.perf_counter()
        database.run(f"\\i {script}")
        return rows / (time.perf_counter() - started)
