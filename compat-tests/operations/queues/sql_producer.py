"""Sends records with priorities and delays from SQL, and rolls some of its transactions back. It also observes retention."""

import time

from database import reconnecting
from workload import EXPIRING_TOPIC, GROUPS, KEYS, PARTITIONS, RETENTION

RETENTION_QUERY = """
    SELECT expired, ARRAY(SELECT b.log_start_seq - 1 FROM queue.metadata_queue_kafka_log_bounds b, queue.metadata_queue_topic t
                           WHERE t.id = b.topic_id AND t.topic_name = q.topic ORDER BY b.partition_id)
      FROM queue.metadata_queue_queues q WHERE topic = %s"""


def run(journal, _bootstrap, database_url):
    reconnecting(f"{database_url}?application_name=sql_producer", lambda cursor: send(journal, cursor))


def send(journal, cursor):
    random, records = journal.random, []
    time.sleep(0.1)
    if journal.is_draining():
        return
    if journal.chance(0.1):
        cursor.execute(RETENTION_QUERY, (EXPIRING_TOPIC,))
        expired, log_starts = cursor.fetchone()
        journal.write("retention", expired=expired, log_starts=log_starts, done=time.time())
    cursor.execute("BEGIN")
    for _ in range(random.randint(1, 6)):
        topic, key, priority = random.choice(list(GROUPS)), random.choice(KEYS), random.randrange(10)
        delay = random.choice((0, 0, 0.3, 3 * RETENTION if topic == EXPIRING_TOPIC else 1.5))
        records.append(journal.write("send", topic=topic, key=key, priority=priority, delay=delay, asked=time.time()))
        cursor.execute("SELECT queue.metadata_queue_send_text(%s, %s, %s, NULL, %s, %s, make_interval(secs => %s))",
                       (topic, key, records[-1], random.randrange(PARTITIONS), priority, delay))
    is_aborted = journal.chance(0.1)
    cursor.execute("ROLLBACK" if is_aborted else "COMMIT")
    journal.write("aborted" if is_aborted else "sent", records=records, done=time.time())
