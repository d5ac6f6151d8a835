"""Produces five orders, reads them in a consumer group, stores them in PostgreSQL and prints them."""

import os

import psycopg
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

SERVERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}

admin = AdminClient(SERVERS)
admin.create_topics([NewTopic("orders", num_partitions=3, replication_factor=1)])["orders"].result()

producer = Producer({**SERVERS, "enable.idempotence": True, "compression.type": "lz4"})
for number in range(1, 6):
    producer.produce("orders", key=f"customer-{number % 2}", value=f"order {number}")
producer.flush()

consumer = Consumer({**SERVERS, "group.id": "mail", "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["orders"])
orders = []
while len(orders) < 5:
    message = consumer.poll(1)
    if message and not message.error():
        orders.append(f"{message.key().decode()}: {message.value().decode()}")
with psycopg.connect(os.environ["DATABASE_URL"]) as database:
    database.execute("CREATE TABLE orders AS SELECT unnest(%s::text[]) AS description", [orders])
consumer.commit(asynchronous=False)
consumer.close()
print("\n".join(sorted(orders)))
