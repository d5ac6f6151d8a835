"""One librdkafka producer whose records are parts of transactions: `producer.py BOOTSTRAP TOPIC SIZE RECORDS EACH`.

EACH is how many records a transaction has; 0: an idempotent producer without transactions. Prints records per second, from
the first one to the end of the last transaction. Run by the environment of requirements.txt.
"""

import sys
import time

from confluent_kafka import Producer


def main():
    bootstrap, topic = sys.argv[1:3]
    size, records, each = map(int, sys.argv[3:])
    settings = {"transactional.id": topic, "transaction.timeout.ms": 600_000} if each else {"enable.idempotence": True}
    producer = Producer({"bootstrap.servers": bootstrap, "linger.ms": 5, **settings})
    if each:
        producer.init_transactions()
        producer.begin_transaction()
    # One unmeasured record, so that neither mode is timed while it connects and waits for metadata or a producer ID.
    producer.produce(topic, bytes(size))
    producer.flush()
    if each:
        producer.commit_transaction()
    value, started = bytes(size), time.monotonic()
    for first in range(0, records, each or records):
        if each:
            producer.begin_transaction()
        for _ in range(min(each or records, records - first)):
            while True:
                try:
                    producer.produce(topic, value)
                    break
                except BufferError:
                    producer.poll(0.01)
        if each:
            producer.commit_transaction()
    if producer.flush():
        sys.exit("not all of it was acknowledged")
    print(records / (time.monotonic() - started))


if __name__ == "__main__":
    main()
