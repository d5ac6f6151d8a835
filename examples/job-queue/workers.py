"""A SQL worker and a Kafka share consumer of the group `mailers` each take one job from the topic `emails`."""

import os
import time

import psycopg
from confluent_kafka import ShareConsumer

with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as db:
    receive = "SELECT receipt, convert_from(value, 'UTF8') FROM queue.metadata_queue_receive('mailers', 'emails')"
    while not (job := db.execute(receive).fetchone()):
        time.sleep(0.2)
    receipt, subject = job
    # The result and the acknowledgment commit together.
    with db.transaction():
        db.execute("INSERT INTO sent (subject) VALUES (%s)", (subject,))
        db.execute("SELECT queue.metadata_queue_ack(%s)", (receipt,))
    print("SQL worker:", subject)

consumer = ShareConsumer({"bootstrap.servers": "kafka:9092", "group.id": "mailers"})
consumer.subscribe(["emails"])
while not (messages := list(consumer.poll(1.0))):
    pass
for message in messages:
    print("Share consumer:", (message.value() or b"").decode())
consumer.commit_sync()
consumer.close()
