"""Checks a recorded history against the guarantees in docs/design/queues.md.

All times come from one machine's wall clock, which PostgreSQL uses for its deadlines too. `asked` is read before a request
is sent, and `received` and `done` after its response. The server acted somewhere in between. Every rule assumes the point
in that interval that is most favorable to the server, so a slow machine can hide a violation but cannot cause one.
"""

import itertools
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Optional

from workload import ACCEPT, CONFIRMED, DELIVERY_LIMIT, EXTEND, LOCK, REJECT, RELEASE, STALE, UNKNOWN

#: Kafka timestamps are rounded down to milliseconds.
RESOLUTION = 0.001


@dataclass
class Attempt:
    id: str
    deliveries: list
    action: str
    client: str
    seconds: float
    asked: float
    outcome: str = UNKNOWN
    done: float = float("inf")

    @property
    def is_possible(self):
        return self.outcome in (CONFIRMED, UNKNOWN)


@dataclass
class Delivery:
    id: str
    record: str
    #: Topic, partition and offset.
    position: list
    count: int
    asked: float
    received: float
    #: Only SQL workers see the priority.
    priority: Optional[int] = None
    #: 0 for a share consumer, which loses its records with its session at any time.
    lock: float = 0
    #: False if the acquisition is part of the transaction that accepts the record.
    is_committed: bool = True
    attempts: list = field(default_factory=list)

    def confirmed(self, *actions):
        return [attempt for attempt in self.attempts if attempt.outcome == CONFIRMED and attempt.action in actions]

    def deadline(self):
        """The earliest time at which the lock can have expired."""
        return max([self.asked + self.lock, *(attempt.asked + attempt.seconds for attempt in self.confirmed(EXTEND))])

    def held_until(self):
        """The earliest time at which the worker can have lost the record. A confirmed attempt proves that it still had it."""
        settled = [attempt.asked for attempt in self.attempts if attempt.is_possible and attempt.action != EXTEND]
        proofs = [attempt.asked for attempt in self.attempts if attempt.outcome == CONFIRMED]
        return max([min([self.deadline(), *settled]), *proofs])


@dataclass
class Record:
    id: str
    topic: str
    priority: int
    delay: float
    asked: float
    #: "sent", "aborted" or UNKNOWN.
    state: str = UNKNOWN
    #: Partition and offset, if the producer learned them.
    position: Optional[list] = None
    deliveries: list = field(default_factory=list)
    #: The attempts that wrote the record's rows in the table `results`.
    results: list = field(default_factory=list)
    #: The `dead letter` events.
    dead_letters: list = field(default_factory=list)

    def committed_deliveries(self):
        return [delivery for delivery in self.deliveries if delivery.is_committed or delivery.confirmed(ACCEPT)]

    def attempts(self, action):
        return [attempt for delivery in self.deliveries for attempt in delivery.attempts if attempt.action == action]


class History:
    def __init__(self, events):
        kinds = defaultdict(list)
        for event in events:
            kinds[event["event"]].append({name: value for name, value in event.items() if name != "event"})
        self.records = {event["id"]: Record(**event) for event in kinds["send"]}
        self.deliveries = {event["id"]: Delivery(**event) for event in kinds["delivery"]}
        self.attempts = {event["id"]: Attempt(**event) for event in kinds["attempt"]}
        self.unsent = []
        for state in ("sent", "aborted"):
            for event in kinds[state]:
                for record in event["records"]:
                    self.records[record].state, self.records[record].position = state, event.get("position")
        for event in kinds["outcome"]:
            self.attempts[event["attempt"]].outcome, self.attempts[event["attempt"]].done = event["outcome"], event["done"]
        for attempt in self.attempts.values():
            for delivery in attempt.deliveries:
                self.deliveries[delivery].attempts.append(attempt)
        for delivery in self.deliveries.values():
            self._record(delivery.record).deliveries.append(delivery)
        for event in kinds["dead letter"]:
            self._record(event["record"]).dead_letters.append(event)
        for event in kinds["result"]:
            attempt = self.attempts[event["attempt"]]
            self._record(event["record"]).results.append(attempt)
            if attempt.outcome == UNKNOWN:
                attempt.outcome = CONFIRMED
        for attempt in [attempt for record in self.records.values() for attempt in late_successes(record)]:
            attempt.outcome = UNKNOWN

    def _record(self, record):
        if record not in self.records:
            self.unsent.append(record)
        return self.records.get(record) or Record(record, "", 0, 0, 0)

    def violations(self):
        """Pairs of a record's ID and a description. The history must end with empty queues."""
        return [(record, "never sent") for record in self.unsent] + [
            (record.id, violation) for record in self.records.values() for rule in RULES for violation in rule(record)]


def is_sql(delivery):
    return delivery.lock > 0


def late_successes(record):
    """As in Kafka, a share consumer's acknowledgment below the start offset succeeds without effect. A success therefore proves
    nothing if the lock may have expired and the record may have ended without this consumer."""
    for delivery in itertools.filterfalse(is_sql, record.deliveries):
        ends = [attempt.asked for other in record.deliveries if other.count > delivery.count
                for attempt in other.attempts if attempt.is_possible and attempt.action in (ACCEPT, REJECT)]
        if any(dead["count"] == DELIVERY_LIMIT for dead in record.dead_letters):
            ends.append(delivery.asked + LOCK)
        for attempt in delivery.confirmed(ACCEPT, RELEASE, REJECT, EXTEND):
            if ends and attempt.done > max(min(ends), delivery.asked + LOCK, *(other.asked for other in record.deliveries)):
                yield attempt


def intact(record):
    if record.state == "aborted" and (record.deliveries or record.dead_letters):
        yield "delivered although its transaction was aborted"
    positions = {tuple(delivery.position) for delivery in record.deliveries} | {tuple(dead["position"]) for dead in record.dead_letters}
    if record.position:
        positions.add((record.topic, *record.position))
    if len(positions) > 1 or any(topic != record.topic for topic, _, _ in positions):
        yield f"at the wrong position: {sorted(positions)}"
    if any(delivery.priority not in (None, record.priority) for delivery in record.deliveries):
        yield "delivered with the wrong priority"


def finished_once(record):
    accepts = [(attempt, is_sql(delivery)) for delivery in record.deliveries for attempt in delivery.attempts if attempt.action == ACCEPT]
    if sorted(attempt.id for attempt in record.results) != sorted(a.id for a, by_sql in accepts if by_sql and a.outcome == CONFIRMED):
        yield "its result rows differ from its committed acks"
    endings = sum(attempt.outcome == CONFIRMED for attempt, _ in accepts) + len(record.dead_letters)
    if endings > 1:
        yield f"accepted or dead-lettered {endings} times"
    # A SQL ack without a result row did not commit.
    is_maybe_accepted = any(attempt.outcome == UNKNOWN and not by_sql for attempt, by_sql in accepts)
    if not endings and not is_maybe_accepted and (record.state == "sent" or record.deliveries):
        yield "neither accepted nor dead-lettered"


def dead_for_a_reason(record):
    rejects = record.attempts(REJECT)
    if any(attempt.outcome == CONFIRMED for attempt in rejects) and not record.dead_letters:
        yield "rejected without a dead letter"
    if not any(attempt.is_possible for attempt in rejects) and any(dead["count"] != DELIVERY_LIMIT for dead in record.dead_letters):
        yield "dead-lettered without a rejection before the delivery limit"


def counted(record):
    for first, second in itertools.permutations(record.committed_deliveries(), 2):
        if first.count == second.count and first.id < second.id or first.received < second.asked and first.count > second.count:
            yield f"delivery count {first.count} in {first.id} and {second.count} in {second.id}"
    if any(not 1 <= delivery.count <= DELIVERY_LIMIT for delivery in record.deliveries):
        yield "delivery count outside the limit"


def held_by_one_worker(record):
    """One of two deliveries must have been able to end before the other began."""
    for first, second in itertools.combinations(record.committed_deliveries(), 2):
        if first.held_until() > second.received and second.held_until() > first.received:
            yield f"held by two workers at once: {first.id} and {second.id}"


def settled_once_per_delivery(record):
    for delivery in record.deliveries:
        if len(delivery.confirmed(ACCEPT, RELEASE, REJECT)) > 1:
            yield f"settled twice in {delivery.id}"


def not_delivered_after_the_end(record):
    for last, other in itertools.permutations(record.deliveries, 2):
        for attempt in last.confirmed(ACCEPT, REJECT):
            if other.asked > attempt.done or other.count > last.count:
                yield f"delivered in {other.id} after the confirmed {attempt.action} {attempt.id}"


def not_delivered_early(record):
    for delivery in record.deliveries:
        if delivery.received < record.asked + record.delay - RESOLUTION:
            yield f"delivered before its delay in {delivery.id}"
    for earlier, later in itertools.permutations(record.deliveries, 2):
        for attempt in earlier.confirmed(RELEASE):
            if later.count > earlier.count and later.received < attempt.asked + attempt.seconds - RESOLUTION:
                yield f"delivered in {later.id} before the delay of the release {attempt.id}"


def not_stale_early(record):
    """Limited to attempts on one record, because one stale receipt fails a whole call."""
    for delivery in filter(is_sql, record.deliveries):
        for attempt in delivery.attempts:
            if attempt.outcome == STALE and len(attempt.deliveries) == 1 and attempt.done < delivery.held_until():
                yield f"stale in {attempt.id} while it was still locked"


RULES = (intact, finished_once, dead_for_a_reason, counted, held_by_one_worker, settled_once_per_delivery,
         not_delivered_after_the_end, not_delivered_early, not_stale_early)
