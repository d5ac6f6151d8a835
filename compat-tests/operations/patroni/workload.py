"""confluent-kafka clients that run throughout the faults: two producers, a transactional copier and a consumer group.

All timeouts and backoffs have librdkafka's defaults.
"""

import faulthandler
import itertools
import logging
import threading
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from history import INPUT, OUTPUT, PARTITIONS, PRODUCERS, Event, History, Record, Transaction
from harness.wait import TIMEOUT, wait_for

#: Seconds between two records of one producer for one partition.
PRODUCE_INTERVAL = 0.05
TRANSACTION_INTERVAL = 0.2
ABORT_EVERY = 10
COPIER = "copier"
LOG = logging.getLogger("clients")


def record_of(message):
    return Record(message.topic(), message.partition(), message.offset(), message.value().decode())


class Workload:
    def __init__(self, bootstrap):
        self.config = {"bootstrap.servers": bootstrap, "logger": LOG}
        self.history, self.failures = History(), []
        self.stop_producing, self.stop_consuming = threading.Event(), threading.Event()
        self.producers = [self._start(self._produce, name) for name in PRODUCERS]
        self.consumers = [self._start(self._copy), self._start(self._consume), self._start(self._consume)]

    def _start(self, function, *arguments):
        def run():
            try:
                function(*arguments)
            except Exception as error:
                LOG.exception("%s failed", function.__name__)
                self.failures.append(error)

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def wait_for(self, description, condition):
        """Also fails as soon as a client has failed."""
        try:
            result = wait_for(description, lambda: self.failures or condition(), interval=0.2)
        except AssertionError:
            # Shows the call in which a client is stuck.
            faulthandler.dump_traceback()
            raise
        assert not self.failures, self.failures
        return result

    def finish(self):
        """Stops producing, lets the other clients catch up, and stops them."""
        self.stop_producing.set()
        self.wait_for("the producers to flush", lambda: not any(thread.is_alive() for thread in self.producers))
        expected = 2 * len(self.history.acknowledged)
        self.wait_for("the consumers to catch up", lambda: len({event.record for event in self.history.consumed[:]}) >= expected)

    def close(self):
        self.stop_producing.set()
        self.stop_consuming.set()
        for thread in (*self.producers, *self.consumers):
            thread.join(TIMEOUT)

    def _consumer(self, group, **config):
        return Consumer({**self.config, "group.id": group, "client.id": group, "auto.offset.reset": "earliest", **config})

    def _produce(self, name):
        def delivered(error, message):
            if error:
                self.failures.append(error)
            else:
                self.history.acknowledged.append(Event(time.time(), record_of(message)))

        producer = Producer({**self.config, "client.id": f"producer-{name}", "enable.idempotence": True})
        for sequence in itertools.count():
            if self.stop_producing.is_set():
                break
            for partition in range(PARTITIONS):
                producer.produce(INPUT, f"{name} {sequence}", partition=partition, on_delivery=delivered)
            next_round = time.monotonic() + PRODUCE_INTERVAL
            while (remaining := next_round - time.monotonic()) > 0.001:
                producer.poll(remaining)
        assert producer.flush(TIMEOUT) == 0

    def _consume(self):
        consumer = self._consumer("readers")
        consumer.subscribe([INPUT, OUTPUT])
        while not self.stop_consuming.is_set():
            message = consumer.poll(0.2)
            if message is not None and message.error():
                LOG.warning("reader: %s", message.error())
            elif message is not None:
                self.history.consumed.append(Event(time.time(), record_of(message)))
        consumer.close()

    def _copy(self):
        consumer = self._consumer(COPIER, **{"enable.auto.commit": False})
        consumer.subscribe([INPUT])
        producer = Producer({**self.config, "client.id": "copier-producer", "transactional.id": COPIER})
        retry(producer.init_transactions)
        while not self.stop_consuming.is_set():
            producer.poll(0)
            records = [record_of(message) for message in consumer.consume(1000, TRANSACTION_INTERVAL) if not message.error()]
            if records and not self._copy_in_transaction(records, consumer, producer):
                for partition, offset in {record.partition: record.offset for record in reversed(records)}.items():
                    rewind(consumer, partition, offset)
        consumer.close()

    def _copy_in_transaction(self, records, consumer, producer):
        """Returns whether the transaction was committed. A fatal error, such as fencing, fails the test."""
        transaction = Transaction(len(self.history.transactions), len(records))
        self.history.transactions.append(transaction)
        ends = {record.partition: record.offset + 1 for record in records}
        offsets = [TopicPartition(INPUT, partition, end) for partition, end in ends.items()]
        try:
            producer.begin_transaction()
            for record in records:
                producer.produce(OUTPUT, f"{transaction.number} {record.value}", partition=record.partition)
            retry(lambda timeout: producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), timeout))
            if transaction.number % ABORT_EVERY != ABORT_EVERY - 1:
                retry(producer.commit_transaction)
                transaction.committed = time.time()
                return True
            # Otherwise the abort would discard the records before they are sent.
            producer.flush(TIMEOUT)
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
            LOG.warning("aborting transaction %d: %s", transaction.number, failure)
        retry(producer.abort_transaction)
        transaction.aborted = True
        return False

    def read_topics(self):
        """All committed records of both topics, each partition in offset order."""
        consumer = self._consumer("checker", **{"enable.auto.commit": False, "enable.partition.eof": True})
        unfinished = set(itertools.product((INPUT, OUTPUT), range(PARTITIONS)))
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for topic, partition in unfinished])
        records = []
        while unfinished:
            message = consumer.poll(TIMEOUT)
            assert message is not None, f"timed out reading {unfinished}"
            if message.error():
                assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
                unfinished.discard((message.topic(), message.partition()))
            else:
                records.append(record_of(message))
        consumer.close()
        return records

    def copier_offsets(self):
        consumer = self._consumer(COPIER, **{"enable.auto.commit": False})
        committed = consumer.committed([TopicPartition(INPUT, partition) for partition in range(PARTITIONS)], TIMEOUT)
        consumer.close()
        return {each.partition: each.offset for each in committed}


def retry(operation):
    """Calls a transactional operation with a timeout until it succeeds or fails with an error that is not retriable."""
    while True:
        try:
            return operation(TIMEOUT)
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise
            LOG.warning("retrying: %s", failure)


def rewind(consumer, partition, offset):
    """A partition that was revoked needs no seek, because its next owner starts at the committed offset."""
    if any(each.partition == partition for each in consumer.assignment()):
        consumer.seek(TopicPartition(INPUT, partition, offset))
