"""The method and the tables of each load on the benchmark page.

Each function returns Markdown blocks. The text draws no conclusions, because the results change with every run.
"""

from collections.abc import Callable

from first_record import RETRY_SECONDS
from group_driver import HEARTBEAT_SECONDS
from load import Found, Sizes
from loads.rebalance import LARGE, SMALL
from report_connectors import connectors_section
from report_console import console_section
from report_database import (network_delay_section, postgres_settings_section, replica_reads_section, round_trips_section,
                             time_partitions_section)
from report_queues import job_features, job_path, queue_backlog, queue_snapshot, share_latency, share_queue, sql_queue
from report_registry import schema_lookup, schema_registration, schema_validation
from report_sizing import sizing_section
from report_steady import neighbour_section, sustained_section
from report_tables import BACKLOG_MS, SYSTEMS, Run, lane_table, median, number, table
from soak_report import early, late

COPY_LANES = {**SYSTEMS, "floor": "PostgreSQL, `COPY` of rows", "floor of batches": "PostgreSQL, `COPY` of batches"}
STORAGE = {"Table bytes per value byte": "tables", "WAL bytes per value byte": "wal"}
THROUGHPUT = {"Produce (records/s)": "produced_per_s", "Consume (records/s)": "consumed_per_s"}
IDLE = {"Idle CPU (% of a core)": "cpu_percent", "Idle SQL statements/s": "statements_per_s", "Idle memory (MB)": "resident_mb"}


def produce_small(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""One producer sends {sizes.small_records:,} records as fast as it can. The Java client is `kafka-producer-perf-test` with its
        default settings and {sizes.java_records:,} records. Plain PostgreSQL loads the gateway's rows into an identical table with one
        binary `COPY`. The gateway writes on two connections, so it can exceed that rate.""",
        """This is a burst of a few seconds into an empty table. The same load in other sections can differ by half, for two reasons:
        rounds this short vary that much on a shared machine, and a gateway that has just started is about a sixth slower.""",
        lane_table(run, {"librdkafka (records/s)": "records_per_s", "With `linger.ms=1000` (records/s)": "linger 1 s/records_per_s",
                         "Java (records/s)": "Java/records_per_s"}, COPY_LANES),
        "The next table shows the disk space used, including indexes, relative to the size of the record values.",
        lane_table(run, STORAGE),
        "![Produce throughput by system](throughput.png)",
    ]


def produce_large(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""One producer sends {sizes.large_records:,} records of 1,000 bytes. The `COPY` of batches loads the same record batches into a
        table with one `bytea` column and no index.""",
        lane_table(run, {"Records/s": "records_per_s", **STORAGE}, COPY_LANES),
    ]


def compressed(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""Four producers send compressed batches, and the records appended in {sizes.window_seconds} seconds are counted. The values
        repeat a short string, so they compress better than real data.""",
        lane_table(run, {"lz4 (records/s)": "lz4_per_s", "zstd (records/s)": "zstd_per_s"}),
    ]


def many_producers(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""Each producer is a process that sends one record per request and waits for the response (`linger.ms=0`). The records appended
        in {sizes.window_seconds} seconds are counted. The {sizes.producers} client processes compete with the server for CPU time.""",
        lane_table(run, {"1 producer (records/s)": "one/records_per_s", f"{sizes.producers} producers (records/s)": "many/records_per_s",
                         f"Records per SQL commit, {sizes.producers} producers": "many/records_a_transaction"}),
    ]


def transactions(run: Run, sizes: Sizes) -> list[str]:
    titles = {0: "No transactions", 10_000: "10,000 records per transaction", 100: "100 records per transaction"}
    return [
        f"""Idempotent confluent-kafka (Python) producers send {sizes.transaction_records:,} records in total, or a tenth of that in the
        small transactions. Each producer has its own topic. The tables show the sum of the producers' rates, in records per second.""",
        *(lane_table(run, {title: f"{producers}_of_{size}_per_s" for size, title in titles.items()}, subject=subject)
          for producers, subject in ((1, "One producer"), (4, "Four producers"))),
    ]


def cold_read(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""One consumer reads {sizes.cold_records:,} records from the beginning of a topic. The gateway has just started and has nothing
        cached; the caches of PostgreSQL and the operating system are warm. The Java client is `kafka-consumer-perf-test`.""",
        lane_table(run, {"librdkafka (records/s)": "records_per_s", "Java (records/s)": "Java/records_per_s"},
                   {**SYSTEMS, "floor": "PostgreSQL, `COPY TO` of rows"}),
    ]


def groups_at_tail(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""Consumer groups follow a topic that receives about 2,000 records per second for {sizes.tail_seconds} seconds. The table shows
        all the work that the gateway causes in PostgreSQL, including that for the producer.""",
        lane_table(run, {"SQL statements per record": "statements_a_record", "Rows read per record": "rows_read_a_record"},
                   {"1 group": "1", "5 groups": "5"}, "Groups"),
    ]


def round_trip(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""One producer sends one record at a time for {sizes.latency_seconds} seconds, and librdkafka reports the time from request to
        response. For plain PostgreSQL, `pgbench` runs transactions that take an advisory lock and insert one row.""",
        lane_table(run, {"Median (ms)": "p50_ms"}, {**SYSTEMS, "floor": "PostgreSQL, `pgbench`"}),
    ]


def end_to_end(run: Run, sizes: Sizes) -> list[str]:
    figures = lane_table(run, {"Records/s": "sent_per_s", "Median (ms)": "p50_ms", "p99 (ms)": "p99_ms",
                               "Java median (ms)": "java_p50_ms", "Java p99 (ms)": "java_p99_ms"})
    backlog = f"""A value is marked "backlog" if it exceeded {BACKLOG_MS:,} ms in any round. Such a value shows that the system was
        overloaded for all or part of that round, and does not represent its normal latency."""
    return [
        f"""This is the time from the produce call until a member of a consumer group receives the record. The producer uses `linger.ms=0`
        and waits 1 ms between records, in a busy loop that occupies one core. After a warm-up, about {sizes.end_to_end_seconds} seconds
        are measured ({sizes.end_to_end_flush_seconds} for Kafka with fsync). The Java columns come from Kafka's `EndToEndLatency` tool,
        which sends {sizes.java_end_to_end_records:,} records to one partition, one at a time, and reports whole milliseconds.""",
        figures,
        backlog if "(backlog)" in figures else "",
        "![End-to-end latency by percentile](latency.png)",
    ]


def delivery(run: Run, sizes: Sizes) -> list[str]:
    writers = {"same gateway": "Produce, on the consumer's gateway", "other gateway": "Produce, on another gateway",
               "sql": "`send_json` in `psql`",
               "stalled connections": f"Produce, beside {sizes.stalled_connections:,} connections with an incomplete request"}
    return [
        f"""This is the time from the start of a write until a waiting Fetch request returns the record. Each round writes
        {sizes.deliveries} records, one at a time, with a minimal client.""",
        lane_table(run, {"Median (ms)": "p50_ms", "p90 (ms)": "p90_ms"}, writers, "Writer"),
    ]


def many_rows(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""The message table is either empty or filled across 14 time partitions, and retention is off. A client produces
        {sizes.table_records:,} records to a new topic and consumes them. Fetch times are medians of {sizes.seeks} requests for up to
        64 KiB each.""",
        lane_table(run, {**THROUGHPUT, "Fetch near the log end (ms)": "tail_fetch_ms", "Fetch at a random offset (ms)": "random_fetch_ms"},
                   {"empty": "0", "full": f"{median(run, 'full', 'rows'):,.0f}"}, "Existing rows"),
        "![Throughput measured while the table was being filled](table-size.png)",
    ]


def counts(run: Run) -> dict[str, str]:
    return {lane: f"{int(lane):,}" for lane in sorted(run["lanes"], key=int)}


def many_partitions(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""One consumer waits on all of the partitions, which belong to topics of up to 1,000 partitions. The gateway's idle cost is
        measured for {sizes.growth_idle_seconds} seconds. A client then produces and consumes {sizes.growth_records:,} records on a
        separate topic, and finally produces the same number to one of the watched topics.""",
        lane_table(run, {**IDLE, **THROUGHPUT, "Produce to a watched topic (records/s)": "spread_per_s"}, counts(run), "Partitions"),
        "![Throughput and idle cost by number of partitions and groups](growth.png)",
    ]


def many_groups(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""Each group has one consumer that waits on an empty topic. The gateway's idle cost is measured for {sizes.growth_idle_seconds}
        seconds. A client then produces and consumes {sizes.growth_records:,} records on a separate topic.""",
        lane_table(run, {**IDLE, **THROUGHPUT}, counts(run), "Groups"),
    ]


def idle(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""Each of {sizes.idle_consumers:,} consumers in {sizes.idle_groups} groups is assigned one empty partition, and sends two Fetch
        requests per second for {sizes.idle_seconds} seconds. The gateway's values exclude PostgreSQL.""",
        lane_table(run, IDLE),
    ]


def held_snapshot(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""Two databases receive the same light produce load and ten offset commits per second. In one of them, an open transaction keeps
        `VACUUM` from removing dead rows. After {sizes.held_seconds / 60:g} minutes, a client produces and consumes
        {sizes.growth_records:,} records in each.""",
        lane_table(run, THROUGHPUT, {"free": "No open transaction", "held": "Open transaction"}, "Database"),
    ]


def memory(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""One producer and one consumer run at full speed for {sizes.memory_seconds} seconds while the gateway's resident memory is
        sampled every second.""",
        lane_table(run, {"Mean of the last third of the run, relative to the middle third": "growth"}),
        "![Gateway memory under load](memory.png)",
    ]


def startup(run: Run, sizes: Sizes) -> list[str]:
    columns = {"Empty volume (s)": "empty_s", "Restart (s)": "restart_s", "Idle memory (MB)": "idle_pss_mb"}
    figures = lane_table(run, columns, {"gateway": "Gateway", "initdb": "Gateway without a template", "kafka": "Kafka"})
    blocks = [
        f"""`pgqueue-gateway standalone` runs its own PostgreSQL server. Each system starts on an empty directory, idles for
        {sizes.startup_idle_seconds} seconds, is stopped with SIGTERM and starts again on the same directory. The times run from the start
        of the first process until one record is acknowledged with `acks=all`, and include creating the topic on the empty volume. The
        client sends a Metadata and a Produce request and retries after {RETRY_SECONDS * 1000:g} ms, so a client library's backoff is not
        included. Memory is the proportional set size (PSS) of all of a system's processes at the end of the idle period.""",
        """Kafka starts as it does in the `apache/kafka` image: with a 1 GB heap and class data sharing archives, and with one JVM that
        formats the storage, or finds it formatted, before the broker's JVM. The gateway starts as it does in the standalone image, which
        copies a migrated PostgreSQL cluster; without one, the first start runs `initdb` and the migrations. Neither system
        runs in a container, and an unmeasured start puts the programs of both into the page cache.""",
        figures,
    ]
    if "kafka" in run["lanes"]:
        found = Found(run["lanes"])
        ratios = [number(found.ratio(metric, "gateway", "kafka"), digits=3) for metric in columns.values()]
        blocks[-1] += f"\n| Gateway relative to Kafka | {' | '.join(ratios)} |"
        empty, restart = (number(found.median("kafka", metric)) for metric in ("empty_format_s", "restart_format_s"))
        blocks.append(f"Kafka's times include {empty} s for the formatting step on the empty volume and {restart} s on the restart.")
    return blocks


def rebalance(run: Run, sizes: Sizes) -> list[str]:
    members, found = sizes.rebalance_members, Found(run["lanes"])
    systems = {lane: SYSTEMS[lane] for lane in ("gateway", "kafka") if lane in run["lanes"]}
    statistics = {"Minimum": "_min", "First quartile": "_p25", "Median": "", "Third quartile": "_p75", "Maximum": "_max"}
    # The heartbeat interval can dominate these times, so they need more than three digits.
    times = [[name, *(f"{found.median(lane, f'first_record{suffix}_s'):.3f}" for suffix in statistics.values())]
             for lane, name in systems.items()]
    if "kafka" in systems:
        times.append(["Gateway relative to Kafka", "", "", f"{found.ratio('first_record_s', 'gateway', 'kafka'):.3f}", "", ""])
    latencies = {"Median (ms)": "p50", "p99 (ms)": "p99", "Longest per period (ms)": "longest", "Maximum (ms)": "max"}
    periods = [[f"{name}, {title}", *(number(found.median(lane, f"{period}_{metric}_ms")) for metric in latencies.values())]
               for lane, name in systems.items() for period, title in (("quiet", "without joins"), ("join", "during joins"))]
    return [
        f"""A group of {members} franz-go clients uses the consumer protocol (KIP-848) and the uniform assignor to read
        {members * sizes.rebalance_partitions_per_member:,} partitions. The clients run in one process, with a producer that spreads
        {sizes.rebalance_records_per_s} records per second over all partitions. The servers have their default settings, including a
        heartbeat interval of {HEARTBEAT_SECONDS} seconds. Unlike Kafka, the gateway shortens the interval for a member that is waiting for
        partitions (`--group-consumer-waiting-heartbeat-interval-ms`).""",
        f"""The members start evenly over one interval. One more member then joins and leaves {sizes.rebalance_joins} times. Before each
        join, the members are made to send heartbeats in turn over one interval, which spreads their heartbeats evenly. Each time a
        different member begins, so the joins meet different phases. In the interval before a join, at most
        {max(median(run, lane, 'busiest_second_percent') or 0 for lane in systems):.0f}% of the heartbeats fell into one second.""",
        """The first table shows the time from creating the new client until its first record. Members start one record before the
        committed offset, so they never wait for the producer.""",
        table(["Time to the first record (s)", *statistics], times),
        f"""A member is unaffected by a join if it owns the same partitions before and after it. The next table shows the end-to-end latency
        of these members, for the records sent between the start of a join and the return to `Stable`, and for those sent in the
        {HEARTBEAT_SECONDS} seconds before the join. "Longest per period" is the median of the periods' highest latencies.""",
        table(["System", *latencies], periods),
        lane_table(run, {"Fewest unaffected members in a join": "unaffected_members", "Revocations at unaffected members": "revocations"}),
        *rebalance_wal(run, sizes),
    ]


def rebalance_wal(run: Run, sizes: Sizes) -> list[str]:
    found = Found(run["lanes"])
    groups = {lane: f"{median(run, lane, 'members'):,.0f} members, {median(run, lane, 'partitions'):,.0f} partitions"
              for lane in (SMALL, LARGE)}
    changes = {"Empty to `Stable` (bytes)": "form_bytes", "One more join (bytes)": "join_bytes"}
    ratios = " | ".join(number(found.ratio(metric, LARGE, SMALL)) for metric in changes.values())
    return [
        f"""The gateway's writes are measured on two new databases, with {sizes.rebalance_partitions_per_member} partitions per member in
        both. The topics are empty, so no records or offsets are written. The members start as above, the stable group idles for
        {sizes.rebalance_idle_seconds} seconds, and one more member joins. The values are the lengths of the WAL records that `pg_waldump`
        reports, without full-page images. Transactions are counted whole, with their index entries, row locks and commit records.
        Pruning and vacuuming count toward the table that they clean.""",
        """The first column below counts the transactions that write the group's row, its members' rows or its partition leases. The second
        omits transactions that write only leases, because periodic renewals may or may not fall into the few seconds of a join.""",
        f"{lane_table(run, changes, groups, 'Group')}\n| Ratio | {ratios} |",
        "For the idle group, the last column is the rest of the server's WAL, such as the renewals of the gateway's coordinator leases.",
        lane_table(run, {"Group and members (bytes/s)": "idle_state_bytes_per_s", "Partition leases (bytes/s)": "idle_leases_bytes_per_s",
                         "Other (bytes/s)": "idle_other_bytes_per_s"}, groups, "Idle group"),
    ]


def soak(run: Run, _: Sizes) -> list[str]:
    readers = [(topic["sent"], reader) for topic in run["totals"].values() for reader in topic["readers"]]
    delivery = {
        "Produced": sum(topic["sent"] for topic in run["totals"].values()),
        "Missed by a group": sum(sent - reader["records"] + reader["doubled"] for sent, reader in readers),
        "Duplicated or out of order": sum(reader["doubled"] for _, reader in readers),
    }
    series = {
        "table_mb": "Message table with indexes (MB)", "live_rows": "Live rows", "dead_rows": "Dead rows",
        "resident_mb": "Memory of the gateway that is not restarted (MB)", "p50_ms": "Median end-to-end latency (ms)",
        "postgres_cpu_percent": "PostgreSQL CPU (% of a core)", "gateways_cpu_percent": "Gateway CPU (% of a core)",
        "clients_cpu_percent": "Client CPU (% of a core)", "others_cpu_percent": "CPU of unrelated processes (% of a core)",
    }
    rows = []
    for name, title in series.items():
        values = early(run, name), late(run, name), max(sample or 0 for sample in run["course"][name])
        # The CPU time of unrelated processes is a difference of samples, which can be negative.
        rows.append([title, *(number(max(0, value)) for value in values)])
    window, retention = run["settled_seconds"] / 60, run["retention_seconds"]
    return [
        f"""For {run['seconds'] / 60:g} minutes, two idempotent producers send a total of {run['rate']:,} records of 200 bytes per second
        to a topic with six partitions and a retention of {retention:g} seconds. One consumer group keeps up and another
        lags. A second, small topic with aggressive retention is read by a Kafka group and a pgQueue worker. Time partitions are one hour
        long. Two gateways serve the clients, and one of them is restarted every {2 * retention:g} seconds. The latency includes the
        producers' `linger.ms=100`.""",
        table(["Records", "Count"], [[title, f"{count:,}"] for title, count in delivery.items()]),
        table(["Measurement", f"Median, minutes {window:g} to {2 * window:g}", f"Median, last {window:g} minutes", "Maximum"], rows),
        """The table peaks when a new time partition fills while the previous one still exists. The last row shows how busy the
        machine was with other work, which delays autovacuum and increases table size and latency.""",
        "![Table size, rows, memory and latency during the soak test](soak.png)",
    ]


#: Heading and content by load name, in page order.
SECTIONS: dict[str, tuple[str, Callable[[Run, Sizes], list[str]]]] = {
    "sustained": ("Sustained rate", sustained_section),
    "neighbour": ("Beside an application", neighbour_section),
    "produce-100": ("Producing 100-byte records", produce_small),
    "produce-1k": ("Producing 1 KB records", produce_large),
    "compressed": ("Compression", compressed),
    "many-producers": ("Unbatched producers", many_producers),
    "transactions": ("Transactions", transactions),
    "cold-read": ("Consuming", cold_read),
    "round-trip": ("Produce latency", round_trip),
    "end-to-end": ("End-to-end latency", end_to_end),
    "delivery": ("Latency by writer", delivery),
    "network-round-trips": ("Round trips to PostgreSQL", round_trips_section),
    "network-delay": ("Network delay to PostgreSQL", network_delay_section),
    "postgres-settings": ("PostgreSQL settings and version", postgres_settings_section),
    "replica-reads": ("Read replicas", replica_reads_section),
    "sizing": ("Cost per record", sizing_section),
    "startup": ("Startup time and idle memory", startup),
    "rebalance": ("Rebalancing with the consumer protocol", rebalance),
    "sql-queue": ("SQL workers", sql_queue),
    "job-features": ("Priorities, scheduled jobs and order by key", job_features),
    "job-path": ("Jobs from enqueue to ack", job_path),
    "share-queue": ("Share consumers", share_queue),
    "share-latency": ("Share consumer latency", share_latency),
    "queue-backlog": ("Queues with a long backlog", queue_backlog),
    "queue-snapshot": ("Queues with an old snapshot", queue_snapshot),
    "schema-lookup": ("Schema lookup", schema_lookup),
    "schema-registration": ("Schema registration", schema_registration),
    "schema-validation": ("Schema validation", schema_validation),
    "connectors": ("Captures and sinks", connectors_section),
    "console": ("Web console", console_section),
    "groups-at-tail": ("Several groups on one topic", groups_at_tail),
    "many-rows": ("Table size", many_rows),
    "time-partitions": ("Number of time partitions", time_partitions_section),
    "many-partitions": ("Number of partitions", many_partitions),
    "many-groups": ("Number of groups", many_groups),
    "idle": ("Idle consumers", idle),
    "held-snapshot": ("Long-running SQL transaction", held_snapshot),
    "memory": ("Memory", memory),
    "soak": ("Soak", soak),
}
