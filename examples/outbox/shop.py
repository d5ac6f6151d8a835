"""Takes orders. Each is a row and an event, or neither."""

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
                # As if the connection broke here, before the COMMIT.
                raise psycopg.Rollback
