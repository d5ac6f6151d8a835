"""Acknowledgments, in ShareAcknowledge and in ShareFetch, and the expiry of locks."""

import time

from peer import EXPIRY_MS, versions
from share_group import ShareTopics
from share_session import ACCEPT, GAP, REJECT, RELEASE, RENEW, RENEWAL, open_sessions


def case_share_acknowledge_types(peer):
    topics = ShareTopics(peer)
    for version in versions("ShareAcknowledge"):
        for suffix, acks in (
            ("ranges", [(0, 1, ACCEPT), (2, 3, RELEASE), (4, 4, REJECT), (5, 5, GAP)]),
            ("offsets", [(0, 5, RELEASE, ACCEPT, GAP, RELEASE, REJECT, RELEASE)]),
        ):
            suffix = f"{suffix}-v{version}"
            a, b = open_sessions(topics, suffix, "a", "b", version=version)
            topics.produce(suffix, 7)
            a.fetch(None)
            a.acknowledge("acknowledge", acks)
            released = b.fetch("released records")
            topics.produce(suffix, 1)
            b.fetch("acknowledge in a fetch", [(offset, offset, ACCEPT) for offset in released])
            a.close("close")
            b.receive("the unacknowledged record")


def case_share_invalid_acknowledgments(peer):
    topics = ShareTopics(peer)
    for version in versions("ShareAcknowledge"):
        suffix = f"invalid-v{version}"
        (a,) = open_sessions(topics, suffix, "a", version=version)
        a.acknowledge("nothing was ever acquired", [(0, 0, ACCEPT)])
        topics.produce(suffix, 4)
        a.fetch(None)
        for label, acks in (
            ("reversed", [(2, 1, ACCEPT)]),
            ("out of order", [(2, 2, ACCEPT), (0, 0, ACCEPT)]),
            ("overlapping", [(0, 2, ACCEPT), (1, 3, ACCEPT)]),
            ("touching", [(0, 1, ACCEPT), (1, 2, ACCEPT)]),
            ("no types", [(0, 1)]),
            ("too few types", [(0, 2, ACCEPT, ACCEPT)]),
            ("too many types", [(0, 0, ACCEPT, ACCEPT)]),
            ("unknown type", [(0, 0, 5)]),
            ("negative type", [(0, 0, -1)]),
            ("renewal without the flag", [(0, 0, RENEW)]),
            ("beyond the end", [(4, 4, ACCEPT)]),
            ("across the end", [(2, 4, ACCEPT)]),
            ("huge range", [(0, (1 << 63) - 1, ACCEPT)]),
            ("valid and invalid", [(0, 0, ACCEPT), (9, 9, ACCEPT)]),
            ("negative offsets", [(-5, -3, ACCEPT)]),
            ("no batches", []),
        ):
            a.acknowledge(label, {a.partitions[0]: acks})
            a.poll(f"{label}, in a fetch", {a.partitions[0]: acks})
        a.acknowledge("none of them had an effect", [(0, 3, RELEASE)])
        a.fetch("afterward")


def case_share_record_states(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b")
    topics.produce("t", 10)
    a.take(None, 6)
    b.take(None, 2)
    a.acknowledge(None, [(0, 0, ACCEPT), (2, 4, ACCEPT, REJECT, RELEASE)])
    for label, first, last in (
        ("below the start offset", 0, 0),
        ("accepted", 2, 2),
        ("rejected", 3, 3),
        ("released", 4, 4),
        ("another member's", 6, 6),
        ("own and another member's", 5, 6),
        ("own and accepted", 1, 2),
        ("not acquired", 8, 8),
    ):
        a.acknowledge(label, [(first, last, ACCEPT)])
    a.acknowledge("the own records are still held", [(1, 1, RELEASE), (5, 5, RELEASE)])
    b.fetch("released and new records")


def case_share_acknowledge_partitions(peer):
    topics = ShareTopics(peer)
    (a,) = open_sessions(topics, "t", "a", partitions=2)
    for partition in (0, 1):
        topics.produce("t", 1, partition)
        a.fetch(None)
    a.acknowledge("one of two fails", {("t", 0): [(0, 0, RELEASE)], ("t", 1): [(1, 0, ACCEPT)]})
    a.fetch("a failed acknowledgment does not stop the fetch", {("t", 1): [(1, 0, ACCEPT)]})


def case_share_delivery_limit(peer):
    """Near the limit, a fetch returns fewer records, so that one bad record does not take the others with it."""
    topics = ShareTopics(peer)
    for suffix, configs, count in (("default", {}, 1), ("two", {"share.delivery.count.limit": 2}, 3), ("several", {}, 8)):
        limit = configs.get("share.delivery.count.limit", 5)
        (a,) = open_sessions(topics, suffix, "a", configs=configs)
        topics.produce(suffix, count)
        deliveries = []
        while acquired := (a.receive if sum(map(len, deliveries)) < count * limit else a.poll)(None):
            deliveries.append(acquired)
            a.acknowledge(None, [(offset, offset, RELEASE) for offset in acquired])
        a.group.note("counts", {offset: [acquired[offset] for acquired in deliveries if offset in acquired] for offset in range(count)})
        a.group.note("largest last attempt", max(len(acquired) for acquired in deliveries if limit in acquired.values()))


def case_share_lock_expiry(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b", configs={"share.record.lock.duration.ms": 1000, "share.delivery.count.limit": 2})
    topics.produce("t", 1)
    started = time.monotonic()
    a.fetch("first delivery")
    b.fetch("after the expiry")
    a.group.note("not before the lock duration", time.monotonic() - started >= 0.99)
    a.acknowledge("by the previous holder", [(0, 0, ACCEPT)])
    a.poll("the last delivery expires", MaxWaitMs=1500)
    topics.produce("t", 1)
    a.fetch("next record")
    # No request shows the expiry without redelivering the record.
    time.sleep(EXPIRY_MS / 1000)
    a.acknowledge("expired but not yet redelivered", [(1, 1, ACCEPT)])
    a.fetch("redelivered to the same member")


def case_share_renew(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b", configs={"share.record.lock.duration.ms": 2 * EXPIRY_MS})
    topics.produce("t", 4)
    a.fetch(None)
    time.sleep(EXPIRY_MS / 1000)
    a.acknowledge("renew and accept", [(0, 1, RENEW, ACCEPT)], IsRenewAck=True)
    a.fetch("renew in a fetch", [(2, 2, RENEW)], **RENEWAL)
    b.fetch("only the record that was not renewed expires", MaxWaitMs=3 * EXPIRY_MS)
    a.acknowledge("accept after the first deadline", [(0, 0, ACCEPT), (2, 2, ACCEPT)])


def case_share_renew_errors(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b")
    topics.produce("t", 3)
    a.take(None, 2)
    for field in ("MaxWaitMs", "MinBytes", "MaxBytes", "MaxRecords", "BatchSize"):
        a.fetch(f"{field} is not zero", [(0, 0, RENEW)], **{**RENEWAL, field: 1})
    a.fetch("flag without acknowledgments", **RENEWAL)
    a.acknowledge("flag without a renewal", [(1, 1, ACCEPT)], IsRenewAck=True)
    a.acknowledge("accepted record", [(1, 1, RENEW)], IsRenewAck=True)
    b.acknowledge("another member's record", [(0, 0, RENEW)], IsRenewAck=True)
    a.group.set_configs({"share.renew.acknowledge.enable": "false"})
    a.acknowledge("disabled", [(0, 0, RENEW)], IsRenewAck=True)
    a.acknowledge("still held", [(0, 0, ACCEPT)])
