"""The checker accepts correct histories, however slow, and reports each kind of corruption."""

import unittest

from checker import History
from workload import (ACCEPT, CANCEL, CONFIRMED, DELIVERY_LIMIT, EXPIRING_TOPIC, EXTEND, ORDERED_TOPIC, REJECT, RELEASE, RESCHEDULE,
                      ROLLED_BACK, STALE, UNKNOWN)

POSITION = ["rows", 0, 7]


def send(state="sent", delay=0, record="r", done=None, **fields):
    return [{"event": "send", "id": record, "topic": "rows", "priority": 5, "delay": delay, "asked": 0, **fields},
            {"event": state, "records": [record], "done": done}]


def delivery(name, count, asked, received=None, **fields):
    """To a SQL worker with a lock of ten seconds, unless `lock` is 0."""
    return [{"event": "delivery", "id": name, "record": "r", "position": POSITION, "count": count, "asked": asked,
             "received": received or asked + 0.1, "lock": 10, **fields}]


def attempt(name, action, asked, outcome=CONFIRMED, seconds=0):
    event = {"event": "attempt", "id": f"{name}@{asked}", "deliveries": [name], "action": action, "client": "", "seconds": seconds,
             "asked": asked}
    return [event] if outcome == UNKNOWN else [event, {"event": "outcome", "attempt": event["id"], "outcome": outcome, "done": asked + 0.1}]


def ack(name, asked, outcome=CONFIRMED, record="r"):
    return [*attempt(name, ACCEPT, asked, outcome), {"event": "result", "record": record, "attempt": f"{name}@{asked}"}]


def dead_letter(count, position=POSITION):
    return [{"event": "dead letter", "record": "r", "position": position, "count": count}]


def processed(record, asked, offset=8, topic="rows"):
    return delivery(record, 1, asked, record=record, position=[topic, 0, offset]) + ack(record, asked + 0.2, record=record)


def job(record="r", job_id=1, asked=0, **fields):
    enqueued = {"event": "enqueued", "record": record, "job": job_id, "returned": asked + 0.1}
    return [*send(record=record, asked=asked, **fields), enqueued]


def change(action, asked, outcome=CONFIRMED, run_at=0):
    event = {"event": "change", "id": f"{action}@{asked}", "job": 1, "action": action, "run_at": run_at, "asked": asked}
    return [event] if outcome == UNKNOWN else [event, {"event": "outcome", "attempt": event["id"], "outcome": outcome, "done": asked + 0.1}]


def next_of_key(asked, key="k"):
    return send(record="s", topic=ORDERED_TOPIC, key=key) + processed("s", asked, topic=ORDERED_TOPIC)


def ticks(*times, delay=0.1):
    """Of a schedule with a period of one second that existed from 0.5 to 3."""
    events = [{"event": "schedule", "name": "each second", "asked": 0.5, "done": 0.6, "until": 3}]
    for offset, at in enumerate(times):
        events += [{"event": "tick", "record": f"t{offset}", "name": "each second", "at": at}, *processed(f"t{offset}", at + delay, offset)]
    return events


def expired(count, done):
    return [{"event": "retention", "id": "sample", "expired": count, "done": done}]


FIRST = send() + delivery("a", 1, 1)
FIRST_SHARED = send() + delivery("a", 1, 1, lock=0)
SECOND_AT_5 = delivery("b", 2, 5) + ack("b", 6)
SECOND_AT_12 = delivery("b", 2, 12) + ack("b", 13)
KEYED_POSITION = [ORDERED_TOPIC, 0, 7]
KEYED = send(topic=ORDERED_TOPIC, key="k") + delivery("a", 1, 1, position=KEYED_POSITION)
KEYED_RETRY = KEYED + attempt("a", RELEASE, 2) + delivery("b", 2, 5, position=KEYED_POSITION) + ack("b", 6)
UNIQUE = job(unique_key="u") + processed("r", 9, 7)
UNIQUE_CANCELED = job(unique_key="u") + change(CANCEL, 0.5)
EXPIRING = send(topic=EXPIRING_TOPIC, delay=6)

CORRECT = {
    "accepted": FIRST + ack("a", 2),
    "the result row resolves an unknown ack": FIRST + ack("a", 2, UNKNOWN),
    "a share consumer's unknown accept": FIRST_SHARED + attempt("a", ACCEPT, 2, UNKNOWN),
    "expired": FIRST + SECOND_AT_12 + attempt("a", ACCEPT, 14, STALE),
    "a slow first response": send() + delivery("a", 1, 1, received=30) + SECOND_AT_12,
    "a slow second request": FIRST + delivery("b", 2, 2, received=12) + ack("b", 13),
    "a lost share session": FIRST_SHARED + SECOND_AT_5,
    "a share consumer's accept below the start offset": FIRST_SHARED + SECOND_AT_5 + attempt("a", ACCEPT, 7),
    "an unknown release": FIRST + attempt("a", RELEASE, 2, UNKNOWN, seconds=9) + SECOND_AT_5,
    "an unknown extension": FIRST + attempt("a", EXTEND, 2, UNKNOWN, seconds=20) + SECOND_AT_12,
    "a rolled back receive": send() + delivery("a", 1, 1, is_committed=False) + delivery("b", 1, 2) + ack("b", 3),
    "rejected": FIRST + attempt("a", REJECT, 2) + dead_letter(1),
    "the delivery limit": FIRST + dead_letter(DELIVERY_LIMIT),
    "aborted": send("aborted"),
    "the next record of a key after a retry": KEYED_RETRY + next_of_key(7),
    "another key during a retry": KEYED_RETRY + next_of_key(3, "other"),
    "the next record of a key after the last expiry": KEYED + dead_letter(DELIVERY_LIMIT, KEYED_POSITION) + next_of_key(12),
    "a duplicate": UNIQUE + job("s", 1, 1, unique_key="u"),
    "an expired unique key": UNIQUE + job("s", 2, 3, unique_key="u") + processed("s", 4),
    "the unique key of a canceled job": UNIQUE_CANCELED + job("s", 2, 1, unique_key="u") + processed("s", 4),
    "a job ID that a crash has freed": job(state="aborted") + job("s", 1, 3) + processed("s", 4),
    "an unknown cancel": job() + change(CANCEL, 1, UNKNOWN),
    "canceled after a rolled back receive": job() + delivery("a", 1, 1, is_committed=False) + change(CANCEL, 2),
    "canceled too late": job() + processed("r", 1) + change(CANCEL, 2, STALE),
    "canceled again": job(delay=9) + change(CANCEL, 1) + change(CANCEL, 2, STALE),
    "rescheduled to an earlier time": job(delay=9) + change(RESCHEDULE, 1, run_at=2) + processed("r", 3),
    "ticks": ticks(1, 2, 3),
    "ticks around downtime": ticks(1, 2, 70),
    "expired after its due time": EXPIRING + expired(0, 7) + expired(1, 9),
}

CORRUPTED = [
    ("neither accepted", send()),
    ("neither accepted", FIRST + attempt("a", ACCEPT, 2, UNKNOWN)),
    ("neither accepted", FIRST_SHARED + attempt("a", ACCEPT, 2, STALE)),
    ("never sent", delivery("a", 1, 1)),
    ("was aborted", send("aborted") + delivery("a", 1, 1) + ack("a", 2)),
    ("wrong position", FIRST + delivery("b", 2, 12, position=["rows", 0, 8]) + ack("b", 13)),
    ("wrong priority", send() + delivery("a", 1, 1, priority=0) + ack("a", 2)),
    ("result rows differ", FIRST + attempt("a", ACCEPT, 2)),
    ("result rows differ", FIRST + ack("a", 2, STALE) + SECOND_AT_12),
    ("2 times", FIRST + ack("a", 14) + SECOND_AT_12),
    ("2 times", FIRST + ack("a", 2) + dead_letter(DELIVERY_LIMIT)),
    ("2 times", FIRST + attempt("a", REJECT, 2) + dead_letter(1) + dead_letter(1)),
    ("without a dead letter", FIRST + attempt("a", REJECT, 2)),
    ("without a rejection", FIRST + attempt("a", REJECT, 2, ROLLED_BACK) + dead_letter(1)),
    ("delivery count 1 in a and 1 in b", FIRST + delivery("b", 1, 12) + ack("b", 13)),
    ("delivery count 3 in a and 2 in b", send() + delivery("a", 3, 1) + SECOND_AT_12),
    ("outside the limit", send() + delivery("a", DELIVERY_LIMIT + 1, 1) + ack("a", 2)),
    ("two workers", FIRST + SECOND_AT_5),
    ("two workers", FIRST + attempt("a", RELEASE, 2, ROLLED_BACK) + SECOND_AT_5),
    ("two workers", FIRST + attempt("a", EXTEND, 2, seconds=20) + SECOND_AT_12),
    ("two workers", FIRST_SHARED + SECOND_AT_5 + attempt("a", RELEASE, 5.5)),
    ("2 times", FIRST_SHARED + SECOND_AT_5 + attempt("a", ACCEPT, 5.5)),
    ("2 times", FIRST_SHARED + delivery("b", 2, 1.2) + ack("b", 1.4) + attempt("a", ACCEPT, 1.6)),
    ("settled twice", FIRST + attempt("a", RELEASE, 2) + ack("a", 3)),
    ("after the confirmed accept", FIRST + ack("a", 2) + delivery("b", 1, 5, is_committed=False)),
    ("after the confirmed accept", FIRST + ack("a", 2) + delivery("b", 2, 0, received=5, lock=0)),
    ("after the confirmed reject", FIRST + attempt("a", REJECT, 2) + dead_letter(1) + delivery("b", 2, 5)),
    ("before its delay", send(delay=3) + delivery("a", 1, 1) + ack("a", 2)),
    ("before the delay of the release", FIRST + attempt("a", RELEASE, 2, seconds=9) + SECOND_AT_5),
    ("still locked", FIRST + attempt("a", ACCEPT, 2, STALE) + SECOND_AT_12),
    ("earlier record of its key", KEYED_RETRY + next_of_key(0.2)),
    ("earlier record of its key", KEYED_RETRY + next_of_key(3)),
    ("earlier record of its key", KEYED_RETRY + next_of_key(5.5)),
    ("earlier record of its key", KEYED + dead_letter(DELIVERY_LIMIT, KEYED_POSITION) + next_of_key(5)),
    ("sent after its commit",
     send(key="k", done=1) + processed("r", 5) + send(record="s", key="k", asked=2, done=3) + processed("s", 5, 7)),
    ("it is a duplicate", UNIQUE + job("s", 1, 1, unique_key="u") + processed("s", 4)),
    ("unrelated or aborted", UNIQUE + job("s", 1, 1, unique_key="other")),
    ("unrelated or aborted", job(unique_key="u", state="aborted") + job("s", 1, 1, unique_key="u")),
    ("was free", UNIQUE + job("s", 1, 3, unique_key="u")),
    ("was free", UNIQUE_CANCELED + job("s", 1, 1, unique_key="u")),
    ("at the same time", UNIQUE + job("s", 2, 1, unique_key="u") + processed("s", 4)),
    ("delivered although cancel", job() + change(CANCEL, 1) + processed("r", 2)),
    ("delivered although cancel", job() + change(CANCEL, 1) + delivery("a", 1, 2, is_committed=False)),
    ("after cancel@1 canceled it", job() + change(CANCEL, 1) + change(RESCHEDULE, 2)),
    ("neither accepted", job() + change(CANCEL, 1, ROLLED_BACK)),
    ("after a worker received it", job() + processed("r", 1) + change(RESCHEDULE, 2)),
    ("returned false", job() + change(CANCEL, 1, STALE) + processed("r", 2)),
    ("returned false", job(delay=5) + change(CANCEL, 1, STALE) + dead_letter(DELIVERY_LIMIT)),
    ("before its delay", job() + change(RESCHEDULE, 1, run_at=2) + change(RESCHEDULE, 1.5, run_at=9) + processed("r", 3)),
    ("sent twice", ticks(1, 2, 2, 3)),
    ("is missing", ticks(1, 3)),
    ("lifetime", ticks(2, 3)),
    ("lifetime", ticks(1, 2)),
    ("does not match", ticks(1, 2, 2.5, 3)),
    ("before its delay", ticks(1, 2, 3, delay=-0.5)),
    ("counted as expired", EXPIRING + expired(0, 9)),
    ("old enough", EXPIRING + expired(1, 7)),
]


class Checker(unittest.TestCase):
    def test_correct_histories_pass(self):
        for name, events in CORRECT.items():
            with self.subTest(name):
                self.assertEqual(History(events).violations(), [])

    def test_corrupted_histories_fail(self):
        for number, (expected, events) in enumerate(CORRUPTED):
            with self.subTest(number):
                self.assertIn(expected, str(History(events).violations()))
