"""Gateways that serve the schema registry, and plain Kafka access to them."""

import contextlib
import time
from dataclasses import dataclass, field
from urllib.parse import urlsplit

import psycopg2
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from confluent_kafka.schema_registry import SchemaRegistryClient
from orders import WORK
from harness.gateway import Gateway, dev_gateway
from harness.ports import free_address

TIMEOUT_SECONDS = 30


@dataclass(frozen=True)
class Server:
    binary: str
    database_url: str
    bootstrap: str
    registry_url: str
    kafka_config: dict = field(default_factory=dict)

    def registry(self, path="", config=None):
        """A new client, so that no response comes from an earlier client's cache."""
        return SchemaRegistryClient({"url": self.registry_url + path, **(config or {})})

    def _config(self):
        return {"bootstrap.servers": self.bootstrap, "log_level": 3, **self.kafka_config}

    def create_topic(self, topic, configs=None):
        admin = AdminClient(self._config())
        admin.create_topics([NewTopic(topic, 1, config=configs or {})])[topic].result(TIMEOUT_SECONDS)

    def try_produce(self, topic, value, headers=None, key=None):
        """Sends one record in its own batch, and returns the error's name or None."""
        producer, errors = Producer({**self._config(), "linger.ms": 0}), []
        producer.list_topics(topic, TIMEOUT_SECONDS)
        producer.produce(topic, value, key, partition=0, headers=headers, on_delivery=lambda error, _: errors.append(error))
        producer.flush(TIMEOUT_SECONDS)
        assert errors, "the record was neither acknowledged nor rejected"
        return errors[0] and errors[0].name()

    def produce(self, topic, value, headers=None, key=None):
        error = self.try_produce(topic, value, headers, key)
        assert error is None, error

    def consume(self, topic):
        """All records of a topic with one partition."""
        config = {**self._config(), "group.id": topic, "enable.auto.commit": False, "fetch.wait.max.ms": 10}
        with contextlib.closing(Consumer(config)) as consumer:
            _, end = consumer.get_watermark_offsets(TopicPartition(topic, 0), TIMEOUT_SECONDS)
            consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
            records, deadline = [], time.monotonic() + TIMEOUT_SECONDS
            while len(records) < end:
                assert time.monotonic() < deadline, f"received {len(records)} of {end} records"
                records += consumer.consume(end - len(records), 0.1)
            assert not any(record.error() for record in records), [record.error() for record in records]
            return records

    @contextlib.contextmanager
    def separate_gateway(self, database, scheme=""):
        """`serve` on a new database of the same PostgreSQL server. `scheme` is the prefix of its Kafka listener."""
        with contextlib.closing(psycopg2.connect(self.database_url)) as connection:
            connection.autocommit = True
            connection.cursor().execute(f"CREATE DATABASE {database}")
        url = urlsplit(self.database_url)._replace(path=f"/{database}").geturl()
        kafka, registry = free_address(), free_address()
        arguments = ["serve", "--database-url", url, "--schema-registry-listen", registry]
        with Gateway(self.binary, arguments, WORK / f"{database}.log", scheme + kafka):
            yield Server(self.binary, url, kafka, f"http://{registry}")


@contextlib.contextmanager
def dev_server(binary):
    registry = free_address()
    options = ("--schema-registry-listen", registry, "--group-initial-rebalance-delay-ms", "0")
    with dev_gateway(binary, WORK / "gateway.log", options) as (gateway, database_url):
        yield Server(binary, database_url, gateway.kafka, f"http://{registry}")
