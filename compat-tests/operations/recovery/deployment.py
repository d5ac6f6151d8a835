"""Gateways on a private PostgreSQL, and clients of the topic "t"."""

import json
import logging
import os
import subprocess
import threading
import time
import unittest
import urllib.error
import urllib.request

from confluent_kafka import Consumer, Producer, TopicPartition
from harness.gateway import Gateway
from harness.ports import free_address
from harness.wait import TIMEOUT, wait_for
from server import RestorablePostgres
from sides import Context, Queue

BINARY = os.environ["GATEWAY"]
#: Clients log every disconnect.
QUIET = logging.getLogger("kafka")
QUIET.disabled = True


class Node(Gateway):
    """A gateway with a schema registry."""

    def __init__(self, arguments, log):
        self.registry = free_address()
        super().__init__(BINARY, [*arguments, "--schema-registry-listen", self.registry], log)

    def request(self, method, path, body=None):
        """Calls the schema registry. The response has `error_code` after an error."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://{self.registry}{path}", data, method=method)
        request.add_header("Content-Type", "application/json")
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            return json.load(error)


class Reader:
    """A consumer that polls in the background. `records` has the partition, offset and value of each delivery."""

    def __init__(self, consumer):
        self.consumer, self.records, self.epochs, self.times, self.errors = consumer, [], [], [], []
        self.received, self.stopping = set(), threading.Event()
        self.thread = threading.Thread(target=self._poll)
        self.thread.start()

    def _poll(self):
        while not self.stopping.is_set():
            message = self.consumer.poll(0.1)
            if message is not None and message.error():
                self.errors.append(message.error())
            elif message is not None:
                self.epochs.append(message.leader_epoch())
                self.times.append(time.monotonic())
                self.records.append((message.partition(), message.offset(), message.value().decode()))
                self.received.add(message.value().decode())

    def values(self):
        return [value for _, _, value in self.records]

    def until(self, *values):
        wait_for(f"the consumer to receive {values}", lambda: all(value in self.received for value in values))
        return self.values()

    def close(self):
        self.stopping.set()
        self.thread.join()
        self.consumer.close()


def numbered(prefix, count):
    return [f"{prefix}-{number}" for number in range(count)]


class Deployment(unittest.TestCase):
    def deploy(self, *options, gateways=1, partitions=1, failover=False, owner=None):
        self.postgres, self.partitions = RestorablePostgres().__enter__(), partitions
        self.addCleanup(self.postgres.__exit__)
        self.url = self.postgres.failover_url if failover else self.postgres.url("app")
        if owner:
            self.postgres.sql(f"CREATE ROLE {owner} LOGIN; ALTER DATABASE app OWNER TO {owner}")
            self.url = self.url.replace("postgres@", f"{owner}@")
        arguments = ["serve", "--database-url", self.url, "--topic", f"t:{partitions}", *options]
        arguments += ["--coordinator-lease-ms", "3000", "--group-initial-rebalance-delay-ms", "0"]
        self.nodes = [
            Node([*arguments, "--node-id", str(number)], self.postgres.directory / f"gateway-{number}.log")
            for number in range(1, gateways + 1)
        ]
        self.start_nodes()

    def start_nodes(self):
        for node in self.nodes:
            node.start()
            self.addCleanup(node.kill)
        bootstrap = ",".join(node.kafka for node in self.nodes)
        self.client = {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 500, "logger": QUIET}

    def without_gateways(self, *actions):
        for node in self.nodes:
            node.kill()
        for action in actions:
            action()
        for node in self.nodes:
            node.start()

    def command(self, name, url=None):
        command = [BINARY, name, "--database-url", url or self.url]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    def reader(self, reset="latest"):
        """Reads from offset 0. With "latest", an offset reset shows up as skipped records."""
        config = {"group.id": "reader", "enable.auto.commit": False, "auto.offset.reset": reset}
        consumer = Consumer({**self.client, **config})
        consumer.assign([TopicPartition("t", partition, 0) for partition in range(self.partitions)])
        reader = Reader(consumer)
        self.addCleanup(reader.close)
        return reader

    def producer(self, config=None):
        producer = Producer({**self.client, "enable.idempotence": True, **(config or {})})
        # Connects immediately, instead of at the next tick of librdkafka's timers.
        producer.list_topics("t", TIMEOUT)
        return producer

    def produce(self, values, producer=None, partition=0):
        """Sends the values as one batch and returns their offsets."""
        if producer is None:
            producer = self.producer({"enable.idempotence": False})
        reports = []
        for value in values:
            producer.produce("t", value, partition=partition, on_delivery=lambda *report: reports.append(report))
        producer.flush(TIMEOUT)
        self.assertEqual([error for error, _ in reports], [None] * len(values))
        return [message.offset() for _, message in reports]

    def send(self, values):
        self.postgres.sql("SELECT {}_send('t', 'k', convert_to(v, 'UTF8')) FROM unnest(%s) v", values)

    def queue(self):
        # With both hosts, libpq would connect to a logical subscriber while the primary restarts.
        url = f"{self.postgres.url('app')}?options=-csynchronous_commit%3Don"
        return Queue(Context(url, "queue", "metadata_queue", None), self.partitions)

    def enqueue(self, values):
        with self.queue() as queue:
            for value in values:
                queue.enqueue("t", "k", value.encode())

    def rows(self):
        return self.postgres.sql(
            "SELECT partition_id, enqueue_seq - 1, convert_from(payload, 'UTF8') FROM {}_message "
            "WHERE priority >= 0 AND topic_id = (SELECT id FROM {}_topic WHERE topic_name = 't') ORDER BY 1, 2"
        )

    def stored(self):
        return [value for _, _, value in self.rows()]
