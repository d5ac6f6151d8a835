"""Sends records with priorities and delays from SQL, and rolls some of its transactions back."""

import time

from database import reconnecting
from workload import PARTITIONS, TOPICS


def run(journal, _bootstrap, database_url):
    reconnecting(f"{database_url}?application_name=sql_producer", lambda cursor: send(journal, cursor))


def send(journal, cursor):
    random, records = journal.random, []
    time.sleep(0.1)
    if journal.is_draining():
        return
    cursor.execute("BEGIN")
    for _ in range(random.randint(1, 6)):
        topic, priority, delay = random.choice(TOPICS), random.randrange(10), random.choice((0, 0, 0.3, 1.5))
        records.append(journal.write("send", topic=topic, priority=priority, delay=delay, asked=time.time()))
        cursor.execute("SELECT queue.metadata_queue_send_text(%s, NULL, %s, NULL, %s, %s, make_interval(secs => %s))",
                       (topic, records[-1], random.randrange(PARTITIONS), priority, delay))
    is_aborted = journal.chance(0.1)
    cursor.execute("ROLLBACK" if is_aborted else "COMMIT")
    journal.write("aborted" if is_aborted else "sent", records=records)
