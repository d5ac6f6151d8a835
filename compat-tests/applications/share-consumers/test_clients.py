"""confluent-kafka's ShareConsumer and kafka-console-share-consumer. Each test gets its own topic and group."""

import os
import subprocess
from contextlib import closing

from confluent_kafka import AcknowledgeType, Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType
from harness.wait import wait_for

PATIENCE = 60
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


class Queue:
    """A topic of one partition, and a group of the same name that starts at the earliest record."""

    def __init__(self, bootstrap, name, topic_configs):
        self.bootstrap, self.name = bootstrap, f"{name}-{os.getpid()}"
        self.config = {"bootstrap.servers": bootstrap, "log_level": 3}
        admin = AdminClient(self.config)
        admin.create_topics([NewTopic(self.name, 1, config=topic_configs)])[self.name].result(PATIENCE)
        earliest = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
        group = ConfigResource(ResourceType.GROUP, self.name, incremental_configs=[earliest])
        admin.incremental_alter_configs([group])[group].result(PATIENCE)

    def send(self, values, codec="none"):
        producer, errors = Producer({**self.config, "compression.type": codec, "enable.idempotence": True}), []
        for value in values:
            producer.produce(self.name, value, value, headers={"codec": codec}, on_delivery=lambda error, _: errors.append(error))
        producer.flush(PATIENCE)
        assert errors == [None] * len(values), errors

    def consumer(self, mode):
        consumer = ShareConsumer({**self.config, "group.id": self.name, "share.acknowledgement.mode": mode})
        consumer.subscribe([self.name])
        return closing(consumer)

    def expect_finished(self):
        """A new consumer receives a new record and nothing else."""
        self.send(["end"])
        with self.consumer("implicit") as consumer:
            assert [delivery(message) for message in receive(consumer)] == [("end", 1)]


def receive(consumer):
    messages = wait_for("records", lambda: list(consumer.poll(0.2)), PATIENCE, interval=0)
    assert not any(message.error() for message in messages), [message.error() for message in messages]
    return messages


def commit(consumer):
    results = consumer.commit_sync(PATIENCE)
    assert results and not any(results.values()), results


def delivery(message):
    return message.value().decode(), message.delivery_count()


def test_confluent_implicit(queue):
    sent = {codec: [f"{codec} {number} {'compressible ' * 10}" for number in range(200)] for codec in CODECS}
    for codec, values in sent.items():
        queue.send(values, codec)
    expected = [((value, 1), value.encode(), [("codec", codec.encode())]) for codec, values in sent.items() for value in values]
    received = []
    with queue.consumer("implicit") as consumer:
        while len(received) < len(expected):
            received += [(delivery(message), message.key(), message.headers()) for message in receive(consumer)]
        commit(consumer)
    assert received == expected
    queue.expect_finished()


def test_confluent_explicit(queue):
    types = {"accept": AcknowledgeType.ACCEPT, "release": AcknowledgeType.RELEASE, "reject": AcknowledgeType.REJECT}
    queue.send(list(types))
    received = []
    with queue.consumer("explicit") as consumer:
        while len(received) < 7:
            for message in receive(consumer):
                received.append(delivery(message))
                consumer.acknowledge(message, types[message.value().decode()])
            commit(consumer)
    assert sorted(received) == [("accept", 1), ("reject", 1), *(("release", count) for count in range(1, 6))], received
    queue.expect_finished()


def test_confluent_two_consumers(queue):
    with queue.consumer("explicit") as first, queue.consumer("explicit") as second:
        held = {}
        for value, consumer in (("first", first), ("second", second)):
            queue.send([value])
            (held[consumer],) = receive(consumer)
            assert delivery(held[consumer]) == (value, 1)
        for consumer, message in held.items():
            consumer.acknowledge(message)
            commit(consumer)
    queue.expect_finished()


def test_console_consumer(queue, java):
    def console(*options):
        command = [*java, "org.apache.kafka.tools.consumer.ConsoleShareConsumer", "--bootstrap-server", queue.bootstrap,
                   "--topic", queue.name, "--group", queue.name, "--formatter-property", "print.delivery=true", *options]
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=2 * PATIENCE).stdout.splitlines()

    queue.send(["job"])
    for count, options in enumerate((["--release"], []), start=1):
        lines = console("--max-messages", "1", *options)
        assert lines == [f"Delivery:{count}\tjob"], lines
    queue.expect_finished()
