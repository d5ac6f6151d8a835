"""The sections of the benchmark page that vary the database: its distance, size and configuration. See report_sections.py."""

from formats import FORMATS
from load import Sizes
from loads import network_delay, network_round_trips, postgres_settings, replica_reads, time_partitions
from report_queues import ratio
from report_tables import Run, cell, lane_table, number, table


def round_trips_section(run: Run, sizes: Sizes) -> list[str]:
    load = network_round_trips
    columns = {"Median time (ms)": "elapsed", "Time divided by the delay": "delays", "Exchanges": "exchanges"}
    rows = [[f"{title.capitalize()}, {lane}", *(cell(run, lane, f"{operation}_{metric}") for metric in columns.values())]
            for operation, title in load.TITLES.items() for lane in FORMATS]
    return [
        f"""A proxy between the gateway and PostgreSQL adds {load.DELAY_MS} ms to every round trip. An idempotent confluent-kafka (Python)
        producer runs {sizes.network_operations} operations on one partition, one at a time, after {load.WARM_UP} for warm-up. A transaction
        commits its offset for a member of a consumer group, and is timed from its first record until the commit returns.""",
        f"""The time divided by the delay is an upper bound for the number of consecutive round trips, because it includes all processing
        and the WAL flushes. The proxy also counts an exchange whenever the gateway sends on a connection after receiving a response.
        Pipelined statements count once, and concurrent exchanges on different connections count separately. The gateway's background
        traffic, measured for {sizes.network_idle_seconds} seconds with the clients idle, is subtracted.""",
        table(["Operation", *columns], rows),
    ]


def time_partitions_section(run: Run, sizes: Sizes) -> list[str]:
    few, many = time_partitions.FEW, time_partitions.MANY
    rows = [[f"{records} record{'s' * (records > 1)}, {storage_format}", *(cell(run, lane, f"{prefix}_cpu_ms") for lane in (few, many)),
             ratio(run, f"{prefix}_cpu_ms", many, few)] for prefix, (storage_format, records) in time_partitions.APPENDS.items()]
    return [
        f"""Two databases have {few} and {many} time partitions. In both, the `rows` topic has {sizes.history_records:,} records spread over
        the past time partitions, and retention is off. A Python client without a producer ID sends one batch at a time for
        {sizes.append_seconds:g} seconds, after {time_partitions.WARM_UP} batches for warm-up. The databases take turns for
        {sizes.append_rounds} rounds. The table shows the CPU time of all PostgreSQL processes per append.""",
        table(["Append", f"{few} time partitions (ms)", f"{many} time partitions (ms)", "Ratio"], rows),
    ]


def network_delay_section(run: Run, sizes: Sizes) -> list[str]:
    load = network_delay
    paths = {load.DIRECT: "Direct", load.UNDELAYED: "Proxy without delay", load.DELAYED: f"Proxy with {load.DELAY_MS} ms"}
    rows = []
    for operation, title in load.OPERATIONS.items():
        for storage_format in FORMATS:
            direct, undelayed, delayed = lanes = [f"{storage_format}, {path}" for path in paths]
            rate = f"{operation}_per_s"
            rows.append([f"{title.capitalize()}, {storage_format}", *(cell(run, lane, rate) for lane in lanes),
                         ratio(run, rate, delayed, direct), ratio(run, rate, delayed, undelayed),
                         cell(run, delayed, f"{operation}_proxy_cpu_percent")])
    return [
        f"""One producer sends {sizes.bulk_rows_records:,} records as rows or {sizes.bulk_batches_records:,} as batches. After a vacuum, one
        consumer reads them through a new gateway process. The gateway connects to PostgreSQL directly or through a proxy. The proxy adds
        latency only: it does not limit the bandwidth, and TCP's congestion window does not see the delay.""",
        """The proxy competes with the servers for CPU time, which a real network does not. The ratio to the direct connection includes that
        cost, and the ratio to the proxy without delay excludes it. Rates are in records per second.""",
        table(["Operation", *paths.values(), "Ratio to direct", "Ratio to proxy without delay", "Proxy CPU (% of a core)"], rows),
        "The actual round-trip time of each path is the median time of `SELECT 1` in `pgbench`.",
        table(["Path", "Round trip (ms)"], [[title, number(run["extra"]["round_trip_ms"][path])] for path, title in paths.items()]),
    ]


def postgres_settings_section(run: Run, sizes: Sizes) -> list[str]:
    load = postgres_settings
    servers = {lane: f"PostgreSQL {run['extra']['versions'][lane]}, {'default' if lane == load.DEFAULT else 'tuned'}"
               for lane in (load.TUNED, load.DEFAULT, load.NEWEST)}
    rates = {f"{size:,} B, {storage_format} (records/s)": metric for metric, (storage_format, size) in load.WORKLOADS.items()}
    counters = {"PostgreSQL CPU (s)": "cpu_seconds", "WAL (MB)": "wal_mb", "Requested checkpoints": "checkpoints",
                "`wal_buffers_full`": "wal_buffers_full"}
    return [
        f"""The tuned servers have the [settings of the other sections](#runs). PostgreSQL {load.NEWEST_VERSION} is conda-forge's build,
        with data checksums, which that version enables by default. One producer sends {sizes.bulk_rows_records:,} records of 100 bytes as
        rows and {sizes.bulk_batches_records:,} as batches, and then {sizes.bulk_large_records:,} records of 1,000 bytes in each format. The
        four parts follow each other without a pause, so a checkpoint that their WAL triggers affects the later parts.""",
        lane_table(run, rates, servers, "Server"),
        "The next table shows the totals of the four parts.",
        lane_table(run, counters, servers, "Server"),
    ]


def replica_reads_section(run: Run, sizes: Sizes) -> list[str]:
    load = replica_reads
    columns = {"Primary CPU (s)": "primary_cpu_s", "Standby CPU (s)": "standby_cpu_s", "Total records/s": "records_per_s"}
    rows = [[f"{name.capitalize()}, {title}", *(cell(run, lane, f"{name}_{metric}") for metric in columns.values()),
             ratio(run, f"{name}_primary_cpu_s", lane, load.PRIMARY)]
            for name in FORMATS for lane, title in ((load.PRIMARY, "without a replica"), (load.REPLICA, "with a replica"))]
    return [
        f"""{load.CONSUMERS} consumers without a group concurrently read a topic of {sizes.replay_rows_records:,} records as rows or
        {sizes.replay_batches_records:,} as batches from its beginning, after one unmeasured consumer. A streaming standby runs on the same
        machine and has replayed all records. The gateway runs with and without `--replica-database-url`. The CPU times cover all processes
        of a server, including the gateway's background queries.""",
        table(["Topic", *columns, "Ratio of primary CPU"], rows),
    ]
