"""Fills a message table with daily time partitions and old records."""

from floor import MESSAGE, SCHEMA
from machine import ROOT
from postgres import Postgres
from record_batch import record_batch

#: The scripts of the aged-database test.
AGED = ROOT / "crates/testkit/src/aged"
AGED_DAYS = 90


def age(postgres: Postgres, database: str) -> None:
    """Gives a new schema the history of `Age::STANDARD`. Call it before a gateway starts. Retention keeps this history."""
    values = {":prefix": "aged", ":days": str(AGED_DAYS), ":volume": "1", ":batch": record_batch(*[b"v" * 60] * 10).hex()}
    for name in ("past_days.sql", "history.sql"):
        script = (AGED / name).read_text(encoding="utf-8")
        for placeholder, value in values.items():
            script = script.replace(placeholder, value)
        postgres.psql(database, script)


def add_days(days: int) -> str:
    """SQL that creates a time partition for each of the `days` days before today."""
    return f"""DO $$ BEGIN FOR n IN 1 .. {days} LOOP EXECUTE format(
        'CREATE TABLE {MESSAGE}_x%s PARTITION OF {MESSAGE} FOR VALUES FROM (%L) TO (%L)', n,
        date_trunc('day', now()) - make_interval(days => n), date_trunc('day', now()) - make_interval(days => n - 1));
        END LOOP; END $$"""


def add_history(postgres: Postgres, database: str, time_partitions: int, topic: str, partitions: int, records: int) -> None:
    """Extends the table to `time_partitions` in total, and spreads records of an empty `rows` topic evenly over the added ones.

    Run the gateway with `--maintenance off`, because retention would drop them.
    """
    days = time_partitions - int(postgres.number(database, f"SELECT count(*) FROM pg_partition_tree('{MESSAGE}') WHERE isleaf"))
    postgres.psql(database, add_days(days), f"""
        INSERT INTO {MESSAGE} (topic_id, partition_id, enqueue_seq, routing_key, payload, payload_compression,
            kafka_timestamp, enqueued_at)
        SELECT (SELECT id FROM {SCHEMA}.metadata_queue_topic WHERE topic_name = '{topic}'), i % {partitions}, 1 + i / {partitions},
            '', decode(repeat('78', 100), 'hex'), 0, 1,
            date_trunc('day', now()) - make_interval(secs => {days} * 86400 * (1 - i / {records}.0))
        FROM generate_series(0, {records - 1}) i""", f"VACUUM ANALYZE {MESSAGE}")
