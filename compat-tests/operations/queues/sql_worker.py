"""A SQL worker. It inserts a row into `results` in the transaction of each `ack`."""

import time
from typing import NamedTuple

from database import reconnecting
from psycopg2 import errors
from workload import ACCEPT, BACKOFF, CONFIRMED, EXTEND, GROUPS, ISOLATION_LEVELS, LOCK, REJECT, RELEASE, ROLLED_BACK, STALE, record_id

CALLS = {
    ACCEPT: "ack(%(receipts)s)",
    RELEASE: "nack(%(receipts)s, make_interval(secs => %(seconds)s))",
    REJECT: "reject(%(receipts)s, 'rejected by the test')",
    EXTEND: "extend(%(receipts)s, make_interval(secs => %(seconds)s))",
}


class Job(NamedTuple):
    delivery: str
    record: str
    receipt: str


def run(journal, _bootstrap, database_url):
    reconnecting(database_url, lambda cursor: Round(journal, cursor).work())


class Round:
    """One call of `receive`, and the settlement of its records."""

    def __init__(self, journal, cursor):
        self.journal, self.random, self.cursor = journal, journal.random, cursor
        self.isolation = self.random.choice(ISOLATION_LEVELS)

    def work(self):
        try:
            if self.journal.chance(0.15):
                self.work_in_one_transaction()
            else:
                self.work_in_steps()
        except errors.SerializationFailure:
            self.expect_old_snapshot()
            self.cursor.execute("ROLLBACK")

    def expect_old_snapshot(self):
        assert self.isolation != "READ COMMITTED", "a serialization failure in READ COMMITTED"

    def receive(self, is_committed):
        topic, asked = self.random.choice(list(GROUPS)), time.time()
        self.cursor.execute(f"BEGIN ISOLATION LEVEL {self.isolation}")
        self.cursor.execute("""SELECT receipt, partition, "offset", convert_from(value, 'UTF8'), priority, delivery_count
                                 FROM queue.metadata_queue_receive(%s, %s, %s, make_interval(secs => %s))""",
                            (GROUPS[topic], topic, self.random.choice((1, 3, 10, 50)), LOCK))
        rows, received = self.cursor.fetchall(), time.time()
        if is_committed or not rows:
            self.cursor.execute("COMMIT")
        if not rows:
            time.sleep(0.02)
        return [Job(self.journal.write("delivery", record=record, position=[topic, partition, offset], priority=priority, count=count,
                                       asked=asked, received=received, lock=LOCK, is_committed=is_committed), record, receipt)
                for receipt, partition, offset, value, priority, count in rows for record in [record_id(value, (topic, partition, offset))]]

    def work_in_one_transaction(self):
        if jobs := self.receive(is_committed=False):
            self.finish(self.journal.attempt([job.delivery for job in jobs], ACCEPT, self.isolation), jobs, ACCEPT, None)

    def work_in_steps(self):
        jobs = self.receive(is_committed=True)
        if jobs and self.journal.chance(0.1):
            # The extension outlasts the first lock even if its outcome is unknown.
            self.settle(self.random.sample(jobs, self.random.randint(1, len(jobs))), EXTEND, 2 * LOCK)
            self.sometimes_outlast_the_lock(0.4)
        self.random.shuffle(jobs)
        whole = self.random.random() < 0.3
        groups = {}
        for job in jobs:
            action = self.journal.choose_action(jobs[0].record if whole else job.record)
            groups.setdefault(0 if whole else (action, self.random.randrange(2)), (action, []))[1].append(job)
        for action, group in groups.values():
            if self.journal.chance(0.03):
                continue
            self.sometimes_outlast_the_lock(0.01)
            seconds = self.random.choice((None, 0, 0.5)) if action == RELEASE else None
            if self.settle(group, action, seconds) == ROLLED_BACK and self.random.random() < 0.7:
                self.settle(group, action, seconds)
            elif self.journal.chance(0.05):
                # A used receipt must be stale.
                self.settle(group[:1], ACCEPT, None)

    def sometimes_outlast_the_lock(self, probability):
        if self.journal.chance(probability):
            time.sleep(LOCK * self.random.uniform(0.9, 1.4))

    def settle(self, jobs, action, seconds):
        self.isolation = self.random.choice(ISOLATION_LEVELS)
        delay = BACKOFF if action == RELEASE and seconds is None else seconds or 0
        attempt = self.journal.attempt([job.delivery for job in jobs], action, self.isolation, delay)
        self.cursor.execute(f"BEGIN ISOLATION LEVEL {self.isolation}; SELECT 'takes the snapshot'")
        self.sometimes_outlast_the_lock(0.02)
        return self.finish(attempt, jobs, action, seconds)

    def finish(self, attempt, jobs, action, seconds):
        receipts = jobs[0].receipt if len(jobs) == 1 and self.random.random() < 0.7 else [job.receipt for job in jobs]
        try:
            if action == ACCEPT:
                self.cursor.execute("INSERT INTO results SELECT unnest(%s), %s", ([job.record for job in jobs], attempt))
            self.cursor.execute(f"SELECT queue.metadata_queue_{CALLS[action]}", {"receipts": receipts, "seconds": seconds})
            assert self.cursor.fetchall() == [(len(jobs),)], f"{attempt} returned the wrong number of records"
            self.sometimes_outlast_the_lock(0.03)
            outcome = ROLLED_BACK if self.journal.chance(0.1) else CONFIRMED
            if outcome == CONFIRMED:
                self.cursor.execute("COMMIT")
        except errors.ObjectNotInPrerequisiteState:
            outcome = STALE
        except errors.SerializationFailure:
            self.expect_old_snapshot()
            outcome = ROLLED_BACK
        self.journal.outcome(attempt, outcome)
        if outcome != CONFIRMED:
            self.cursor.execute("ROLLBACK")
        return outcome
