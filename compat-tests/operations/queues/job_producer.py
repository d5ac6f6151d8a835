"""Enqueues jobs with run times and unique keys, cancels and reschedules them, and declares the schedules again and again."""

import json
import time

from database import reconnecting
from psycopg2 import errors
from workload import (CANCEL, CONFIRMED, ISOLATION_LEVELS, KEYS, RESCHEDULE, ROLLED_BACK, SCHEDULE_CALL, SCHEDULES, STALE, TICK, TOPICS,
                      UNIQUE_FOR)

CALLS = {CANCEL: "cancel(%(job)s)", RESCHEDULE: "reschedule(%(job)s, to_timestamp(%(run_at)s))"}


def run(journal, _bootstrap, database_url):
    jobs = []
    reconnecting(f"{database_url}?application_name=sql_producer", lambda cursor: transact(journal, cursor, jobs))


def transact(journal, cursor, jobs):
    """`jobs` has the IDs of the latest committed jobs. A duplicate can add a job of another producer."""
    random = journal.random
    time.sleep(random.uniform(0, 0.15))
    if journal.is_draining():
        return
    isolation, asked = random.choice(ISOLATION_LEVELS), time.time()
    cursor.execute(f"BEGIN ISOLATION LEVEL {isolation}; SELECT 'takes the snapshot'")
    time.sleep(random.choice((0, 0, 0, 0.1)))
    try:
        if journal.chance(0.1):
            declare_schedule(journal, cursor)
        elif jobs and journal.chance(0.5):
            steer(journal, cursor, random.choice(jobs), asked)
        else:
            jobs[:] = (jobs + enqueue(journal, cursor, asked))[-8:]
    except errors.SerializationFailure:
        assert isolation != "READ COMMITTED", "a serialization failure in READ COMMITTED"
        cursor.execute("ROLLBACK")


def declare_schedule(journal, cursor):
    """Neither the same arguments nor another value may change the ticks."""
    name = journal.random.choice(list(SCHEDULES))
    cursor.execute(SCHEDULE_CALL, (name, *SCHEDULES[name].arguments(f"{TICK} {journal.random.randrange(2)}")))
    cursor.execute("ROLLBACK" if journal.chance(0.1) else "COMMIT")


def enqueue(journal, cursor, asked):
    random, records, jobs = journal.random, [], []
    try:
        for number in range(random.randint(1, 3)):
            # Two unique keys in one transaction could deadlock with another producer.
            unique_key = random.choice("ab") if number == 0 and journal.chance(0.6) else None
            topic, key, priority, delay = random.choice(TOPICS), random.choice(KEYS), random.randrange(10), random.choice((0, 0, 0.5, 2))
            records.append(journal.write("send", topic=topic, key=key, priority=priority, delay=delay, unique_key=unique_key, asked=asked))
            cursor.execute("SELECT queue.metadata_queue_enqueue(%s, %s, %s, to_timestamp(%s), %s, %s, make_interval(secs => %s))",
                           (topic, json.dumps(records[-1]), key, asked + delay if delay else None, priority, unique_key,
                            unique_key and UNIQUE_FOR))
            jobs.append(cursor.fetchone()[0])
            journal.write("enqueued", record=records[-1], job=jobs[-1], returned=time.time())
        is_aborted = journal.chance(0.1)
        cursor.execute("ROLLBACK" if is_aborted else "COMMIT")
    except errors.SerializationFailure:
        journal.write("aborted", records=records)
        raise
    journal.write("aborted" if is_aborted else "sent", records=records, done=time.time())
    return [] if is_aborted else jobs


def steer(journal, cursor, job, asked):
    action, run_at = journal.random.choice((CANCEL, RESCHEDULE)), asked + journal.random.choice((0, 0.5, 2))
    change = journal.write("change", job=job, action=action, run_at=run_at, asked=asked)
    try:
        cursor.execute(f"SELECT queue.metadata_queue_{CALLS[action]}", {"job": job, "run_at": run_at})
        outcome = STALE if not cursor.fetchone()[0] else ROLLED_BACK if journal.chance(0.15) else CONFIRMED
        time.sleep(journal.random.choice((0, 0, 0, 0.3)))
        cursor.execute("ROLLBACK" if outcome == ROLLED_BACK else "COMMIT")
    except errors.SerializationFailure:
        journal.outcome(change, ROLLED_BACK)
        raise
    journal.outcome(change, outcome)
