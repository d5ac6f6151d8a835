"""Stores each order and publishes its event in one transaction."""

import json
import os

import psycopg

with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as connection:
    for item in ("tea", "coffee", "cake"):
        with connection.transaction():
            row = connection.execute("INSERT INTO purchase (item) VALUES (%s) RETURNING id", (item,)).fetchone()
            event = json.dumps({"purchase": row[0], "item": item})
            connection.execute("SELECT queue.metadata_queue_send_json('purchases', %s, %s::jsonb)", (item, event))
            if item == "coffee":
                # Simulate a failure before the commit.
                raise psycopg.Rollback
