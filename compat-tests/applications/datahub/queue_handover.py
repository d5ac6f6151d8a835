"""pgQueue workers take a group over from SQL workers and share consumers, and hand it back (docs/design/queues.md section 6).

GROUP_TURNS=N makes the tests longer."""

import random
import time
from collections import Counter
from contextlib import closing

import psycopg2
from tally import test
from one_group import PARTITIONS, PATIENCE, TURNS, Log, wait
from queue_readers import ShareWorker, SqlWorker
from sides import Queue

PRIORITIES = (5, 0, 5, 9, 3, 5, 7)
#: In seconds.
SHORT_LEASE = 2


def priority_of(index):
    return PRIORITIES[index % len(PRIORITIES)]


def record_of(message):
    return message.partition, message.seq


def all_records(log):
    return {(partition, seq) for partition, end in log.ends().items() for seq in range(1, end + 1)}


class Turns:
    """Checks every delivery against the records that are finished or that another worker holds."""

    def __init__(self, log, queue):
        self.log, self.queue, self.random = log, queue, random.Random(1)
        self.finished = set()
        #: The pgQueue worker's messages with a long lease, and the earliest end of each lease that it has abandoned.
        self.leased, self.abandoned = [], {}

    def write(self):
        self.log.enqueue(self.queue, 60, priority_of)
        self.log.produce(30)

    def check(self, records, in_flight=()):
        now, records = time.monotonic(), set(records)
        assert not records & self.finished, f"repeated: {sorted(records & self.finished)}"
        held = {*in_flight, *map(record_of, self.leased), *(record for record, end in self.abandoned.items() if end > now)}
        assert not records & held, f"delivered while another worker holds them: {sorted(records & held)}"

    def some(self, items):
        """Leaves out the first item, so that the others are finished out of order."""
        return [item for item in items[1:] if self.random.random() < 0.7]

    def lease(self, partition, seconds=600, in_flight=()):
        messages = self.queue.receive(self.log.topic, self.log.group, 10, visible_after=seconds, partitions=[partition])
        self.check(map(record_of, messages), in_flight)
        return messages

    def commit(self, messages):
        assert self.queue.commit(self.log.group, messages) == len(messages)
        self.finished.update(map(record_of, messages))

    def pgqueue_turn(self):
        """Leaves acknowledged messages above the offset, and live leases. Those of the last partition are left to expire."""
        self.write()
        for partition in range(PARTITIONS):
            abandons = partition == PARTITIONS - 1
            asked, messages = until(f"pgQueue to take partition {partition}", self.lease, partition, SHORT_LEASE if abandons else 600)
            self.commit(self.some(messages))
            kept = [message for message in messages if record_of(message) not in self.finished]
            if abandons:
                self.abandoned.update(dict.fromkeys(map(record_of, kept), asked + SHORT_LEASE))
            else:
                self.leased += kept

    def receive(self, reader):
        _, records = until(f"a {type(reader).__name__} to get records", reader.receive)
        self.check(records)
        return records

    def settle(self, reader, accepted):
        reader.settle(accepted)
        self.finished.update(accepted)

    def reader_turn(self, kind):
        """Leaves records accepted out of order and released. The last ones are in flight until the reader closes."""
        with closing(kind(self.log.context, self.log.topic, self.log.group)) as reader:
            for _ in range(2):
                self.settle(reader, self.some(self.receive(reader)))
            self.finish_leases()
            in_flight = self.receive(reader)
            for partition in {partition for partition, _ in in_flight}:
                assert not self.lease(partition, in_flight=in_flight), f"pgQueue took partition {partition} with records in flight"

    def finish_leases(self):
        """The pgQueue worker acknowledges after the reader has taken over."""
        leased, self.leased = self.leased, []
        self.commit(leased)

    def last_turn(self, kind):
        with closing(kind(self.log.context, self.log.topic, self.log.group)) as reader:
            self.settle(reader, self.receive(reader))
            self.finish_leases()
            while all_records(self.log) - self.finished:
                self.settle(reader, self.receive(reader))
            wait(lambda: self.log.offsets() == self.log.ends(), "the offsets at the ends of the partitions")
            assert not reader.receive()


def until(description, function, *arguments):
    """Returns the time before the first call with a result that is not empty, and that result."""
    found = []

    def call():
        found[:] = time.monotonic(), function(*arguments)
        return found[1]

    wait(call, description)
    return found


@test(kafka=True)
def pgqueue_takes_turns_with_sql_workers_and_share_consumers(context):
    with Log(context, "queue-turns") as log, Queue(context, PARTITIONS) as queue:
        turns = Turns(log, queue)
        turns.pgqueue_turn()
        for turn in range(TURNS // 2):
            turns.reader_turn((ShareWorker, SqlWorker)[turn % 2])
            turns.pgqueue_turn()
        turns.last_turn(SqlWorker)


@test(kafka=True)
def queue_readers_come_and_go_while_pgqueue_works(context):
    accepted = []

    def work(readers):
        counts = Counter()

        def step():
            for reader in readers:
                records = reader.receive()
                reader.settle(records)
                accepted.extend(records)
                counts[reader] += len(records)
            return all(counts[reader] >= 30 for reader in readers)

        try:
            wait(step, "records for every reader", consumers=[worker])
        finally:
            for reader in readers:
                reader.close()

    def counts():
        return Counter(accepted + [(done.partition, done.seq) for done in worker.processed])

    def is_finished():
        return counts().keys() == all_records(log) and log.offsets() == log.ends()

    with Log(context, "queue-concurrent") as log, Queue(context, PARTITIONS) as queue:
        worker = log.worker()
        for turn in range(TURNS // 2):
            log.enqueue(queue, 60, priority_of)
            with log.writers():
                work([kind(context, log.topic, log.group) for kind in ((SqlWorker,), (ShareWorker, SqlWorker))[turn % 2]])
            log.enqueue(queue, 60, priority_of)
            wait(is_finished, "pgQueue to finish every record", consumers=[worker])
        worker.finish(PATIENCE)
        repeated = sorted(record for record, count in counts().items() if count > 1)
        assert not repeated, f"repeated: {repeated[:20]}"


class PausingConnection(psycopg2.extensions.connection):
    """Calls `before_commit` once, inside the next transaction that has written something."""

    before_commit = None

    def commit(self):
        with self.cursor() as cursor:
            cursor.execute("select pg_current_xact_id_if_assigned()")
            if self.before_commit and cursor.fetchone()[0]:
                self.before_commit = self.before_commit()
        super().commit()


@test(kafka=True)
def the_first_receive_of_a_group_excludes_a_concurrent_pgqueue_poll(context):
    with Log(context, "queue-first") as log, Queue(context, PARTITIONS) as queue:
        log.enqueue(queue, 6)
        # The SQL worker receives while pgQueue's poll has not committed.
        received, sql_worker = [], SqlWorker(context, log.topic, log.group)
        queue.connection.close()
        queue.connection = psycopg2.connect(context.database_url, connection_factory=PausingConnection)
        queue.connection.before_commit = lambda: received.append(sql_worker.receive())
        leased = set(map(record_of, queue.receive(log.topic, log.group)))
        assert leased == all_records(log) and received == [[]], (leased, received)
        # In another group, pgQueue polls while the SQL worker has not committed.
        with closing(context.connect()) as connection, connection.cursor() as cursor:
            cursor.execute(f'select from "{context.schema}".{context.prefix}_receive(%s, %s, 6)', (f"{log.group}-2", log.topic))
            assert cursor.rowcount == 6
            assert not queue.receive(log.topic, f"{log.group}-2")
