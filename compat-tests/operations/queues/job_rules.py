"""The checker's rules for key order, unique keys, cancellation, schedules and retention.

A rule in RECORD_RULES yields descriptions. A rule in HISTORY_RULES yields pairs of an ID and a description.
"""

import itertools
from collections import defaultdict

from workload import (ACCEPT, CANCEL, CONFIRMED, DELIVERY_LIMIT, DUPLICATE, EXPIRING_TOPIC, MAX_CATCH_UP, ORDERED_TOPIC, REJECT, RESCHEDULE,
                      RESOLUTION, RETENTION, SCHEDULES, STALE, UNIQUE_FOR)


def canceled_for_good(record):
    cancels = [change for change in record.changes if change.action == CANCEL and change.outcome == CONFIRMED]
    if cancels and (record.deliveries or record.dead_letters):
        yield f"delivered although {cancels[0].id} canceled it"
    for cancel, other in itertools.product(cancels, record.changes):
        if other is not cancel and other.outcome == CONFIRMED and (other.action == CANCEL or other.asked > cancel.done):
            yield f"changed by {other.id} after {cancel.id} canceled it"


def changed_until_received(record):
    for change in record.changes:
        if change.outcome == CONFIRMED and any(delivery.received < change.asked for delivery in record.committed_deliveries()):
            yield f"changed by {change.id} after a worker received it"
        if change.outcome == STALE and not any(cancel.asked < change.done for cancel in record.possible_changes(CANCEL)):
            first = [delivery.asked for delivery in record.committed_deliveries() if delivery.count == 1]
            # A reschedule that came later can have made the job due later than it was.
            due = min([record.asked + record.delay, *(other.run_at for other in record.possible_changes(RESCHEDULE))])
            if change.done < max([due, *first]) - RESOLUTION:
                yield f"{change.id} returned false before a worker received it"


def duplicates_are_dropped(history):
    for record in history.records.values():
        holder = history.jobs.get(record.job)
        if record.state != DUPLICATE:
            continue
        if record.deliveries or record.dead_letters:
            yield record.id, f"delivered although it is a duplicate of {holder.id}"
        if holder.state == "aborted" or not record.has_unique_key_of(holder):
            yield record.id, f"has the job ID of the unrelated or aborted {holder.id}"
        if record.asked > holder.returned + UNIQUE_FOR or any(
                cancel.outcome == CONFIRMED and cancel.done < record.asked for cancel in holder.possible_changes(CANCEL)):
            yield record.id, f"dropped although the unique key of {holder.id} was free"


def unique_keys_have_one_holder(history):
    def free_from(record):
        return min([record.asked + UNIQUE_FOR, *(cancel.asked for cancel in record.possible_changes(CANCEL))])

    holders = grouped((record for record in history.jobs.values() if record.unique_key and record.is_stored()),
                      lambda record: (record.topic, record.unique_key))
    for records in holders:
        for first, second in itertools.combinations(records, 2):
            if free_from(first) > second.returned and free_from(second) > first.returned:
                yield second.id, f"has the unique key at the same time as {first.id}"


def grouped(records, key):
    groups = defaultdict(list)
    for record in records:
        groups[key(record)].append(record)
    return groups.values()


def by_key(history):
    """The delivered records of each key and partition, in offset order."""
    records = sorted((record for record in history.records.values() if record.key and record.deliveries),
                     key=lambda record: record.deliveries[0].position)
    return grouped(records, lambda record: (record.key, *record.deliveries[0].position[:2]))


def unfinished_until(record):
    """The earliest time at which the record can have been accepted or dead."""
    times = [delivery.asked for delivery in record.deliveries] + [delivery.held_until() for delivery in record.committed_deliveries()]
    if all(dead["count"] != DELIVERY_LIMIT for dead in record.dead_letters):
        ends = [attempt.asked for attempt in record.attempts(ACCEPT) + record.attempts(REJECT) if attempt.is_possible]
        times.append(min(ends, default=float("inf")))
    return max(times)


def delivered_in_key_order(history):
    for records in by_key(history):
        blocked_until, blocker = 0, None
        for record in records if records[0].topic == ORDERED_TOPIC else ():
            for delivery in record.deliveries:
                if delivery.received < blocked_until:
                    yield record.id, f"delivered in {delivery.id} while {blocker}, an earlier record of its key, was unfinished"
            blocked_until, blocker = max((blocked_until, blocker or ""), (unfinished_until(record), record.id))


def stored_in_commit_order(history):
    """Applies to the records that SQL has put directly into the outbox."""
    for records in by_key(history):
        latest = None
        for record in records:
            if record.done is None or record.job and (record.delay or record.possible_changes(RESCHEDULE)):
                continue
            if latest and record.done < latest.asked:
                yield record.id, f"stored after {latest.id}, which was sent after its commit"
            if not latest or record.asked > latest.asked:
                latest = record


def each_tick_is_sent_once(history):
    for schedule in history.schedules:
        name, period = schedule["name"], SCHEDULES[schedule["name"]].period
        ticks = sorted(tick["at"] for tick in history.ticks if tick["name"] == name)
        if not ticks or not schedule["asked"] < ticks[0] <= schedule["done"] + period or ticks[-1] < schedule["until"]:
            yield name, f"its ticks do not span its lifetime: {ticks[:1]} to {ticks[-1:]}"
        if any(tick % period for tick in ticks):
            yield name, "has a tick that does not match its expression"
        for tick, following in zip(ticks, ticks[1:]):
            if following == tick:
                yield name, f"the tick at {tick} was sent twice"
            elif period < following - tick <= MAX_CATCH_UP:
                yield name, f"the tick after {tick} is missing"


def expired_records_are_counted(history):
    """Retention may remove an unfinished record, but only after its due time plus the age limit."""
    unfinished = [record for record in history.records.values()
                  if record.topic == EXPIRING_TOPIC and record.state != "aborted" and not record.endings()]
    for sample in history.retention_samples:
        if sample["expired"] > sum(record.asked + record.delay + RETENTION <= sample["done"] + RESOLUTION for record in unfinished):
            yield sample["id"], f"{sample['expired']} records expired, but fewer were unfinished and old enough"
    lost = [record.id for record in unfinished if record.is_stored()]
    if len(lost) > max((sample["expired"] for sample in history.retention_samples), default=0):
        yield EXPIRING_TOPIC, f"not all of these records were counted as expired: {lost}"


RECORD_RULES = (canceled_for_good, changed_until_received)
HISTORY_RULES = (duplicates_are_dropped, unique_keys_have_one_holder, delivered_in_key_order, stored_in_commit_order,
                 each_tick_is_sent_once, expired_records_are_counted)
