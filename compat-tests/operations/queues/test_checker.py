"""The checker accepts correct histories, however slow, and reports each kind of corruption."""

import unittest

from checker import History
from workload import ACCEPT, CONFIRMED, DELIVERY_LIMIT, EXTEND, REJECT, RELEASE, ROLLED_BACK, STALE, UNKNOWN

POSITION = ["rows", 0, 7]


def send(state="sent", delay=0):
    return [{"event": "send", "id": "r", "topic": "rows", "priority": 5, "delay": delay, "asked": 0}, {"event": state, "records": ["r"]}]


def delivery(name, count, asked, received=None, **fields):
    """To a SQL worker with a lock of ten seconds, unless `lock` is 0."""
    return [{"event": "delivery", "id": name, "record": "r", "position": POSITION, "count": count, "asked": asked,
             "received": received or asked + 0.1, "lock": 10, **fields}]


def attempt(name, action, asked, outcome=CONFIRMED, seconds=0):
    event = {"event": "attempt", "id": f"{name}@{asked}", "deliveries": [name], "action": action, "client": "", "seconds": seconds,
             "asked": asked}
    return [event] if outcome == UNKNOWN else [event, {"event": "outcome", "attempt": event["id"], "outcome": outcome, "done": asked + 0.1}]


def ack(name, asked, outcome=CONFIRMED):
    return [*attempt(name, ACCEPT, asked, outcome), {"event": "result", "record": "r", "attempt": f"{name}@{asked}"}]


def dead_letter(count):
    return [{"event": "dead letter", "record": "r", "position": POSITION, "count": count}]


FIRST = send() + delivery("a", 1, 1)
FIRST_SHARED = send() + delivery("a", 1, 1, lock=0)
SECOND_AT_5 = delivery("b", 2, 5) + ack("b", 6)
SECOND_AT_12 = delivery("b", 2, 12) + ack("b", 13)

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
