"""The clients of the soak, each a process: it answers every line on its standard input with one of JSON.

    soak_clients.py produce BOOTSTRAP NAME TOPIC RATE      idempotent, RATE records a second of 200 bytes
    soak_clients.py follow BOOTSTRAP TOPIC GROUP PAUSE     a Kafka group; reads to the end, then waits for PAUSE seconds
    soak_clients.py work DATABASE_URL TOPIC GROUP          a pgQueue group, by DataHub's own client

`report` asks for what was done so far, `stop` for the same after everything that was begun is done.
Run in the environment of compat-tests/applications/datahub, which has both clients.

A record's key is one of a thousand of its producer; its value has the number of records that this key had
before and the producer's clock. So a reader finds for itself what is lost, doubled or out of order.
"""

import collections
import json
import os
import select
import struct
import sys
import time

from confluent_kafka import Consumer, Producer

KEYS = 1000
HEAD = struct.Struct(">QQ")
PADDING = b"." * (200 - HEAD.size)
TICK_SECONDS = 0.01
MOST_AT_ONCE = 1000
#: Of so many records one is timed.
TIMED = 8


class Errors(collections.Counter):
    """What librdkafka would tell the application, by name."""

    def __call__(self, error):
        self[error.name()] += 1


class Records:
    """Accounts for every record that a reader gets, and times some of them."""

    def __init__(self):
        self.next_offset, self.next_number = {}, {}
        #: By partition, when the last record was sent.
        self.sent = {}
        self.counts = {"records": 0, "again": 0, "lost": 0, "doubled": 0}
        self.milliseconds = []

    def take(self, partition, offset, key, value, now):
        number, sent = HEAD.unpack_from(value)
        self.sent[partition] = sent
        expected = self.next_offset.get(partition, 0)
        if offset < expected:
            # The same record once more, as after a rebalance: it was not committed.
            self.counts["again"] += 1
            return
        self.next_offset[partition] = offset + 1
        self.counts["records"] += 1
        if self.counts["records"] % TIMED == 0:
            self.milliseconds.append((now - sent) / 1e6)
        wanted = self.next_number.get(key, 0)
        if number < wanted:
            self.counts["doubled"] += 1
        else:
            self.counts["lost"] += number - wanted
            self.next_number[key] = number + 1

    def report(self):
        """Times are those since the last report."""
        times, self.milliseconds = sorted(self.milliseconds), []
        found = {f"p{share}_ms": round(times[len(times) * share // 100], 2) for share in (50, 99) if times}
        return {**self.counts, **found}


def asked(seconds):
    """The next line of the standard input, waiting for so long; None if there is none."""
    if not select.select([sys.stdin], [], [], max(seconds, 0))[0]:
        return None
    # Its end: whoever started us is gone.
    return sys.stdin.readline().strip() or "stop"


def serve(step, report, finish=lambda: None):
    """Steps until it is told to stop. A step returns for how many seconds there is nothing to do."""
    pause = 0
    while True:
        word = asked(pause)
        if word == "stop":
            finish()
        if word:
            print(json.dumps(report()), flush=True)
        if word == "stop":
            return
        pause = step()


def produce(bootstrap, name, topic, rate):
    errors, failed = Errors(), Errors()
    # With five requests under way and a batch that may go, librdkafka does not sleep until an answer comes. So there are
    # few batches, and where a core is free for that only.
    os.nice(5)
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "linger.ms": 100,
                         "delivery.report.only.error": True, "error_cb": errors})
    keys = [f"{name}-{index}".encode() for index in range(KEYS)]
    started, sent = time.monotonic(), 0

    def step():
        nonlocal sent
        now = time.time_ns()
        # Not all at once where it is late: each record has the time of its call.
        due = min(int((time.monotonic() - started) * int(rate)) - sent, MOST_AT_ONCE)
        for _ in range(due):
            try:
                producer.produce(topic, HEAD.pack(sent // KEYS, now) + PADDING, keys[sent % KEYS],
                                 on_delivery=lambda error, _: failed(error))
            except BufferError:
                break
            sent += 1
        producer.poll(0)
        return 0 if due == MOST_AT_ONCE else TICK_SECONDS

    serve(step, lambda: {"records": sent, "waiting": len(producer), "failed": failed, "errors": errors},
          lambda: producer.flush(120))


def follow(bootstrap, topic, group, pause):
    pause = float(pause)
    errors, records = Errors(), Records()
    settings = {"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest", "error_cb": errors}
    if pause:
        # Else it would read ahead while it waits, or wait a second for each megabyte.
        settings |= {"queued.max.messages.kbytes": 8192, "fetch.queue.backoff.ms": 1}
    consumer = Consumer(settings)
    consumer.subscribe([topic])
    awake = time.time_ns()

    def step():
        nonlocal awake
        first = consumer.poll(0.1)
        if first is None:
            return 0
        now = time.time_ns()
        for message in [first, *consumer.consume(1000, 0)]:
            if message.error():
                errors(message.error())
            else:
                records.take(message.partition(), message.offset(), message.key(), message.value(), now)
        if not pause or len(records.sent) < len(consumer.assignment()) or min(records.sent.values()) < awake:
            return 0
        awake = now + int(pause * 1e9)
        return pause

    serve(step, lambda: {**records.report(), "errors": errors}, consumer.close)


def work(database_url, topic, group):
    import psycopg2
    from sides import Context, Queue

    errors, records = collections.Counter(), Records()
    with Queue(Context(database_url, "queue", "metadata_queue", None)) as queue:
        registered = 0

        def step():
            try:
                return receive()
            except psycopg2.Error as error:
                errors[type(error).__name__] += 1
                queue.connection.rollback()
                return 0.2

        def receive():
            nonlocal registered
            if time.monotonic() - registered > 30:
                registered = time.monotonic()
                queue.repository.register_consumer(queue.connection, group, queue.topic_id(topic))
                queue.connection.commit()
            messages = queue.receive(topic, group, 100)
            now = time.time_ns()
            for message in messages:
                records.take(message.partition, message.seq - 1, message.key, message.payload, now)
            if messages:
                queue.commit(group, messages)
            return 0 if messages else 0.2

        serve(step, lambda: {**records.report(), "errors": errors})


if __name__ == "__main__":
    {"produce": produce, "follow": follow, "work": work}[sys.argv[1]](*sys.argv[2:])
