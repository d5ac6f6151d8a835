"""confluent-kafka's share consumer, with explicit acknowledgments."""

import time

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer
from workload import ACCEPT, BACKOFF, CONFIRMED, GROUP, LOCK, REJECT, RELEASE, SUBSCRIPTIONS, record_id

TYPES = {ACCEPT: AcknowledgeType.ACCEPT, RELEASE: AcknowledgeType.RELEASE, REJECT: AcknowledgeType.REJECT}


def run(journal, bootstrap, _database_url, group=GROUP):
    # The client does not reveal which poll sent a fetch, so this is the only certain time before an acquisition.
    started = time.time()
    consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit",
                              "max.poll.records": journal.random.choice((5, 50)), "reconnect.backoff.max.ms": 500,
                              "topic.metadata.refresh.interval.ms": 1000, "fetch.wait.max.ms": 100})
    consumer.subscribe(list(SUBSCRIPTIONS[group]))
    while True:
        try:
            if messages := list(consumer.poll(0.5)):
                work(journal, consumer, messages, started)
        except KafkaException as error:
            if error.args[0].fatal():
                raise
            print(error, flush=True)


def work(journal, consumer, messages, started):
    received, records, deliveries = time.time(), [], []
    for message in messages:
        assert not message.error(), message.error()
        position = [message.topic(), message.partition(), message.offset()]
        records.append(record_id(message.value().decode(), position))
        deliveries.append(journal.write("delivery", record=records[-1], count=message.delivery_count(), asked=started,
                                        position=position, received=received))
    time.sleep(LOCK * journal.random.uniform(0.9, 1.4) if journal.chance(0.03) else journal.random.uniform(0, 0.1))
    attempts = {}
    for message, record, delivery in zip(messages, records, deliveries):
        action = journal.choose_action(record)
        attempt = journal.attempt([delivery], action, "confluent-kafka", BACKOFF if action == RELEASE else 0)
        attempts.setdefault((message.topic(), message.partition()), []).append(attempt)
        consumer.acknowledge(message, TYPES[action])
    for partition, error in consumer.commit_sync(30.0).items():
        # The client reports its own errors too, so the outcome of a failed commit remains unknown.
        if error is None:
            for attempt in attempts.get((partition.topic, partition.partition), ()):
                journal.outcome(attempt, CONFIRMED)
