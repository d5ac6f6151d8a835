"""Dead-letter topics of share groups (KIP-1191)."""

import batch
from cases_configs import GROUP, SET, change
from consumer_group import until
from peer import EXPIRY_MS, fetch, fetch_partition
from share_group import ShareTopics
from share_session import ACCEPT, GAP, REJECT, RELEASE, open_sessions

NAME, COPY = "errors.deadletterqueue.topic.name", "errors.deadletterqueue.copy.record.enable"
PREFIX = b"__dlq.errors."


def create_topic(peer, prefix, suffix, partitions=1, enabled="true"):
    creator = peer.with_prefix(prefix + peer.prefix)
    try:
        return creator.topic(suffix, partitions, errors_deadletterqueue_group_enable=enabled)
    finally:
        creator.close()


def note_dead_letters(group, label, topic, count, partition=0):
    """Waits for the dead letters, because Kafka writes them after it has responded. Their timestamps are not compared."""

    def records():
        request = fetch(topic, fetch_partition(partition=partition), wait=100, least=1)
        (response,) = group.peer.call("Fetch", 12, request)["Responses"][0]["Partitions"]
        found = [record for part in batch.parse(response["Records"] or b"") for record in part["records"]]
        return len(found) >= count and found

    letters = [comparable(*record[2:]) for record in until(f"{count} dead letters", records)]
    group.note(label, sorted(letters, key=lambda letter: letter["context"]["offset"]))


def comparable(key, value, headers):
    context = {name.removeprefix(PREFIX).decode(): data for name, data in headers if name.startswith(PREFIX)}
    context["message"] = bool(context["message"])
    own = [header for header in headers if not header[0].startswith(PREFIX)]
    return {"key": key, "value": value, "context": context, "order": list(context), "own headers": own}


def case_share_dead_letters(peer):
    topics = ShareTopics(peer)
    for suffix, copy in (("context", "false"), ("copy", "true")):
        target = create_topic(peer, "dlq.", suffix)
        (a,) = open_sessions(topics, suffix, "a", configs={NAME: target, COPY: copy, "share.delivery.count.limit": 2})
        topics.append(suffix, batch.batch([batch.record(headers=[(b"own", b"header")])]))
        topics.append(suffix, batch.batch([batch.record(key=None, value=None)]))
        topics.produce(suffix, 3, compress="gzip")
        a.fetch(None)
        a.acknowledge("acknowledge", [(0, 4, REJECT, REJECT, ACCEPT, GAP, RELEASE)])
        a.fetch("last delivery")
        a.acknowledge("release", [(4, 4, RELEASE)])
        note_dead_letters(a.group, "dead letters", target, 3)
        a.poll("nothing is left")


def case_share_dead_letter_causes(peer):
    topics = ShareTopics(peer)
    for suffix in ("expiry", "close"):
        target = create_topic(peer, "dlq.", suffix)
        lock_ms = EXPIRY_MS if suffix == "expiry" else 30_000
        configs = {NAME: target, "share.delivery.count.limit": 2, "share.record.lock.duration.ms": lock_ms}
        (a,) = open_sessions(topics, suffix, "a", configs=configs)
        topics.produce(suffix, 1)
        a.fetch(None)
        a.acknowledge(None, [(0, 0, RELEASE)])
        a.fetch("last delivery")
        if suffix == "close":
            a.close(None)
        note_dead_letters(a.group, "dead letters", target, 1)


def case_share_dead_letter_partitions(peer):
    topics = ShareTopics(peer)
    target = create_topic(peer, "dlq.", "t", partitions=2)
    (a,) = open_sessions(topics, "t", "a", configs={NAME: target}, partitions=4)
    for source in (2, 3):
        topics.produce("t", 1, source)
        a.fetch(None)
        a.acknowledge(None, {("t", source): [(0, 0, REJECT)]})
        note_dead_letters(a.group, f"from partition {source}", target, 1, source % 2)


def case_share_dead_letter_topic_validation(peer):
    """A group whose dead-letter topic is unusable still makes progress."""
    topics = ShareTopics(peer)
    for suffix, target in (
        ("disabled", create_topic(peer, "dlq.", "disabled", enabled="false")),
        ("no-prefix", create_topic(peer, "other.", "no-prefix")),
        ("missing", f"dlq.{peer.name_of('missing')}"),
    ):
        (a,) = open_sessions(topics, suffix, "a")
        change(peer, f"configure {suffix}", 1, (GROUP, a.group.id, (SET, NAME, target)))
        a.group.set_configs({})
        topics.produce(suffix, 1)
        a.fetch(None)
        a.acknowledge("reject", [(0, 0, REJECT)])
        topics.produce(suffix, 1)
        a.fetch("next record")
        (result,) = peer.call("Fetch", 12, fetch(target, wait=300, least=1))["Responses"][0]["Partitions"]
        a.group.note("dead-letter topic", [result["ErrorCode"], len(result["Records"] or b"")])
