"""A job worker for psycopg 3."""

import json
import logging
import os
import signal
import threading
from typing import Any

import psycopg

URL = os.environ["DATABASE_URL"]
POLL_SECONDS = int(os.environ.get("POLL_SECONDS", "5"))


def work(job: dict[str, Any]) -> str:
    if not job.get("text"):
        raise ValueError("the job has no text")
    return job["text"].upper()


def keep_extending(receipt: str, done: threading.Event) -> None:
    while not done.wait(10):
        try:
            with psycopg.connect(URL, autocommit=True) as other:
                other.execute("SELECT queue.metadata_queue_extend(%s, '30 seconds')", [receipt])
        except psycopg.Error as error:
            logging.warning("extend failed: %s", error)


def handle(db: psycopg.Connection, receipt: str, value: bytes) -> None:
    done = threading.Event()
    threading.Thread(target=keep_extending, args=(receipt, done), daemon=True).start()
    try:
        result = work(json.loads(value))
        with db.transaction():
            db.execute("INSERT INTO results (text) VALUES (%s)", [result])
            db.execute("SELECT queue.metadata_queue_ack(%s)", [receipt])
    except Exception as error:
        try:
            db.execute("SELECT queue.metadata_queue_nack(%s, '10 seconds', reason => %s)", [receipt, str(error)])
        except psycopg.errors.ObjectNotInPrerequisiteState:
            logging.warning("stale receipt; the result was discarded")
    finally:
        done.set()


stopping = threading.Event()
for number in (signal.SIGTERM, signal.SIGINT):
    signal.signal(number, lambda *_: stopping.set())

# With autocommit, receive commits before the work starts.
with psycopg.connect(URL, autocommit=True) as db:
    db.execute("LISTEN queue_metadata_queue_ready")
    while not stopping.is_set():
        job = db.execute("SELECT receipt, value FROM queue.metadata_queue_receive('workers', 'texts', 1, '30 seconds')").fetchone()
        if job:
            handle(db, *job)
        # After a job, this only discards the buffered notifications.
        list(db.notifies(timeout=0 if job else POLL_SECONDS, stop_after=1))
