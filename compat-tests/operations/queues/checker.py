"""Checks a recorded history against the guarantees in docs/design/queues.md.

All times come from one machine's wall clock, which PostgreSQL uses for its deadlines too. `asked` is read before a request
is sent, and `received` and `done` after its response. The server acted somewhere in between. Every rule assumes the point
in that interval that is most favorable to the server, so a slow machine can hide a violation but cannot cause one.
"""

import itertools
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Optional

from job_rules import HISTORY_RULES, RECORD_RULES
from workload import (ACCEPT, CANCEL, CONFIRMED, DEFAULT_PRIORITY, DELIVERY_LIMIT, DUPLICATE, EXPIRING_TOPIC, EXTEND, LOCK, REJECT, RELEASE,
                      RESCHEDULE, RESOLUTION, SCHEDULES, STALE, UNKNOWN)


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
class Change:
    """A call of `cancel` or `reschedule`. Its outcome is STALE if it returned false."""

    id: str
    job: int
    action: str
    run_at: float
    asked: float
    outcome: str = UNKNOWN
    done: float = float("inf")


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
    key: Optional[str] = None
    unique_key: Optional[str] = None
    #: "sent", "aborted", DUPLICATE or UNKNOWN.
    state: str = UNKNOWN
    #: After the commit, if SQL sent the record.
    done: Optional[float] = None
    #: The ID that `enqueue` returned, and when it did.
    job: Optional[int] = None
    returned: Optional[float] = None
    changes: list = field(default_factory=list)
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

    def possible_changes(self, action):
        return [change for change in self.changes if change.action == action and change.outcome in (CONFIRMED, UNKNOWN)]

    def is_stored(self):
        return self.state == "sent" or bool(self.deliveries)

    def has_unique_key_of(self, other):
        return self.unique_key is not None and (self.topic, self.unique_key) == (other.topic, other.unique_key)

    def endings(self):
        return sum(attempt.outcome == CONFIRMED for attempt in self.attempts(ACCEPT)) + len(self.dead_letters)

    def due(self):
        """The earliest run time that no later reschedule has certainly replaced."""
        moves = self.possible_changes(RESCHEDULE)
        replaced_before = max((move.asked for move in moves if move.outcome == CONFIRMED), default=None)
        if replaced_before is None:
            return min([self.asked + self.delay, *(move.run_at for move in moves)])
        return min(move.run_at for move in moves if move.done >= replaced_before)


class History:
    def __init__(self, events):
        kinds = defaultdict(list)
        for event in events:
            kinds[event["event"]].append({name: value for name, value in event.items() if name != "event"})
        self.records = {event["id"]: Record(**event) for event in kinds["send"]}
        self.deliveries = {event["id"]: Delivery(**event) for event in kinds["delivery"]}
        self.attempts = {event["id"]: Attempt(**event) for event in kinds["attempt"]}
        self.changes = {event["id"]: Change(**event) for event in kinds["change"]}
        self.schedules, self.ticks, self.retention_samples = kinds["schedule"], kinds["tick"], kinds["retention"]
        self.unsent, self.jobs = [], {}
        for tick in self.ticks:
            _, topic, key = SCHEDULES[tick["name"]]
            self.records[tick["record"]] = Record(tick["record"], topic, DEFAULT_PRIORITY, 0, tick["at"], key, state="sent")
        for state in ("sent", "aborted"):
            for event in kinds[state]:
                for record in event["records"]:
                    self.records[record].state, self.records[record].position = state, event.get("position")
                    self.records[record].done = event.get("done")
        for event in kinds["outcome"]:
            attempt = self.attempts.get(event["attempt"]) or self.changes[event["attempt"]]
            attempt.outcome, attempt.done = event["outcome"], event["done"]
        for attempt in self.attempts.values():
            for delivery in attempt.deliveries:
                self.deliveries[delivery].attempts.append(attempt)
        for delivery in self.deliveries.values():
            self._record(delivery.record).deliveries.append(delivery)
        self._link_jobs(kinds["enqueued"])
        for event in kinds["dead letter"]:
            self._record(event["record"]).dead_letters.append(event)
        for event in kinds["result"]:
            attempt = self.attempts[event["attempt"]]
            self._record(event["record"]).results.append(attempt)
            if attempt.outcome == UNKNOWN:
                attempt.outcome = CONFIRMED
        for attempt in [attempt for record in self.records.values() for attempt in late_successes(record)]:
            attempt.outcome = UNKNOWN
        for record in self.records.values():
            # A job can still be changed after a receive that was rolled back.
            changed = max((change.done for action in (CANCEL, RESCHEDULE) for change in record.possible_changes(action)), default=-1)
            record.deliveries = [each for each in record.deliveries if each.asked > changed or each in record.committed_deliveries()]

    def _link_jobs(self, events):
        """The first call that returned an ID has created the job, because a duplicate waits for that call's commit."""
        for event in sorted(events, key=lambda event: event["returned"]):
            record = self.records[event["record"]]
            record.job, record.returned = event["job"], event["returned"]
            holder = self.jobs.setdefault(record.job, record)
            if not holder.is_stored() and (record.deliveries or not record.has_unique_key_of(holder)):
                # After a crash, PostgreSQL can repeat a sequence value that no committed transaction has used.
                self.jobs[record.job] = record
            elif holder is not record and record.state != "aborted":
                record.state = DUPLICATE
                holder.state = "sent" if holder.state == UNKNOWN else holder.state
        for change in self.changes.values():
            if change.job in self.jobs:
                self.jobs[change.job].changes.append(change)

    def _record(self, record):
        if record not in self.records:
            self.unsent.append(record)
        return self.records.get(record) or Record(record, "", 0, 0, 0)

    def violations(self):
        """Pairs of a record's ID and a description. The history must end with empty queues."""
        return [(record, "never sent") for record in self.unsent] + [
            (record.id, violation) for record in self.records.values() for rule in RULES for violation in rule(record)] + [
            violation for rule in HISTORY_RULES for violation in rule(self)]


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
    endings = record.endings()
    if endings > 1:
        yield f"accepted or dead-lettered {endings} times"
    # A SQL ack without a result row did not commit.
    is_maybe_accepted = any(attempt.outcome == UNKNOWN and not by_sql for attempt, by_sql in accepts)
    is_maybe_removed = record.topic == EXPIRING_TOPIC or record.possible_changes(CANCEL) and not record.deliveries
    if not endings and not is_maybe_accepted and not is_maybe_removed and record.is_stored():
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
        if delivery.received < record.due() - RESOLUTION:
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
         not_delivered_after_the_end, not_delivered_early, not_stale_early, *RECORD_RULES)
