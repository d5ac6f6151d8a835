"""Records the history of groups of share consumers and SQL workers under SIGKILL, and checks it."""

import itertools
import os
import random
import shutil
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

from checker import History
from confluent_client import consume
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from deployment import Deployment
from harness.wait import wait_for
from journal import Journal, read_events
from sql_producer import RETENTION_QUERY
from workload import (ACCEPT, BACKOFF, CANCEL, CONFIRMED, DEAD_LETTER_TOPIC, DELIVERY_LIMIT, DUPLICATE, EXPIRING_TOPIC, EXTEND, GROUPS,
                      ISOLATION_LEVELS, LOCK, ORDERED_GROUP, ORDERED_TOPIC, PARTITIONS, REJECT, RELEASE, RESCHEDULE, RETENTION, ROLLED_BACK,
                      SCHEDULE_CALL, SCHEDULES, STALE, SUBSCRIPTIONS, TICK, TOPICS, record_id)

SEED = int(os.environ.get("CHAOS_SEED") or random.randrange(1_000_000))
ROUNDS = int(os.environ.get("CHAOS_ROUNDS") or (6 if os.environ.get("CI") else 24))
TIMEOUT = 180
SQL_PRODUCERS = ("sql_producer", "job_producer", "job_producer")
KAFKA_PRODUCERS = ("kafka_producer", "transactional_producer")
WORKERS = ("sql_worker",) * 5 + ("share_consumer", "ordered_share_consumer", "protocol_consumer") * 2
GROUP_CONFIG = {
    "share.auto.offset.reset": "earliest",
    "share.isolation.level": "read_committed",
    "share.record.lock.duration.ms": round(LOCK * 1000),
    "share.delivery.count.limit": DELIVERY_LIMIT,
    "pgqueue.retry.backoff.ms": round(BACKOFF * 1000),
    "errors.deadletterqueue.topic.name": DEAD_LETTER_TOPIC,
    "errors.deadletterqueue.copy.record.enable": "true",
}
TOPIC_CONFIGS = {
    "rows": {"pgqueue.scheduling.headers": "true"},
    "batches": {"pgqueue.storage.format": "batches"},
    ORDERED_TOPIC: {"pgqueue.scheduling.headers": "true"},
    EXPIRING_TOPIC: {"retention.ms": str(round(RETENTION * 1000))},
    DEAD_LETTER_TOPIC: {"errors.deadletterqueue.group.enable": "true"},
}
#: The workload continues until the history contains each of these.
REQUIRED = {
    *itertools.product((*ISOLATION_LEVELS, "confluent-kafka", "protocol"), (ACCEPT, RELEASE, REJECT), [CONFIRMED]),
    *itertools.product(ISOLATION_LEVELS, [ACCEPT], [ROLLED_BACK]),
    *itertools.product(("SQL", "protocol"), [EXTEND], [CONFIRMED]),
    *itertools.product(("SQL", "protocol"), [ACCEPT], [STALE]),
    *itertools.product(("SQL", "confluent-kafka", "protocol"), TOPICS),
    *itertools.product((CANCEL, RESCHEDULE), (CONFIRMED, STALE, ROLLED_BACK)),
    ("state", DUPLICATE),
    ("first delivery", "below the log start"),
    *itertools.product(["ordered redelivery"], ("after a release", "after an expiry")),
}


def coverage(history):
    found = Counter()
    for attempt in history.attempts.values():
        kind = "SQL" if attempt.client in ISOLATION_LEVELS else attempt.client
        found.update({(client, attempt.action, attempt.outcome) for client in (kind, attempt.client)})
        found[kind, history.deliveries[attempt.deliveries[0]].position[0]] += 1
    found.update((change.action, change.outcome) for change in history.changes.values())
    found.update(("state", record.state) for record in history.records.values())
    for record in history.records.values():
        for delivery in record.committed_deliveries():
            topic, partition, offset = delivery.position
            if topic == EXPIRING_TOPIC and delivery.count == 1 and any(
                    sample["done"] < delivery.asked and offset < sample["log_starts"][partition] for sample in history.retention_samples):
                found["first delivery", "below the log start"] += 1
            if topic == ORDERED_TOPIC and record.key and any(other.count > delivery.count for other in record.deliveries):
                found.update(("ordered redelivery", "after a release") for _ in delivery.confirmed(RELEASE))
                found.update([("ordered redelivery", "after an expiry")] if delivery.lock and not delivery.attempts else [])
    return found


class Queues(Deployment):
    def test_workers_gateways_and_postgres_are_killed(self):
        self.random, self.numbers, self.clients = random.Random(SEED), itertools.count(), {}
        self.work = Path(os.environ["LOGS"]) / str(SEED)
        shutil.rmtree(self.work, ignore_errors=True)
        self.work.mkdir(parents=True)
        print(f"CHAOS_SEED={SEED} CHAOS_ROUNDS={ROUNDS}, history in {self.work}", flush=True)
        self.journal = Journal(self.work, "test", SEED)
        self.addCleanup(self.journal.file.close)
        self.set_up_queues()
        for kind in SQL_PRODUCERS + KAFKA_PRODUCERS + WORKERS:
            self.start_client(kind)
        self.wait("every kind of worker to read every topic", lambda: {item for item in self.uncovered() if item[1] in TOPICS})
        self.inject_faults()
        self.wait("every kind of event", self.uncovered)
        self.drain()
        self.check()

    def set_up_queues(self):
        options = {"min-record-lock-duration-ms": 1000, "heartbeat-interval-ms": 500, "min-heartbeat-interval-ms": 500,
                   "session-timeout-ms": 6000, "min-session-timeout-ms": 6000}
        self.deploy(*(f"--group-share-{name}={value}" for name, value in options.items()),
                    "--log-retention-check-interval-ms=500", gateways=2)
        self.bootstrap = self.client["bootstrap.servers"]
        self.addCleanup(lambda: shutil.copy(self.postgres.log, self.work / "postgres.log"))
        for node in self.nodes:
            self.addCleanup(self.save_log, node)
        self.postgres.sql("CREATE TABLE results (record text, attempt text)")
        admin = AdminClient(self.client)
        for future in admin.create_topics([NewTopic(name, PARTITIONS, config=config) for name, config in TOPIC_CONFIGS.items()]).values():
            future.result(TIMEOUT)
        entries = [ConfigEntry(name, str(value), incremental_operation=AlterConfigOpType.SET) for name, value in GROUP_CONFIG.items()]
        for name in SUBSCRIPTIONS:
            group = ConfigResource("group", name, incremental_configs=entries)
            admin.incremental_alter_configs([group])[group].result(TIMEOUT)
        self.postgres.sql("SELECT {}_configure_group(%s, %s)", ORDERED_GROUP, '{"pgqueue.order": "key"}')
        # protocol_consumer.py does not join the group, so it cannot be the first to use a topic.
        for topic, group in GROUPS.items():
            self.postgres.sql("SELECT {}_receive(%s, %s)", group, topic)
        asked = time.time()
        for name, schedule in SCHEDULES.items():
            self.postgres.sql(SCHEDULE_CALL, name, *schedule.arguments(TICK))
        self.scheduled = {"asked": asked, "done": time.time()}

    def save_log(self, node):
        log = node.log.read_text(errors="replace")
        with open(self.work / node.log.name, "a") as saved:
            saved.write(log)
        self.assertFalse("panicked at" in log, f"a gateway panicked; see {saved.name}")

    def start_client(self, kind):
        name = f"{kind}-{next(self.numbers)}"
        command = [sys.executable, Path(__file__).with_name("client.py"), kind, name, str(SEED), self.work, self.bootstrap, self.url]
        with open(self.work / f"{name}.log", "wb") as log:
            self.clients[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.addCleanup(self.kill_client, name)

    def kill_client(self, name):
        if process := self.clients.pop(name, None):
            process.kill()
            process.wait()

    def check_clients(self):
        for name, process in self.clients.items():
            if process.poll():
                self.fail(f"{name} failed:\n{(self.work / f'{name}.log').read_text()[-3000:]}")

    def wait(self, description, remaining):
        wait_for(lambda: f"{description}: {remaining()}", lambda: not remaining(), TIMEOUT, 0.5, self.check_clients)

    def uncovered(self):
        # The files are read at different times, so a delivery's record may be missing. Coverage does not need it.
        return REQUIRED - coverage(History(read_events(self.work))).keys()

    def inject_faults(self):
        faults = [self.kill_gateway, self.kill_postgres, self.kill_all_gateways,
                  *(lambda kind=kind: self.kill_worker(kind) for kind in sorted({*WORKERS, "job_producer"}))]
        order = [fault for _ in range(0, ROUNDS, len(faults)) for fault in self.random.sample(faults, len(faults))]
        for fault in order[:ROUNDS]:
            time.sleep(self.random.uniform(0.5, 3))
            self.check_clients()
            fault()

    def note(self, fault):
        self.journal.write("fault", name=fault, at=time.time())

    def kill_worker(self, kind):
        name = self.random.choice([name for name in self.clients if name.startswith(kind)])
        self.note(name)
        self.kill_client(name)
        self.start_client(kind)

    def kill_gateway(self):
        self.kill_gateways([self.random.choice(self.nodes)])

    def kill_all_gateways(self):
        self.kill_gateways(self.nodes)

    def kill_gateways(self, nodes):
        self.note(", ".join(node.log.stem for node in nodes))
        for node in nodes:
            node.kill()
        # Shorter or longer than the coordinator lease.
        time.sleep(self.random.uniform(0, 4))
        for node in nodes:
            self.save_log(node)
            node.start()

    def kill_postgres(self):
        self.note("PostgreSQL")
        self.postgres.kill()
        time.sleep(self.random.uniform(0, 2))
        self.postgres.start()

    def drain(self):
        (self.work / "drain").touch()
        self.wait("the Kafka producers to end", lambda: [name for name, process in self.clients.items()
                                                         if name.startswith(KAFKA_PRODUCERS) and process.poll() is None])
        for name in [name for name in self.clients if name.startswith(SQL_PRODUCERS)]:
            self.kill_client(name)
        self.wait("the SQL producers' last transactions", lambda: self.postgres.sql(
            "SELECT query FROM pg_stat_activity WHERE application_name = 'sql_producer'"))
        self.end_schedules()
        self.wait("empty queues", self.unfinished)
        self.check_clients()
        for name in list(self.clients):
            self.kill_client(name)

    def end_schedules(self):
        until = time.time()
        self.wait("the last ticks", lambda: self.postgres.sql(
            "SELECT name, last_error FROM {}_schedules WHERE last_run_at >= to_timestamp(%s) IS NOT TRUE", until))
        for name in SCHEDULES:
            self.assertEqual(self.postgres.sql("SELECT {}_unschedule(%s)", name), [(True,)])
            self.journal.write("schedule", name=name, until=until, **self.scheduled)

    def unfinished(self):
        """One snapshot, because records move between these tables. The published offset must reach the end too."""
        return self.postgres.sql("""
            SELECT 'outbox' FROM {}_kafka_outbox
            UNION SELECT 'jobs' FROM {}_kafka_job
            UNION SELECT q::text FROM {}_queues q WHERE ready + in_flight + delayed > 0
            UNION SELECT o::text FROM {}_consumer_offset o, {}_kafka_log_end(o.topic_id, o.partition_id) e
                   WHERE o.offset_value <> e.next_seq - 1""")

    def record_ticks(self):
        for topic, partition in itertools.product(TOPICS, range(PARTITIONS)):
            for offset, name, at in self.postgres.sql("""
                    SELECT "offset", convert_from(decode(headers->1->>'v', 'base64'), 'UTF8'),
                           date_part('epoch', convert_from(decode(headers->2->>'v', 'base64'), 'UTF8')::timestamptz)
                      FROM {}_records(%s, %s, 0, 1000000) WHERE headers->1->>'key' = 'pgqueue.schedule.name'""", topic, partition):
                self.journal.write("tick", record=record_id(TICK, (topic, partition, offset)), name=name, at=at)

    def check(self):
        self.record_ticks()
        [(expired, log_starts)] = self.postgres.sql(RETENTION_QUERY, EXPIRING_TOPIC)
        self.journal.write("retention", expired=expired, log_starts=log_starts, done=time.time())
        for record, attempt in self.postgres.sql("SELECT record, attempt FROM results"):
            self.journal.write("result", record=record, attempt=attempt)
        dead_letters = list(consume(self.bootstrap, DEAD_LETTER_TOPIC))
        for letter in dead_letters:
            headers = {name.removeprefix("__dlq.errors."): value.decode() for name, value in letter.headers}
            self.assertEqual(headers["group"], GROUPS[headers["topic"]])
            position = [headers["topic"], int(headers["partition"]), int(headers["offset"])]
            self.journal.write("dead letter", record=record_id(letter.value.decode(), position), count=int(headers["delivery.count"]),
                               position=position)
        history = History(read_events(self.work))
        violations = history.violations()
        self.assertFalse(violations[:20], f"{len(violations)} violations; CHAOS_SEED={SEED}, history in {self.work}")
        self.assertEqual(self.postgres.sql("SELECT sum(dead) FROM {}_queues"), [(len(dead_letters),)])
        outcomes = Counter(attempt.outcome for attempt in history.attempts.values())
        print(f"{len(history.records)} records, {len(history.deliveries)} deliveries, {len(dead_letters)} dead letters, "
              f"{len(history.jobs)} jobs, {len(history.changes)} changes, {len(history.ticks)} ticks, {expired} expired; "
              f"attempts: {dict(outcomes)}", flush=True)
