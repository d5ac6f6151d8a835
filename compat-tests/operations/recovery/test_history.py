"""Seeded sequences of operator actions under Kafka, SQL, pgQueue, schema registry and job traffic.

Only writes between a backup and its restore may be lost. Every stored record must reach the consumer and the worker that ran
throughout, and only a restore may repeat one. Every job is done once, and no schema ID names two schemas. After each action,
and during the long ones, every client must make progress. Only a restore, a failover or pg_upgrade may fail a transaction.
"""

import contextlib
import itertools
import os
import random
import signal
import threading
import time
from collections import Counter

import psycopg2
from deployment import Deployment
from harness.wait import Failed, wait_for
from traffic import Traffic, Write

#: Backups that can be restored twice.
REPEATABLE = ["base_backup", "cold_snapshot", "disk_snapshot", "dump", "dump_without_sequences"]
BACKUPS = [*REPEATABLE, "point_in_time", "promotion", "logical_switchover"]
#: They can also happen between a backup and its restore.
RESTARTS = ["restart_postgres", "crash_postgres", "kill_gateway", "restart_gateway"]
#: Clients make progress, and a gateway becomes ready, while they run.
LONG = ["long_vacuum", "long_analyze", "long_dump"]
LOSSLESS = [
    *RESTARTS,
    *LONG,
    "upgrade_postgres",
    "crash_with_asynchronous_commit",
    "freeze_gateway",
    "restart_sequences",
    "lock_topic_row",
    "vacuum_full",
]
#: They replace the cluster, which a multi-host URL does not follow.
NEW_CLUSTER = ["logical_switchover", "upgrade_postgres"]
#: What the gateways do during an action.
GATEWAYS = ["keep_running", "one_starts", "all_stopped", "all_killed"]


class History(Deployment):
    def test_no_silent_loss_skip_or_duplicate(self):
        seed = int(os.environ.get("HISTORY_SEED", "1"))
        print(f"HISTORY_SEED={seed}", flush=True)
        self.random, self.has_two_hosts = random.Random(seed), seed % 2 == 0
        options = ["--schema-profile", self.random.choice(["lean", "datahub"]), "--topic", "jobs:2"]
        options += ["--log-retention-check-interval-ms", "2000"]
        self.deploy(*options, gateways=2, partitions=2, failover=self.has_two_hosts)
        # Retention runs throughout, with a limit that the topic never reaches.
        self.postgres.sql("UPDATE {}_topic SET kafka_config = kafka_config || %s", '{"retention.bytes": "100000000"}')
        self.consumer, self.traffic, self.windows = self.reader(), Traffic(self), []
        self.addCleanup(self.traffic.close)
        self.progress()
        actions = itertools.islice(self.actions(), int(os.environ.get("HISTORY_ROUNDS", "8")))
        for number, action in enumerate(actions, 1):
            print(f"round {number}", flush=True)
            time.sleep(self.random.random() / 2)
            if action in BACKUPS:
                self.restore(action)
            else:
                self.lossless(action)
        self.traffic.stop_writers()
        wait_for("an empty outbox", lambda: not self.postgres.sql("SELECT 1 FROM {}_kafka_outbox"))
        for partition in range(2):
            self.produce([f"end {partition}"], partition=partition)
        self.check_stored()
        self.check_delivered()
        self.check_schemas()
        self.check_jobs()

    def actions(self):
        """Any action can follow any other, and each occurs once before one is repeated."""
        names = [name for name in BACKUPS + LOSSLESS if not (self.has_two_hosts and name in NEW_CLUSTER)]
        while True:
            yield from self.random.sample(names, len(names))

    def progress(self):
        self.consumer.until(*self.traffic.progress())

    def log(self, *words):
        print(time.strftime("%T"), *words, flush=True)

    def lossless(self, action):
        failures = len(self.traffic.failed_transactions)
        if action in LONG:
            self.log(action, "one_starts")
            node = self.random.choice(self.nodes)
            node.stop()
            with getattr(self, action)():
                node.start()
                self.progress()
        elif action.endswith("_gateway") or action == "crash_with_asynchronous_commit":
            self.log(action)
            getattr(self, action)()
        else:
            self.with_gateways(action, getattr(self, action))
        self.progress()
        if action != "upgrade_postgres":
            self.assertEqual(self.traffic.failed_transactions[failures:], [], f"{action} failed a transaction")

    def restore(self, name):
        self.log(name, "begins")
        started = time.monotonic()
        restore = self.back_up(name)
        repeats = name in REPEATABLE and self.random.random() < 0.4
        if repeats:
            restore = self.postgres.repeatable(restore)
        self.progress()

        def restore_and_write():
            restore()
            self.windows.append((started, time.monotonic()))
            self.analyze_leases()
            if self.has_two_hosts and name.startswith("dump") and not any(node.is_running() for node in self.nodes):
                # The other host is down, so a starting gateway cannot know that this copy is the latest (docs/backup.md).
                self.postgres.sql("SELECT {}_designate_primary()")
            time.sleep(0.5)

        for _ in range(1 + repeats):
            if self.random.random() < 0.3:
                self.lossless(self.random.choice(RESTARTS))
            self.with_gateways(name, restore_and_write)
            self.progress()
            self.check_schemas_are_put_back(started)

    def back_up(self, name):
        if name == "logical_switchover":
            return self.postgres.logical_switchover(lambda url: self.command("migrate", url).check_returncode())
        if name == "promotion" and not self.has_two_hosts:
            return self.postgres.promotion_at_same_address()
        return getattr(self.postgres, name)()

    def with_gateways(self, name, action):
        mode, node, delay = self.random.choice(GATEWAYS), self.random.choice(self.nodes), self.random.random()
        self.log(name, mode)
        absent = {"keep_running": [], "one_starts": [node]}.get(mode, self.nodes)
        for one in absent:
            one.kill() if mode == "all_killed" else one.stop()
        if mode == "one_starts":
            launch = threading.Timer(delay, node.launch)
            launch.start()
            action()
            launch.join()
        else:
            action()
            for one in absent:
                one.launch()
        for one in absent:
            try:
                one.wait_until_ready()
            except Failed as failure:
                # A missing database is a configuration error, and a dump is restored by replacing the database.
                if 'database "app" does not exist' not in str(failure):
                    raise
                one.start()

    @contextlib.contextmanager
    def long_vacuum(self):
        with contextlib.closing(self.postgres.connect()) as connection:
            connection.autocommit = True
            cursor, backend = connection.cursor(), connection.get_backend_pid()
            cursor.execute("SET vacuum_cost_delay = 100; SET vacuum_cost_limit = 1")

            def vacuum():
                with contextlib.suppress(psycopg2.errors.AdminShutdown, psycopg2.OperationalError):
                    while True:
                        cursor.execute("VACUUM (DISABLE_PAGE_SKIPPING) queue.metadata_queue_message")

            thread = threading.Thread(target=vacuum)
            thread.start()
            try:
                wait_for("VACUUM", lambda: self.postgres.sql("SELECT 1 FROM pg_stat_progress_vacuum WHERE pid = %s", backend))
                yield
            finally:
                self.postgres.sql("SELECT pg_terminate_backend(%s)", backend)
                thread.join()

    @contextlib.contextmanager
    def long_analyze(self):
        """In a transaction, ANALYZE keeps its locks on all tables."""
        with contextlib.closing(self.postgres.connect()) as connection:
            connection.cursor().execute("ANALYZE")
            yield
            connection.commit()

    @contextlib.contextmanager
    def long_dump(self):
        """pg_dump keeps its locks and its snapshot while its output is not read."""
        with self.postgres.spawn("pg_dump", "app") as dump:
            dump.stdout.readline()
            yield
            self.assertIsNone(dump.poll())
            _, errors = dump.communicate()
            self.assertEqual(dump.returncode, 0, errors)

    def upgrade_postgres(self):
        self.postgres.upgrade()
        self.analyze_leases()

    def analyze_leases(self):
        """Without statistics, pgQueue's worker reads all leases for each message (docs/backup.md)."""
        self.postgres.sql("ANALYZE {}_message_group_lease")

    def crash_postgres(self):
        self.postgres.crash()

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
        process = self.random.choice(self.nodes).process
        process.send_signal(signal.SIGSTOP)
        time.sleep(self.random.uniform(1, 6))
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
        for write in itertools.chain(*(self.traffic.writes[writer] for writer in Traffic.WRITERS)):
            found = sum(value in stored for value in write.values)
            self.assertIn(found, (0, len(write.values)), f"partly stored: {write}")
            self.assertFalse(found and write.aborted, f"aborted but stored: {write}")
            if write.acknowledged and not found:
                self.assertTrue(self.is_at_risk(write), f"acknowledged but lost: {write}")
                lost += 1
        self.assertTrue(lost or not self.windows, "the restores must lose writes for this test to mean anything")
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

    def schema_text(self, registration):
        return self.nodes[0].request("GET", f"/schemas/ids/{registration.id}").get("schema")

    def check_schemas_are_put_back(self, since):
        for registration in list(self.traffic.registrations):
            if registration.write.started > since and registration.process.poll() is None:
                wait_for(f"{registration}", lambda lost=registration: self.schema_text(lost) == lost.text)

    def check_schemas(self):
        ids = Counter(registration.id for registration in self.traffic.registrations)
        self.assertEqual([schema_id for schema_id, count in ids.items() if count > 1], [], "assigned twice")
        stored, lost = dict(self.postgres.sql("SELECT id, schema FROM {}_schemas")), 0
        for registration in self.traffic.registrations:
            if registration.id in stored or not self.is_at_risk(registration.write):
                self.assertEqual(stored.get(registration.id), registration.text, registration)
            else:
                lost += 1
        print(f"{len(ids)} schemas registered, {lost} lost together with their gateways")

    def check_jobs(self):
        wait_for("every job", lambda: not self.postgres.sql("SELECT job FROM sent EXCEPT SELECT job FROM done"))
        self.assertEqual(self.postgres.sql("SELECT job FROM done EXCEPT ALL SELECT job FROM sent"), [], "done twice")
        sent = {job for (job,) in self.postgres.sql("SELECT job FROM sent")}
        for write in self.traffic.writes["jobs"]:
            self.assertTrue(write.values[0] in sent or not write.acknowledged or self.is_at_risk(write), write)
        print(f"{len(sent)} jobs done, {len(self.traffic.failed_transactions)} transactions failed")
