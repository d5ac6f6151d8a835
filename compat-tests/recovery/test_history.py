"""A seeded sequence of operator actions under Kafka, SQL and pgQueue traffic.

Only writes between a backup and its restore may be lost. Every stored record must reach the consumer and the worker that ran
throughout, and only a restore may repeat one.
"""

import contextlib
import itertools
import os
import random
import signal
import time
from collections import Counter

import psycopg2
from deployment import Deployment
from server import wait_for
from traffic import Traffic, Write

BACKUPS = ["base_backup", "cold_snapshot", "disk_snapshot", "point_in_time", "promotion", "dump", "logical_switchover"]
LOSSLESS = [
    "restart_postgres",
    "crash_with_asynchronous_commit",
    "kill_gateway",
    "restart_gateway",
    "freeze_gateway",
    "restart_sequences",
    "lock_topic_row",
    "vacuum_full",
]


class History(Deployment):
    def test_no_silent_loss_skip_or_duplicate(self):
        seed = int(os.environ.get("HISTORY_SEED", "1"))
        print(f"HISTORY_SEED={seed}", flush=True)
        self.random = random.Random(seed)
        options = ["--schema-profile", self.random.choice(["lean", "datahub"])]
        self.deploy(*options, "--log-retention-check-interval-ms", "2000", gateways=2, partitions=2, failover=True)
        # Retention runs throughout, with a limit that the topic never reaches.
        self.postgres.sql("UPDATE {}_topic SET kafka_config = kafka_config || %s", '{"retention.bytes": "100000000"}')
        self.consumer, self.traffic, self.windows = self.reader(), Traffic(self), []
        self.addCleanup(self.traffic.close)
        self.progress()
        for action in itertools.islice(self.actions(), int(os.environ.get("HISTORY_ROUNDS", "8"))):
            print(time.strftime("%T"), action, flush=True)
            time.sleep(self.random.random() / 2)
            if action in BACKUPS:
                self.restore(getattr(self.postgres, action))
            else:
                getattr(self, action)()
            self.progress()
        self.traffic.stop_writers()
        wait_for("an empty outbox", lambda: not self.postgres.sql("SELECT 1 FROM {}_kafka_outbox"))
        for partition in range(2):
            self.produce([f"end {partition}"], partition=partition)
        self.check_stored()
        self.check_delivered()

    def actions(self):
        def shuffled(names):
            while True:
                yield from self.random.sample(names, len(names))

        return itertools.chain.from_iterable(zip(shuffled(BACKUPS), shuffled(LOSSLESS), strict=True))

    def progress(self):
        self.consumer.until(*self.traffic.progress())

    def restore(self, backup):
        started = time.monotonic()
        restore = backup()
        self.progress()

        def restore_and_write():
            restore()
            self.windows.append((started, time.monotonic()))
            time.sleep(0.5)

        if self.random.random() < 0.5:
            self.without_gateways(restore_and_write)
        else:
            restore_and_write()

    def restart_postgres(self):
        self.postgres.restart()

    def crash_with_asynchronous_commit(self):
        for value, action in [("off", self.postgres.crash), ("on", lambda: None)]:
            self.postgres.sql(f"ALTER SYSTEM SET synchronous_commit = {value}")
            self.postgres.sql("SELECT pg_reload_conf()")
            self.progress()
            action()

    def kill_gateway(self):
        node = self.random.choice(self.nodes)
        node.kill()
        node.start()

    def restart_gateway(self):
        node = self.random.choice(self.nodes)
        node.stop()
        node.start()

    def freeze_gateway(self):
        process = self.random.choice(self.nodes).gateway.process
        process.send_signal(signal.SIGSTOP)
        time.sleep(self.random.uniform(1, 12))
        process.send_signal(signal.SIGCONT)

    def restart_sequences(self):
        self.postgres.restart_sequences()

    def lock_topic_row(self):
        with contextlib.closing(self.postgres.connect()) as connection:
            connection.cursor().execute("SELECT FROM queue.metadata_queue_topic FOR UPDATE; SELECT pg_sleep(2)")

    def vacuum_full(self):
        for (table,) in self.postgres.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'queue'"):
            with contextlib.suppress(psycopg2.errors.DeadlockDetected):
                self.postgres.sql(f"VACUUM FULL queue.{table}")

    def is_at_risk(self, write):
        """Whether it overlaps the time between a backup and its restore."""
        ended = write.acknowledged or time.monotonic()
        return any(write.started < end and start < ended for start, end in self.windows)

    def check_stored(self):
        rows = self.rows()
        stored = Counter(value for _, _, value in rows)
        self.assertEqual([value for value, count in stored.items() if count > 1], [], "stored twice")
        self.assertEqual(self.postgres.sql("SELECT id FROM {}_message GROUP BY id HAVING count(*) > 1"), [])
        lost = 0
        for write in itertools.chain(*self.traffic.writes.values()):
            found = sum(value in stored for value in write.values)
            self.assertIn(found, (0, len(write.values)), f"partly stored: {write}")
            self.assertFalse(found and write.aborted, f"aborted but stored: {write}")
            if write.acknowledged and not found:
                self.assertTrue(self.is_at_risk(write), f"acknowledged but lost: {write}")
                lost += 1
        self.assertGreater(lost, 0, "the restores must lose writes for this test to mean anything")
        latest = {}
        for partition, _, value in rows:
            writer, number = value.split()
            self.assertGreater(int(number), latest.get((partition, writer), -1), f"out of order: {value}")
            latest[partition, writer] = int(number)
        print(f"{len(rows)} records stored, {lost} writes rolled back by {len(self.windows)} restores")

    def check_delivered(self):
        rows, afterwards = self.rows(), self.reader()
        for consumer in (afterwards, self.consumer):
            consumer.until("end 0", "end 1")
        self.assertEqual(sorted(afterwards.records), rows)
        self.assertEqual(set(rows) - set(self.consumer.records), set(), "skipped by the consumer")
        # A record that was delivered and then lost can be appended again, by a retry or from the restored outbox.
        deliveries = zip(self.consumer.values(), self.consumer.times, strict=True)
        delivered = Counter(value for value, at in deliveries if not self.is_at_risk(Write([value], at, at)))
        self.assertEqual([value for value, count in delivered.items() if count > 1], [], "delivered twice")
        wait_for("the worker to receive every record", lambda: {row[2] for row in rows} <= self.traffic.received)
        worked = Counter(value for ack in self.traffic.worked if not self.is_at_risk(ack) for value in ack.values)
        self.assertEqual([value for value, count in worked.items() if count > 1], [], "acknowledged twice")
