"""The verb `smoke` for stream processors of Python: an application that keeps a state is killed, and goes on without it.

    application.py PROGRAM BOOTSTRAP STATE

PROGRAM BOOTSTRAP NAME STATE is the application. It reads orders from the topic NAME-orders, groups them by account, and
writes to NAME-totals, for each order, the number of the account's last order and the sum of all amounts up to it. What
it reads again after its end it counts once. Its group is called NAME. What it keeps in the directory STATE, the newest
total of each account, must also stand in a changelog topic.
"""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import time
import traceback

from harness.runner.server import Server
from harness.wait import wait_for

#: Seconds until an application has started and done its work.
PATIENCE = 180
PARTITIONS = 3
ACCOUNTS = [f"account-{number}" for number in range(10)]
#: Orders of each account that are sent at a time.
ORDERS = 20


def main(program, bootstrap, state):
    smoke = Smoke(program, bootstrap, state)
    counts = {"passed": 0, "failed": 0}
    with Server(bootstrap) as smoke.server:
        for test in smoke.totals_by_account, smoke.goes_on_from_its_changelog_after_a_kill:
            try:
                test()
                outcome = "passed"
            except Exception:  # noqa: BLE001 -- whatever it is, it is the outcome of this test
                traceback.print_exc(file=sys.stdout)
                outcome = "failed"
            counts[outcome] += 1
            print(f"{'ok  ' if outcome == 'passed' else 'FAIL'}  {test.__name__}", flush=True)
    print(f"{counts['passed']} passed, {counts['failed']} failed")
    return 1 if counts["failed"] else 0


class Smoke:
    def __init__(self, program, bootstrap, state):
        self.program, self.bootstrap, self.state = program, bootstrap, state
        self.name = f"{os.path.basename(os.path.dirname(program))}-{time.time_ns() // 1_000_000:x}"
        self.orders, self.totals = f"{self.name}-orders", f"{self.name}-totals"
        self.sent = 0
        self.server = self.process = None

    def totals_by_account(self):
        for topic in self.orders, self.totals:
            self.server.create_topic(topic, PARTITIONS)
        with self.application():
            self.send(ORDERS)
            self.wait("all orders are counted", lambda: self.all_in(self.totals))
            self.wait("all orders are committed", self.all_committed)
            # Faust commits what it has read without waiting for this.
            self.wait("the changelog holds all totals", lambda: self.all_in(self.changelog()))

    def goes_on_from_its_changelog_after_a_kill(self):
        with self.application():
            self.send(1)
            # Faust loses some of what it finds when it has restored its table, on Apache Kafka too.
            self.wait("it counts again", lambda: self.all_in(self.totals) or self.send_again())
            self.send(ORDERS)
            self.wait("all orders are counted", lambda: self.all_in(self.totals))

    @contextlib.contextmanager
    def application(self):
        """Runs it without anything that it kept before; its end is SIGKILL."""
        shutil.rmtree(self.state, ignore_errors=True)
        os.makedirs(self.state)
        self.process = subprocess.Popen(
            [sys.executable, self.program, self.bootstrap, self.name, self.state],
            stdin=subprocess.DEVNULL, stdout=sys.stderr, start_new_session=True,
        )
        try:
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def send(self, count):
        """The next orders of every account, all in one partition, so that they stay in order."""
        for index, account in enumerate(ACCOUNTS):
            numbers = range(self.sent + 1, self.sent + count + 1)
            orders = [{"account": account, "number": number, "amount": amount(index, number)} for number in numbers]
            self.server.produce(self.orders, index % PARTITIONS, [json.dumps(order).encode() for order in orders])
        self.sent += count

    def send_again(self):
        """The last order of every account."""
        self.sent -= 1
        self.send(1)

    def all_committed(self):
        sent = {partition: 0 for partition in range(PARTITIONS)}
        for index in range(len(ACCOUNTS)):
            sent[index % PARTITIONS] += self.sent
        return self.server.committed(self.name, self.orders, PARTITIONS) == sent

    def changelog(self):
        names = [topic["topic"] for topic in json.loads(self.kcat("-L", "-J"))["topics"]]
        (changelog,) = [name for name in names if self.name in name and "changelog" in name]
        return changelog

    def all_in(self, topic):
        """Whether all accounts are there with their last order. Every total that was ever written must be right."""
        last = {}
        for line in self.kcat("-C", "-q", "-e", "-t", topic, "-o", "beginning", "-f", "%s\n").splitlines():
            written = json.loads(line)
            index = ACCOUNTS.index(written["account"])
            expected = sum(amount(index, number) for number in range(1, written["last"] + 1))
            if written["total"] != expected:
                raise AssertionError(f"{written} in {topic}, but the total is {expected}")
            last[written["account"]] = written["last"]
        return last == dict.fromkeys(ACCOUNTS, self.sent)

    def kcat(self, *arguments):
        command = ["kcat", "-b", self.bootstrap, *arguments]
        return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=True).stdout

    def wait(self, what, condition):
        def check_running():
            assert self.process.poll() is None, f"the application ended by itself with {self.process.returncode}"

        wait_for(what, condition, PATIENCE, 0.5, check_running)


def amount(index, number):
    return number * 7 + index


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
