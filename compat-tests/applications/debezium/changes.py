"""Debezium writes the changes of a table to the gateway that lives in the same Postgres, set up as docs/connectors.md says:
`changes.py BINARY WORK JARS`, with the jars of Kafka Connect."""

import contextlib
import json
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import traceback
from pathlib import Path
from urllib.parse import urlsplit

COMPAT = Path(__file__).resolve().parents[2]
PAGE = COMPAT.parent / "docs/connectors.md"
sys.path[:0] = [str(COMPAT), str(COMPAT / "applications/connect")]

from equal_events import compare  # noqa: E402
from harness.gateway import Gateway, data_dir, url_of  # noqa: E402
from harness.wait import wait_for  # noqa: E402
from modes import SERVER_LIMITS, check_modes  # noqa: E402
from worker import Worker, process  # noqa: E402

#: What the application does at a time, each line a transaction. Each tells its changes in their order: Debezium's letter,
#: the key, and the amount if the row is still there.
TURN = """
INSERT INTO orders SELECT id, 0 FROM generate_series({0} * 20, {0} * 20 + 19) AS id RETURNING 'c', id, amount;
UPDATE orders SET amount = amount + 1 WHERE id % 7 = {0} % 7 AND id > {0} * 20 - 100 RETURNING 'u', id, amount;
BEGIN; INSERT INTO orders VALUES (-1, {0}); ROLLBACK;
DELETE FROM orders WHERE id % 9 = {0} % 9 AND id > {0} * 20 - 100 RETURNING 'd', id, NULL;
"""
#: Seconds between two turns.
PACE = 0.2
#: PostgreSQL's default `wal_sender_timeout` in seconds.
DEFAULT_SENDER_TIMEOUT = 60


class Application:
    """Writes to its table until it is told to stop."""

    def __init__(self, database):
        self.database = database
        self.changes = []
        self._turns = 0
        self._ending = threading.Event()
        self._thread = threading.Thread(target=self._run)

    def write(self):
        for change in sql(self.database, TURN.format(self._turns)):
            letter, key, amount = change.split("|")
            self.changes.append((letter, int(key), int(amount) if amount else None))
        self._turns += 1

    def __enter__(self):
        self._thread.start()

    def __exit__(self, *_):
        self._ending.set()
        self._thread.join()

    def _run(self):
        while not self._ending.wait(PACE):
            self.write()


class Captured:
    """What stands in the topic: of each partition the changes in their order. The worker that was killed may have written
    some that the next one writes again: they count where they stand first."""

    def __init__(self, stack, folder, server, topic):
        self.partitions = {}
        self.deleted = set()
        self._seen = set()
        command = ["kcat", "-C", "-u", "-q", "-b", server, "-t", topic, "-o", "beginning", "-f", "%p %k\t%s\n"]
        self._log = folder / "captured"
        stack.enter_context(process(self._log, *command))
        self._lines = stack.enter_context(self._log.open(encoding="utf-8"))
        self._rest = ""

    def read(self):
        *lines, self._rest = (self._rest + self._lines.read()).split("\n")
        for line in lines:
            record, value = line.split("\t")
            partition, key = record.split(" ", 1)
            self._add(partition, json.loads(key)["payload"]["id"], value and json.loads(value)["payload"])
        return self

    def _add(self, partition, key, change):
        if not change:
            # What comes after each deletion, and lets a compacted topic forget the key.
            self.deleted.add(key)
            return
        place = change["source"]["lsn"], change["op"], key
        if place not in self._seen:
            self._seen.add(place)
            after = change["after"]
            self.partitions.setdefault(partition, []).append((change["op"], key, after and after["amount"]))

    def count(self):
        return sum(map(len, self.read().partitions.values()))

    def has(self, changes):
        return self.count() >= len(changes) and self.deleted >= {key for letter, key, _ in changes if letter == "d"}

    def check(self, changes):
        """Each partition has the changes of its keys, in the order in which they were committed."""
        assert self.count() == len(changes), f"{self.count()} changes captured, {len(changes)} made"
        for partition, captured in self.partitions.items():
            keys = {key for _, key, _ in captured}
            assert captured == [change for change in changes if change[1] in keys], f"another order in partition {partition}"


def sql(database, commands):
    done = subprocess.run(["psql", "-qAtX", "-v", "ON_ERROR_STOP=1", database], input=commands, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def topics(server):
    listed = subprocess.run(["kcat", "-L", "-J", "-b", server], check=True, capture_output=True).stdout
    return [topic["topic"] for topic in json.loads(listed)["topics"]]


class Table:
    """The application's table, its changes so far, and the connector that captures them."""

    def __init__(self, stack, binary, server, database, page, start_worker, folder):
        self.binary, self.server, self.database, self.start_worker = binary, server, database, start_worker
        sql(database, "CREATE TABLE orders (id int PRIMARY KEY, amount int NOT NULL)")
        sql(database, page.rights)
        self.application = Application(database)
        self.application.write()
        # Of what was before the connector it tells only what is left.
        rows = [row.split("|") for row in sql(database, "TABLE orders")]
        self.application.changes = [("r", int(key), int(amount)) for key, amount in rows]
        self.worker = start_worker()
        wait_for("Connect serves", lambda: self.worker.ask("/connectors") == [])
        subprocess.run(page.connector(database, self.worker.port), shell=True, check=True, capture_output=True)
        wait_for("the topic is there", lambda: "shop.public.orders" in topics(server))
        self.captured = Captured(stack, folder, server, "shop.public.orders")

    def is_captured(self):
        return self.captured.has(self.application.changes)

    def every_change_arrives_in_order_though_the_worker_is_killed(self):
        wait_for("the snapshot is there", self.is_captured)
        with self.application:
            least = self.captured.count() + 100
            wait_for("changes arrive", lambda: self.captured.count() > least)
            self.worker.process.send_signal(signal.SIGKILL)
            self.worker = self.start_worker()
            wait_for("the connector runs again", lambda: self.worker.runs("orders"))
        wait_for("all changes are there", self.is_captured)
        self.captured.check(self.application.changes)

    def nothing_else_is_captured(self):
        captured = [topic for topic in topics(self.server) if topic.startswith("shop.")]
        assert captured == ["shop.public.orders"], captured

    def the_slot_lets_go_of_what_only_the_gateway_has_written(self):
        subprocess.run(["kcat", "-P", "-b", self.server, "-t", "other"], check=True, input=b"record\n" * 1000)
        [written] = sql(self.database, "SELECT pg_current_wal_lsn()")
        slot = f"SELECT confirmed_flush_lsn >= '{written}' FROM pg_replication_slots WHERE slot_name = 'orders'"
        wait_for("the slot moves on", lambda: sql(self.database, slot) == ["t"])

    def a_capture_publishes_the_same_events(self):
        compare(self.server, self.database, lambda commands: sql(self.database, commands), self.worker.ask)

    def sinks_store_the_events_of_every_mode(self):
        check_modes(self.database, lambda commands: sql(self.database, commands), self.worker.ask)

    def check_warns_only_without_the_documented_timeout(self):
        def warns():
            done = subprocess.run([self.binary, "check", "--database-url", self.database], capture_output=True, text=True, check=True)
            return "wal_sender_timeout" in done.stdout

        assert not warns()
        # The connector's session keeps the value with which it started.
        sql(self.database, "ALTER ROLE debezium RESET wal_sender_timeout")
        assert warns()

    def a_fast_shutdown_does_not_wait_for_the_default_timeout(self):
        """Last, because it stops the server. The write leaves WAL that the connector has not confirmed."""
        data, programs = sql(self.database, "SHOW data_directory; SELECT setting FROM pg_config WHERE name = 'BINDIR'")
        subprocess.run(["kcat", "-P", "-b", self.server, "-t", "other"], check=True, input=b"record\n")
        started = time.monotonic()
        stop = [f"{programs}/pg_ctl", "stop", "--pgdata", data, "--mode", "fast", "--timeout", str(DEFAULT_SENDER_TIMEOUT)]
        subprocess.run(stop, user=Path(data).stat().st_uid, cwd="/", check=True, capture_output=True)
        print(f"      the shutdown took {time.monotonic() - started:.0f} s")


class Page:
    """What an administrator is told to do."""

    def __init__(self):
        section = re.search(r"^## Debezium\n(.*?)(?=^## |\Z)", PAGE.read_text(encoding="utf-8"), re.S | re.M).group(1)
        self.logical, self.rights = re.findall(r"```sql\n(.*?)```", section, re.S)
        [self._curl] = re.findall(r"```sh\n(.*?)```", section, re.S)

    def connector(self, database, port):
        """The command that makes it, with other addresses."""
        at = urlsplit(database)
        names = {"connect.example:8083": f"127.0.0.1:{port}", "db.example": at.hostname, "5432": str(at.port),
                 '"application"': f'"{at.path[1:]}"'}
        return re.sub("|".join(map(re.escape, names)), lambda found: names[found.group()], self._curl)


def main(binary, work, jars):
    folder = work / "run"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    page, failed = Page(), 0
    with data_dir() as data, contextlib.ExitStack() as stack:
        arguments = ["dev", "--data-dir", str(data)]
        with Gateway(binary, arguments, folder / "gateway-before.log"):
            sql(url_of(data), page.logical + SERVER_LIMITS)
        server = stack.enter_context(Gateway(binary, arguments, folder / "gateway.log")).kafka

        def start_worker():
            return Worker(stack, server, jars, work / "plugins", folder, "connect", "json.JsonConverter")

        table = Table(stack, binary, server, url_of(data), page, start_worker, folder)
        checks = (
            table.every_change_arrives_in_order_though_the_worker_is_killed,
            table.nothing_else_is_captured,
            table.the_slot_lets_go_of_what_only_the_gateway_has_written,
            table.a_capture_publishes_the_same_events,
            table.sinks_store_the_events_of_every_mode,
            table.check_warns_only_without_the_documented_timeout,
            table.a_fast_shutdown_does_not_wait_for_the_default_timeout,
        )
        for check in checks:
            try:
                check()
                print(f"ok    {check.__name__}", flush=True)
            except (AssertionError, subprocess.SubprocessError):
                failed += 1
                print(f"FAIL  {check.__name__}, see {folder}")
                traceback.print_exc(file=sys.stdout)
    print(f"{len(checks) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])))
