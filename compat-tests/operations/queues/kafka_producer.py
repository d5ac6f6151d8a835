"""An idempotent producer. On the topics that store rows, headers give its records priorities and delays."""

import functools
import time

from confluent_kafka import Producer
from workload import DEFAULT_PRIORITY, KEYS, PARTITIONS, TOPICS


def new_producer(bootstrap, config):
    return Producer({"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 500, "enable.idempotence": True, **config})


def produce_batch(journal, producer, on_delivery):
    """Returns the records' IDs."""
    random, records = journal.random, []
    topic, partition = random.choice(TOPICS), random.randrange(PARTITIONS)
    for _ in range(random.randint(1, 20)):
        key, priority, delay, headers = random.choice(KEYS), DEFAULT_PRIORITY, 0, {}
        if topic != "batches" and random.random() < 0.5:
            priority, delay = random.randrange(10), random.choice((0, 0, 0.25, 1.5))
            headers = {"pgqueue.priority": str(priority), "pgqueue.delay.ms": str(round(delay * 1000))}
        records.append(journal.write("send", topic=topic, key=key, priority=priority, delay=delay, asked=time.time()))
        producer.produce(topic, records[-1], key, partition=partition, headers=headers, on_delivery=on_delivery)
    return records


def report(journal, error, message):
    if not error:
        journal.write("sent", records=[message.value().decode()], position=[message.partition(), message.offset()])


def run(journal, bootstrap, _database_url):
    producer = new_producer(bootstrap, {})
    while not journal.is_draining():
        produce_batch(journal, producer, functools.partial(report, journal))
        producer.flush()
        time.sleep(0.1)
