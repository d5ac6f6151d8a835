"""A queue with a record in every delivery state, read by SQL workers and by a share consumer."""

from typing import Any

from confluent_kafka import AcknowledgeType, ShareConsumer
from deployment import TIMEOUT, Deployment, equal, eventually

GROUP_RESOURCE = 32
RECEIVE = "SELECT convert_from(value, 'UTF8'), priority, delivery_count, receipt FROM {}_receive('jobs', %s, %s, '1 day')"
DEPTHS = "SELECT ready, in_flight, delayed, dead FROM {}_queues WHERE consumer_group = 'jobs' AND topic = 'old-jobs'"


def send(deployment: Deployment, topic: str, value: str, priority: int | None = None, delay: str | None = None) -> None:
    deployment.execute("SELECT {}_send_text(%s, 'key', %s, priority => %s, delay => %s)", topic, value, priority, delay)


def share(deployment: Deployment, count: int, acknowledgments: dict[bytes, AcknowledgeType]) -> dict[bytes, int]:
    """Receives `count` records as a share consumer, accepts them by default, and returns their delivery counts."""
    received: dict[bytes, int] = {}
    settings = {"bootstrap.servers": deployment.bootstrap, "group.id": "shares", "share.acknowledgement.mode": "explicit"}
    with ShareConsumer(settings) as consumer:
        def poll() -> bool:
            for message in consumer.poll(0.5):
                received[message.value()] = message.delivery_count()
                consumer.acknowledge(message, acknowledgments.get(message.value(), AcknowledgeType.ACCEPT))
            return len(received) >= count

        consumer.subscribe(["old-jobs"])
        eventually(poll)
        assert not any(consumer.commit_sync(TIMEOUT).values())
    return received


def write(old: Deployment) -> dict[str, Any]:
    for name in ("jobs", "scheduled"):
        old.peer.topic(name, 1)
    old.execute("""SELECT {}_create_topic('dlq.jobs', 1, '{"errors.deadletterqueue.group.enable": "true"}')""")
    configs = {"jobs": {"errors.deadletterqueue.topic.name": "dlq.jobs", "errors.deadletterqueue.copy.record.enable": "true"},
               "shares": {"share.auto.offset.reset": "earliest"}}
    old.call("IncrementalAlterConfigs", 1, Resources=[
        {"ResourceType": GROUP_RESOURCE, "ResourceName": group, "Configs": [{"Name": name, "Value": value} for name, value in own.items()]}
        for group, own in configs.items()])
    first = ["finished", "in flight", "postponed", "rejected", "released"]
    for value in first:
        send(old, "old-jobs", value)
    eventually(lambda: len(old.values("old-jobs")) == len(first))
    equal(len(share(old, len(first), {b"rejected": AcknowledgeType.REJECT})), len(first))
    receipts = {row[0]: row[3] for row in old.rows(RECEIVE, "old-jobs", len(first))}
    calls = ["ack(%s)", "extend(%s, '2 days')", "nack(%s, '1 day')", "reject(%s, 'invalid')", "nack(%s)"]
    for value, call in zip(first, calls, strict=True):
        old.execute("SELECT {}_" + call, receipts[value])
    send(old, "old-jobs", "ready")
    send(old, "old-jobs", "urgent", priority=0)
    send(old, "old-jobs", "delayed", delay="1 day")
    eventually(lambda: old.rows(DEPTHS) == [(3, 1, 2, 1)] and old.values("dlq.jobs"))
    return {"receipt": receipts["in flight"]}


def write_outbox(old: Deployment) -> None:
    """Called while no gateway runs, so that the records stay in the outbox."""
    send(old, "old-scheduled", "later", delay="1 day")
    send(old, "old-scheduled", "urgent", priority=1)


def sql_workers_continue(new: Deployment, expected: dict[str, Any]) -> None:
    def receive(topic: str, most: int) -> list[tuple[str, int, int]]:
        return sorted(row[:3] for row in new.rows(RECEIVE, topic, most))

    equal(new.rows(DEPTHS), [(3, 1, 2, 1)])
    equal(eventually(lambda: receive("old-jobs", 10)), [("ready", 5, 1), ("released", 5, 2), ("urgent", 0, 1)])
    equal(new.rows("SELECT {}_ack(%s)", expected["receipt"]), [(1,)])
    equal(new.rows("""SELECT "offset", reason FROM {}_dead_records WHERE consumer_group = 'jobs'"""), [(3, "invalid")])
    equal(new.rows("SELECT requeued FROM {}_redrive('jobs', 'dlq.jobs')"), [(1,)])
    equal(eventually(lambda: receive("old-jobs", 10)), [("rejected", 5, 1)])
    equal(new.rows(DEPTHS), [(0, 4, 2, 0)])
    eventually(lambda: new.values("old-scheduled") == [b"later", b"urgent"])
    equal(eventually(lambda: receive("old-scheduled", 10)), [("urgent", 1, 1)])


def share_consumer_continues(new: Deployment, _: dict[str, Any]) -> None:
    equal(share(new, 2, {}), {b"ready": 1, b"urgent": 1})
