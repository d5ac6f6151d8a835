"""Clients that write and work continuously, and record the outcome of each write."""

import contextlib
import http.client
import itertools
import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import psycopg2
from confluent_kafka import KafkaException
from harness.wait import TIMEOUT, wait_for

PAUSE = 0.1


@dataclass
class Write:
    """Records that are stored together or not at all."""

    values: list
    started: float
    acknowledged: float = None
    aborted: bool = False


@dataclass
class Registration:
    id: int
    text: str
    #: The gateway process that returned the ID.
    process: object
    write: Write


class Traffic:
    #: They write to the topic "t".
    WRITERS = ("idempotent", "transactional", "sql", "pgqueue")

    def __init__(self, deployment):
        self.deployment = deployment
        deployment.postgres.sql("CREATE TABLE sent (job text); CREATE TABLE done (job text)")
        self.writes = {writer: [] for writer in (*self.WRITERS, "schemas", "jobs")}
        #: The acknowledgements of the pgQueue worker, and all values that it received.
        self.worked, self.received = [], set()
        self.registrations, self.finished_jobs, self.failed_transactions = [], set(), []
        self.writers_stop, self.worker_stops = threading.Event(), threading.Event()
        self.pool = ThreadPoolExecutor(len(self.writes) + 2)
        self.writers = [self.pool.submit(getattr(self, writer)) for writer in self.writes]
        self.workers = [self.pool.submit(self.work), self.pool.submit(self.work_on_jobs)]

    def progress(self):
        """Waits until a new write of every writer is acknowledged and the workers have received theirs. Returns the values
        that were written to "t"."""
        counts = {writer: len(writes) for writer, writes in self.writes.items()}

        def acknowledged(writer):
            return next((write for write in self.writes[writer][counts[writer] :] if write.acknowledged), None)

        for writer in self.writes:
            self.wait_for(f"the {writer} writer", lambda writer=writer: acknowledged(writer))
        values = [value for writer in self.WRITERS for value in acknowledged(writer).values]
        self.wait_for(f"the pgQueue worker to receive {values}", lambda: all(value in self.received for value in values))
        self.wait_for("the SQL worker", lambda: acknowledged("jobs").values[0] in self.finished_jobs)
        return values

    def wait_for(self, description, condition):
        """Raises the exception of any client that fails meanwhile."""

        def is_met():
            for task in [*self.writers, *self.workers]:
                if task.done():
                    task.result()
            return condition()

        wait_for(description, is_met)

    def stop_writers(self):
        self.writers_stop.set()
        for writer in self.writers:
            writer.result()

    def close(self):
        self.writers_stop.set()
        self.worker_stops.set()
        self.pool.shutdown()

    def each_write(self, writer, records, pause=2 * PAUSE):
        for number in itertools.count():
            if self.writers_stop.wait(pause):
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
        for number, write in self.each_write("transactional", 2, PAUSE):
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
                self.failed_transactions.append(failure.args[0])
                print(time.strftime("%T"), "a transaction failed:", failure.args[0].name(), flush=True)
                producer = None

    def reconnecting(self, connect, items, handle):
        """Handles each item on one connection, and replaces that after an error."""
        with contextlib.ExitStack() as opened:
            connection = None
            for item in items:
                try:
                    connection = connection or opened.enter_context(connect())
                    handle(connection, item)
                except psycopg2.Error:
                    connection = None
                    with contextlib.suppress(psycopg2.Error):
                        opened.close()

    @contextlib.contextmanager
    def cursor(self):
        with contextlib.closing(self.deployment.postgres.connect()) as connection:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute("SET synchronous_commit = on")
            yield cursor

    def sql(self):
        def send(cursor, item):
            _, write = item
            statement = "SELECT queue.metadata_queue_send('t', v, convert_to(v, 'UTF8')) FROM unnest(%s) v"
            cursor.execute(statement, [write.values])
            write.acknowledged = time.monotonic()

        self.reconnecting(self.cursor, self.each_write("sql", 2), send)

    def pgqueue(self):
        def enqueue(queue, item):
            _, write = item
            queue.enqueue("t", write.values[0], write.values[0].encode())
            write.acknowledged = time.monotonic()

        self.reconnecting(self.deployment.queue, self.each_write("pgqueue", 1), enqueue)

    def schemas(self):
        """Registers schemas on each gateway in turn, ten versions per subject."""
        for number, write in self.each_write("schemas", 1, 5 * PAUSE):
            node = self.deployment.nodes[number % len(self.deployment.nodes)]
            text = json.dumps({"type": "record", "name": "R", "doc": write.values[0], "fields": []}, separators=",:")
            process = node.process
            with contextlib.suppress(OSError, http.client.HTTPException):
                response = node.request("POST", f"/subjects/s{number // 10}/versions", {"schema": text})
                assert "id" in response or response["error_code"] in (500, 503, 50001, 50002), response
                if "id" in response:
                    write.acknowledged = time.monotonic()
                    self.registrations.append(Registration(response["id"], text, process, write))

    def jobs(self):
        """The table `sent` has the jobs whose transactions have survived."""

        def send(cursor, item):
            number, write = item
            cursor.execute(
                "INSERT INTO sent VALUES (%(job)s); SELECT queue.metadata_queue_send_text('jobs', NULL, %(job)s, "
                "priority => %(priority)s, delay => %(delay)s::interval)",
                {"job": write.values[0], "priority": number % 10, "delay": None if number % 3 else "300 ms"},
            )
            write.acknowledged = time.monotonic()

        self.reconnecting(self.cursor, self.each_write("jobs", 1, 3 * PAUSE), send)

    def work_on_jobs(self):
        """Retries every fifth job once, and records each in the table `done` together with its acknowledgment."""

        def receive(cursor, _):
            cursor.execute(
                "SELECT receipt, convert_from(value, 'UTF8'), delivery_count "
                "FROM queue.metadata_queue_receive('sql-workers', 'jobs', 20, '2 seconds')"
            )
            for receipt, job, deliveries in cursor.fetchall():
                if deliveries == 1 and job.endswith(("0", "5")):
                    cursor.execute("SELECT queue.metadata_queue_nack(%s::text)", [receipt])
                else:
                    cursor.execute("INSERT INTO done VALUES (%s); SELECT queue.metadata_queue_ack(%s::text)", [job, receipt])
                    self.finished_jobs.add(job)

        self.reconnecting(self.cursor, iter(lambda: self.worker_stops.wait(3 * PAUSE), True), receive)

    def work(self):
        while not self.worker_stops.is_set():
            with contextlib.suppress(psycopg2.Error), self.deployment.queue() as queue:
                # Gateways move the offsets of registered groups past aborted transactions.
                queue.repository.register_consumer(queue.connection, "workers", queue.topic_id("t"))
                while not self.worker_stops.wait(3 * PAUSE):
                    messages = queue.receive("t", "workers", visible_after=2)
                    values = [message.payload.decode() for message in messages]
                    self.received.update(values)
                    write = Write(values, time.monotonic())
                    queue.commit("workers", messages)
                    write.acknowledged = time.monotonic()
                    self.worked.append(write)
            time.sleep(PAUSE)
