"""A transactional producer that aborts some of its transactions, which leaves gaps in the queues."""

import time

from confluent_kafka import KafkaException
from kafka_producer import new_producer, produce_batch

TIMEOUT = 10


def run(journal, bootstrap, _database_url):
    while not journal.is_draining():
        producer = new_producer(bootstrap, {"transactional.id": "producer", "transaction.timeout.ms": TIMEOUT * 1000})
        try:
            producer.init_transactions(TIMEOUT)
            while not journal.is_draining():
                transact(journal, producer)
        except KafkaException as error:
            print(f"replacing the producer: {error}", flush=True)
            producer.purge()


def transact(journal, producer):
    producer.begin_transaction()
    records = [record for _ in range(2) for record in produce_batch(journal, producer, None)]
    producer.flush(TIMEOUT)
    if journal.chance(0.3):
        journal.write("aborted", records=records)
        producer.abort_transaction(TIMEOUT)
    else:
        producer.commit_transaction(TIMEOUT)
        journal.write("sent", records=records)
    time.sleep(0.5)
