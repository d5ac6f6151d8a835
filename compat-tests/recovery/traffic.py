"""Clients that write and work continuously, and record the outcome of each write."""

import contextlib
import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import psycopg2
from confluent_kafka import KafkaException
from server import TIMEOUT, wait_for

PAUSE = 0.1


@dataclass
class Write:
    """Records that are stored together or not at all."""

    values: list
    started: float
    acknowledged: float = None
    aborted: bool = False


class Traffic:
    WRITERS = ("idempotent", "transactional", "sql", "pgqueue")

    def __init__(self, deployment):
        self.deployment = deployment
        self.writes = {writer: [] for writer in self.WRITERS}
        #: The acknowledgements of the pgQueue worker, and all values that it received.
        self.worked, self.received = [], set()
        self.writers_stop, self.worker_stops = threading.Event(), threading.Event()
        self.pool = ThreadPoolExecutor(len(self.WRITERS) + 1)
        self.writers = [self.pool.submit(getattr(self, writer)) for writer in self.WRITERS]
        self.worker = self.pool.submit(self.work)

    def progress(self):
        """Waits until a new write of every writer is acknowledged, and returns their values."""
        counts = {writer: len(writes) for writer, writes in self.writes.items()}

        def acknowledged(writer):
            for task in [*self.writers, self.worker]:
                if task.done():
                    task.result()
            return next((write for write in self.writes[writer][counts[writer] :] if write.acknowledged), None)

        for writer in self.WRITERS:
            wait_for(f"the {writer} writer", lambda writer=writer: acknowledged(writer))
        return [value for writer in self.WRITERS for value in acknowledged(writer).values]

    def stop_writers(self):
        self.writers_stop.set()
        for writer in self.writers:
            writer.result()

    def close(self):
        self.writers_stop.set()
        self.worker_stops.set()
        self.pool.shutdown()

    def each_write(self, writer, records):
        for number in itertools.count():
            if self.writers_stop.wait(PAUSE):
                return
            write = Write([f"{writer} {number * records + part}" for part in range(records)], time.monotonic())
            self.writes[writer].append(write)
            yield number, write

    def idempotent(self):
        producer = self.deployment.producer()
        for number, write in self.each_write("idempotent", 1):

            def delivered(error, _, write=write):
                assert error is None, error
                write.acknowledged = time.monotonic()

            producer.produce("t", write.values[0], partition=number % 2, on_delivery=delivered)
            producer.poll(0)
        assert producer.flush(TIMEOUT) == 0

    def transactional(self):
        producer = None
        for number, write in self.each_write("transactional", 2):
            try:
                if producer is None:
                    producer = self.deployment.producer({"transactional.id": "history"})
                    producer.init_transactions(TIMEOUT)
                producer.begin_transaction()
                for partition, value in enumerate(write.values):
                    producer.produce("t", value, partition=partition)
                    producer.flush(TIMEOUT)
                    time.sleep(PAUSE)
                if number % 4 == 3:
                    write.aborted = True
                    producer.abort_transaction(TIMEOUT)
                else:
                    producer.commit_transaction(TIMEOUT)
                    write.acknowledged = time.monotonic()
            except KafkaException as failure:
                write.aborted |= failure.args[0].txn_requires_abort()
                producer = None

    def sql(self):
        send = "SELECT {}_send('t', v, convert_to(v, 'UTF8')) FROM unnest(%s) v"
        for _, write in self.each_write("sql", 2):
            with contextlib.suppress(psycopg2.Error):
                self.deployment.postgres.sql(f"SET synchronous_commit = on; {send}", write.values)
                write.acknowledged = time.monotonic()

    def pgqueue(self):
        for _, write in self.each_write("pgqueue", 1):
            with contextlib.suppress(psycopg2.Error), self.deployment.queue() as queue:
                queue.enqueue("t", write.values[0], write.values[0].encode())
                write.acknowledged = time.monotonic()

    def work(self):
        while not self.worker_stops.is_set():
            with contextlib.suppress(psycopg2.Error), self.deployment.queue() as queue:
                while not self.worker_stops.wait(3 * PAUSE):
                    messages = queue.receive("t", "workers", visible_after=2)
                    values = [message.payload.decode() for message in messages]
                    self.received.update(values)
                    write = Write(values, time.monotonic())
                    queue.commit("workers", messages)
                    write.acknowledged = time.monotonic()
                    self.worked.append(write)
            time.sleep(PAUSE)
