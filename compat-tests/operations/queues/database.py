"""The SQL clients' connections to a PostgreSQL server that can be killed at any time."""

import contextlib
import time

import psycopg2


def reconnecting(url, step):
    """Calls `step(cursor)` forever. A lost connection is replaced, and any other error ends the process."""
    while True:
        try:
            with contextlib.closing(psycopg2.connect(url)) as connection:
                connection.autocommit = True
                while True:
                    step(connection.cursor())
        except psycopg2.Error as error:
            # No SQLSTATE, or the class "operator intervention".
            if error.pgcode and not error.pgcode.startswith("57P"):
                raise
            time.sleep(0.1)
