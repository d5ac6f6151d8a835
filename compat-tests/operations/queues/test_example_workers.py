"""Runs the same story with each worker of examples/workers."""

import contextlib
import json
import os
import signal
import unittest
from pathlib import Path

import psycopg2
from harness.gateway import Gateway, data_dir
from harness.postgres import Postgres
from harness.process import Process
from harness.wait import wait_for

EXAMPLE = Path(__file__).resolve().parents[3] / "examples/workers"
LOGS = Path(os.environ["LOGS"])
BUILT = LOGS.parent / "workers"
#: A poll interval that outlasts the test, so that only a notification can wake the worker.
NEVER = 3600

# A shell's background job ignores SIGINT, and the JVM would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)


class Story:
    """A subclass supplies the worker's command. A lock on `results` makes a job last as long as a step needs."""

    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.name = type(self).__name__.lower()
        LOGS.mkdir(parents=True, exist_ok=True)
        self.postgres = stack.enter_context(Postgres(stack.enter_context(data_dir()), {"fsync": "off"}))
        self.url = self.postgres.url("postgres")
        self.gateway = stack.enter_context(
            Gateway(os.environ["GATEWAY"], ["serve", "--database-url", self.url], LOGS / f"{self.name}-gateway.log"))
        self.db, self.locker = (stack.enter_context(contextlib.closing(psycopg2.connect(self.url, application_name="test")))
                                for _ in range(2))
        self.db.autocommit = True
        self.db.cursor().execute((EXAMPLE / "schema.sql").read_text())
        self.db.cursor().execute("ALTER TABLE results ADD CHECK (text <> 'INVALID')")

    def test_worker(self):
        self.works_off_a_backlog_and_wakes_on_a_notification()
        self.extends_a_long_job()
        self.discards_the_result_of_a_stale_receipt()
        self.finishes_its_job_on_sigterm()
        self.reports_failures_and_retries()
        self.polls_without_notifications()
        self.stops_while_idle_and_fails_without_its_connection()

    def works_off_a_backlog_and_wakes_on_a_notification(self):
        for text in "abc":
            self.enqueue(text)
        self.wait_for_ready_jobs(3)
        # Without a gateway, no notification prompts the worker to take the second job.
        self.gateway.stop()
        self.start_worker(NEVER)
        self.expect_results("A", "B", "C")
        self.wait_until_idle()
        self.gateway.start()
        self.enqueue("notified")
        self.expect_results("NOTIFIED")

    def extends_a_long_job(self):
        self.start_blocked_job("long")
        # Another session sees the delivery, so receive has committed.
        ((deadline,),) = self.jobs("locked_until", "running")
        self.wait("the first timeout to pass", lambda: self.sql("SELECT now() > %s + interval '2 seconds'", deadline) == [(True,)])
        self.assertEqual(self.receive(), [])
        self.assertEqual(self.jobs("attempts", "running"), [(1,)])
        self.locker.rollback()
        self.expect_results("LONG")

    def discards_the_result_of_a_stale_receipt(self):
        self.start_blocked_job("stale")
        self.worker.process.send_signal(signal.SIGSTOP)
        ((receipt,),) = self.wait("the job to be delivered again", self.receive)
        self.worker.process.send_signal(signal.SIGCONT)
        self.wait_for_log("extend failed")
        self.locker.rollback()
        self.wait_for_log("the result was discarded")
        self.assertEqual(self.sql("SELECT queue.metadata_queue_ack(%s)", receipt), [(1,)])
        self.enqueue("next")
        self.expect_results("NEXT")

    def finishes_its_job_on_sigterm(self):
        self.start_blocked_job("current")
        self.enqueue("later")
        self.wait_for_ready_jobs(1)
        self.worker.process.terminate()
        before = self.jobs("locked_until", "running")
        self.wait("an extension after SIGTERM", lambda: self.jobs("locked_until", "running") > before)
        self.locker.rollback()
        self.assertEqual(self.exit_status(), 0)
        self.assertEqual(self.sql("DELETE FROM results RETURNING text"), [("CURRENT",)])
        self.assertEqual(self.jobs("state, attempts"), [("ready", 0)])
        self.start_worker(1)
        self.expect_results("LATER")

    def reports_failures_and_retries(self):
        """One job fails in the work and the other in its transaction."""
        for text, reason in (("", "the job has no text"), ("invalid", "results_text_check")):
            self.enqueue(text)
            self.wait(f"the error {reason}", lambda reason=reason: any(reason in error for error, in self.jobs("last_error", "delayed")))
        self.db.cursor().execute("ALTER TABLE results DROP CONSTRAINT results_text_check")
        self.wait("the retry", lambda: self.sql("DELETE FROM results RETURNING text") == [("INVALID",)])
        self.worker.stop()
        ((receipt,),) = wait_for("the other job's retry", self.receive)
        self.sql("SELECT queue.metadata_queue_reject(%s)", receipt)

    def polls_without_notifications(self):
        self.enqueue("polled")
        ((receipt,),) = wait_for("the job", self.receive)
        self.gateway.stop()
        self.start_worker(1)
        self.wait_until_idle()
        self.sql("SELECT queue.metadata_queue_nack(%s)", receipt)
        self.expect_results("POLLED")

    def stops_while_idle_and_fails_without_its_connection(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            self.wait_until_idle()
            self.worker.process.send_signal(number)
            self.assertEqual(self.exit_status(), 0)
            self.start_worker(1)
        self.wait_until_idle()
        self.postgres.stop()
        self.assertEqual(self.exit_status(), 1)

    def start_worker(self, poll_seconds):
        ((self.started,),) = self.sql("SELECT now()")
        environment = {**os.environ, "DATABASE_URL": self.url, "POLL_SECONDS": str(poll_seconds),
                       "JDBC_URL": f"jdbc:postgresql://127.0.0.1:{self.postgres.port}/postgres?user=postgres"}
        self.worker = Process("the worker", self.command, LOGS / f"{self.name}.log", environment=environment)
        self.worker.start()
        self.addCleanup(self.worker.kill)

    def exit_status(self):
        wait_for(lambda: f"the worker to exit{self.worker.log_tail()}", lambda: not self.worker.is_running())
        return self.worker.process.returncode

    def start_blocked_job(self, text):
        self.locker.cursor().execute("LOCK TABLE results IN SHARE MODE")
        self.enqueue(text)
        self.wait("the worker's INSERT", lambda: self.sql("SELECT FROM pg_locks WHERE relation = 'results'::regclass AND NOT granted"))

    def expect_results(self, *texts):
        """Waits until the queue is empty, and consumes the results."""
        self.wait(f"the results {texts}", lambda: len(self.sql("TABLE results")) >= len(texts) and not self.jobs("state"))
        self.assertEqual(sorted(self.sql("DELETE FROM results RETURNING text")), [(text,) for text in texts])

    def wait_until_idle(self):
        """Call this only while no gateway runs."""
        self.wait("an idle worker", lambda: self.sql(
            "SELECT FROM pg_stat_activity WHERE backend_start > %s AND state = 'idle' AND query ~ 'queue_receive'", self.started))

    def wait_for_ready_jobs(self, count):
        wait_for(f"{count} jobs in the topic", lambda: len([row for row in self.jobs('"offset"', "ready") if row != (None,)]) == count)

    def wait_for_log(self, text):
        self.wait(f'"{text}" in the log', lambda: text in self.worker.log.read_text())

    def wait(self, description, condition):
        return wait_for(lambda: description + self.worker.log_tail(), condition, interval=0.2, check=self.worker.check_running)

    def enqueue(self, text):
        self.sql("SELECT queue.metadata_queue_enqueue('texts', %s)", json.dumps({"text": text}))

    def receive(self):
        return self.sql("SELECT receipt FROM queue.metadata_queue_receive('workers', 'texts', 1, '1 hour')")

    def jobs(self, columns, state=None):
        return self.sql(f"SELECT {columns} FROM queue.metadata_queue_jobs('workers', 'texts', %s)", state)

    def sql(self, statement, *arguments):
        with self.db.cursor() as cursor:
            cursor.execute(statement, arguments)
            return cursor.fetchall()


class Psycopg(Story, unittest.TestCase):
    command = [BUILT / "venv/bin/python", EXAMPLE / "psycopg/worker.py"]


class NodePostgres(Story, unittest.TestCase):
    command = ["node", BUILT / "node/worker.js"]


class Pgx(Story, unittest.TestCase):
    command = [BUILT / "pgx"]


class Jdbc(Story, unittest.TestCase):
    command = ["java", "-cp", f"{BUILT}/classes:{BUILT}/jars/*", "Worker"]
