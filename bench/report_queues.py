"""The sections of the queue loads on the benchmark page. See report_sections.py."""

from history import AGED_DAYS
from load import Found, Sizes
from loads.job_features import FEATURES, PLAIN
from loads.job_path import MODES, PACED
from loads.sql_queue import LIMITS
from loads.stressed_queue import BACKLOG_FACTOR, BASELINE, READERS, STRESSED, backlog
from queue_driver import KEYS, PARTITIONS, PER_CALL, PRODUCERS, WORKERS
from report_tables import MISSING, SYSTEMS, Run, cell, number, table


def ratio(run: Run, metric: str, lane: str, base: str) -> str:
    value = Found(run["lanes"]).ratio(metric, lane, base)
    return MISSING if value is None else f"{value:.2f}"


def database_age(run: Run) -> str:
    """Empty for a run on a new database."""
    if "time_partitions" not in run["extra"]:
        return ""
    return f"""The database has the {AGED_DAYS} days of history of the [aged-database test](../../crates/testkit/src/aged/history.sql), and
    {run['extra']['time_partitions']:.0f} time partitions. The measured topics are new. The gateway's memory peaked at
    {number(run['resident_mb'])} MB."""


def sql_queue(run: Run, sizes: Sizes) -> list[str]:
    systems = {"gateway": f"`receive` and `ack`, {PARTITIONS} partitions", "one partition": "`receive` and `ack`, one partition",
               "pgmq": "[pgmq](../../bench/workers/requirements.txt), `read` and `delete`",
               "vacuumed pgmq": "pgmq, vacuumed before every round"}
    rows = [[title, str(per_call), cell(run, f"{system}, {per_call}", "records_per_s"),
             ratio(run, "records_per_s", f"{system}, {per_call}", f"pgmq, {per_call}")]
            for per_call in LIMITS for system, title in systems.items()]
    return [
        f"""{WORKERS} workers take 100-byte JSON records from a backlog and acknowledge them. Every call is a prepared statement in its own
        durable transaction and returns all columns to the client, a Go program based on pgx. All queues are in one database, which is
        vacuumed and analyzed after they are filled. A gateway is running, and the topics store rows.""",
        database_age(run),
        f"""The queues take turns for {sizes.queue_rounds} rounds, after one round of warm-up. A round has {sizes.queue_round_records:,}
        records at {PER_CALL} per call and {sizes.queue_round_calls:,} at one per call. The run fails unless every record is received
        exactly once.""",
        """Until its table is vacuumed, pgmq's `read` passes over the index entries of deleted messages. Autovacuum has its default
        settings, so pgmq can slow down during the run. A second pgmq queue is vacuumed outside the measured time.""",
        table(["Queue", "Records per call", "Records/s", "Ratio to pgmq"], rows),
    ]


def job_features(run: Run, sizes: Sizes) -> list[str]:
    rows = [[title.capitalize(), str(per_call), cell(run, f"{name}, {per_call}", "records_per_s"),
             ratio(run, "records_per_s", f"{name}, {per_call}", f"{PLAIN}, {per_call}")]
            for per_call in LIMITS for name, (title, _, calls) in {PLAIN: (PLAIN, None, tuple(LIMITS)), **FEATURES}.items()
            if per_call in calls]
    return [
        f"""{WORKERS} [SQL workers](#sql-workers) per topic work on backlogs in {PARTITIONS} partitions, which a Kafka producer has written.
        The topics take turns for {sizes.queue_rounds} rounds, after one round of warm-up. A round has {sizes.job_round_records:,} jobs at
        {PER_CALL} per call and {sizes.job_round_calls:,} at one per call.""",
        database_age(run),
        """**Priorities.** Jobs of the three default bands alternate in the backlog. Their shares equal the bands' weights, so all bands
        have jobs in every round.""",
        f"""**Scheduled jobs.** The topic has {sizes.scheduled_jobs:,} jobs with different due times, at least a day ahead. Half come from
        `enqueue` with `run_at`. The other half come from `send_text` with `delay` and precede the backlog, so the workers pass over them
        once, mostly during the warm-up.""",
        f"""**Order by key.** The jobs have {KEYS:,} keys. The run fails if a job is received before or together with its key's previous
        job. After an empty call, a worker sleeps for 250 ms, which is the delay of the notification that a key is free.""",
        f"""**Hot key.** One more key has 90% of the backlog. Its jobs run one at a time, so there are two measurements. At {PER_CALL} per
        call, only the jobs of the other keys count. Those in the hot key's partition can finish later than the rest: from round 1 until
        the last of them, the average was {number(run['extra']['other_keys_per_s'])} jobs per second. At one per call, all jobs count. The
        other keys finish in the first rounds, so the median is the rate of the hot key alone.""",
        table(["Queue", "Jobs per call", "Jobs/s", "Ratio to plain"], rows),
    ]


def job_path(run: Run, sizes: Sizes) -> list[str]:
    systems = {"gateway": "`enqueue`, `receive` and `ack`", "pgmq": "[pgmq](../../bench/workers/requirements.txt)",
               "River": "[River](../../bench/workers/go.mod)"}
    rows = [[title, *(cell(run, f"{system}, {mode}", "records_per_s") for mode in MODES if mode != PACED),
             *(cell(run, f"{system}, {PACED}", metric) for metric in ("start_p50_ms", "ack_p50_ms"))] for system, title in systems.items()]
    return [
        f"""{PRODUCERS} producers enqueue 100-byte jobs while {WORKERS} workers acknowledge them. For throughput, the producers run as fast
        as they can, and a round lasts until its last acknowledgment has committed. It has {sizes.queue_round_records:,} jobs at {PER_CALL}
        per call and {sizes.queue_round_calls:,} at one per call, for producers and workers alike. For latency, the producers enqueue
        {sizes.job_paced_per_s} single jobs per second for one second, and times count from the start of the enqueue call.""",
        f"""The systems take turns for {sizes.queue_rounds} rounds in one database. Each turn starts after one unmeasured job has arrived,
        so the latency is that of a busy queue. The tables of pgmq and River are vacuumed before every round. Idle workers poll every
        10 ms.""",
        database_age(run),
        f"""River also uses `LISTEN`, and has its minimum fetch cooldown of 1 ms. It runs up to {WORKERS} jobs at a time, or
        {WORKERS * PER_CALL} in the column for {PER_CALL} per call. It always fetches for all free workers in one query, and it records
        completions in batches on a timer, which raises its throughput and its time until the acknowledgment.""",
        table(["Queue", f"Jobs/s, {PER_CALL} per call", "Jobs/s, one per call", "Median until received (ms)",
               "Median until acknowledged (ms)"], rows),
    ]


def share_queue(run: Run, sizes: Sizes) -> list[str]:
    rows = [[title, cell(run, lane, "records_per_s"), cell(run, lane, "records_per_call"), ratio(run, "records_per_s", lane, "kafka")]
            for lane, title in SYSTEMS.items() if lane in run["lanes"]]
    return [
        f"""{WORKERS} franz-go share consumers accept a backlog in {PARTITIONS} partitions, which was produced in batches of {PER_CALL}
        records. They request {PER_CALL} records at a time. The gateway commits every acquisition and acknowledgment to disk. Kafka keeps
        acquisitions in memory and does not flush acknowledgments.""",
        f"""The groups are stable before the measurement, and Kafka has first delivered {sizes.queue_jvm_warm_up_records:,} records to
        another share group. The systems take turns for {sizes.queue_rounds} rounds of {sizes.queue_round_records:,} records. A round ends
        when its acknowledgments are confirmed. The run fails unless every record is received exactly once.""",
        table(["System", "Records/s", "Records per poll", "Ratio to Kafka"], rows),
    ]


def share_latency(run: Run, sizes: Sizes) -> list[str]:
    rows = [[title, *(cell(run, f"{lane}, {pool}", metric) for pool in ("share", "consumer") for metric in ("p50_ms", "p95_ms")),
             ratio(run, "p50_ms", f"{lane}, share", f"{lane}, consumer")]
            for lane, title in SYSTEMS.items() if f"{lane}, share" in run["lanes"]]
    return [
        f"""{WORKERS} franz-go consumers wait on {PARTITIONS} partitions. A producer sends one record, and the next one 10 ms after a
        consumer has received it. The latency is the time from the produce call until the consumer's poll returns. The ordinary consumers
        are assigned their partitions directly and commit no offsets. Each of the {sizes.queue_rounds} rounds has {sizes.queue_pings}
        records.""",
        table(["System", "Share, median (ms)", "Share, p95 (ms)", "Ordinary, median (ms)", "Ordinary, p95 (ms)", "Ratio of medians"], rows),
    ]


def stress_table(run: Run, title: str) -> str:
    rows = [[reader[0].upper() + reader[1:], *(cell(run, f"{side}, {reader}", "records_per_s") for side in (BASELINE, STRESSED)),
             ratio(run, "records_per_s", f"{STRESSED}, {reader}", f"{BASELINE}, {reader}")] for reader in READERS]
    return table(["Workers", "Baseline (records/s)", f"{title} (records/s)", "Ratio"], rows)


def queue_backlog(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""Two databases each have a gateway and a topic that stores rows. One topic starts with {backlog(sizes):,} records and the other
        with {BACKLOG_FACTOR * backlog(sizes):,}. On each, a group of [SQL workers](#sql-workers) and a group of
        [share consumers](#share-consumers) take turns as in those sections.""",
        stress_table(run, "Long backlog"),
    ]


def queue_snapshot(run: Run, sizes: Sizes) -> list[str]:
    return [
        f"""Two databases each have a gateway and a topic that stores rows. In one database, a REPEATABLE READ transaction holds its
        snapshot, so PostgreSQL cannot remove dead rows. For {sizes.held_seconds / 60:g} minutes, its topic gets
        {sizes.queue_flow_per_s:,} records per second in batches of ten. A group of SQL workers and a group of share consumers each accept
        all of them; the slowest group averaged {number(run['extra']['flow_per_s'])} records per second.""",
        f"""Both topics then get a backlog of {backlog(sizes):,} records, and both databases are vacuumed. With the snapshot still held, the
        same [SQL workers](#sql-workers) and [share consumers](#share-consumers) take turns as in those sections.""",
        stress_table(run, "Old snapshot"),
    ]
