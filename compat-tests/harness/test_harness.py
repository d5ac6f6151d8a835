"""Run with `python3 -m unittest harness.test_harness`."""

import contextlib
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from .ports import free_address, free_port, release
from .postgres import Postgres
from .process import Process, responds
from .wait import Failed, wait_for

COMMON = Path(__file__).resolve().with_name("common")


def is_reserved(port):
    with socket.socket() as probe, contextlib.suppress(OSError):
        probe.bind(("127.0.0.1", port))
        return False
    return True


class WithDirectory(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)


class Waiting(unittest.TestCase):
    def test_returns_the_first_true_result(self):
        self.assertEqual(wait_for("a result", iter([0, None, "found"]).__next__, interval=0), "found")

    def test_a_timeout_reports_the_current_state(self):
        with self.assertRaisesRegex(Failed, "waiting for state 0"):
            wait_for(lambda: "state 0", lambda: False, timeout=0)


class Ports(unittest.TestCase):
    def test_a_port_is_not_returned_again_before_its_server_listens(self):
        reserved = {free_port() for _ in range(100)}
        self.assertEqual(len(reserved), 100)
        other_process = "from harness.ports import *\nfor _ in range(5000): release(address := free_address()); print(address[10:])"
        assigned = subprocess.check_output([sys.executable, "-c", other_process], cwd=COMMON.parents[1]).split()
        self.assertEqual(len(assigned), 5000)
        self.assertEqual(reserved & set(map(int, assigned)), set())

    def test_release(self):
        port = free_port()
        self.assertTrue(is_reserved(port))
        release(f"127.0.0.1:{port}")
        wait_for("the port to become free", lambda: not is_reserved(port))

    def test_a_shell_reserves_a_port_until_it_ends(self):
        script = 'source "$0/ports.sh"; reserve_port port; echo "$port"; cat'
        with subprocess.Popen(["bash", "-c", script, COMMON], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as shell:
            port = int(shell.stdout.readline())
            self.assertTrue(is_reserved(port))
        wait_for("the port to become free", lambda: not is_reserved(port))


class Locks(WithDirectory):
    def test_concurrent_builds_take_turns(self):
        script = 'set -e; source "$0/lock.sh"; lock lock; mkdir building; sleep 0.1; rmdir building'
        builds = [subprocess.Popen(["bash", "-c", script, COMMON], cwd=self.directory) for _ in range(4)]
        self.assertEqual([build.wait() for build in builds], [0] * 4)


class Processes(WithDirectory):
    def test_keeps_its_port_and_its_logs_across_a_restart(self):
        address = free_address()
        host, port = address.split(":")
        command = [sys.executable, "-um", "http.server", "--bind", host, port]
        with Process("server", command, self.directory / "a.log", lambda: responds(f"http://{address}"), None, self.directory) as server:
            server.kill()
            self.assertFalse(server.is_ready())
            self.assertTrue(is_reserved(int(port)))
            server.start()
        self.assertFalse(server.is_running())
        for name in ("a.log", "a.earlier"):
            self.assertEqual((self.directory / name).read_text().count("Serving HTTP"), 1)

    def test_an_early_exit_reports_the_status_and_the_log(self):
        server = Process("server", ["sh", "-c", "echo the reason; exit 3"], self.directory / "log", lambda: False)
        with self.assertRaisesRegex(Failed, r"server exited with status 3.*\nthe reason"):
            server.start()


class PostgresServer(WithDirectory):
    def test_keeps_its_data_and_its_address_across_a_kill(self):
        self.directory.chmod(0o755)
        with Postgres(self.directory / "postgres", {"fsync": "off"}, password="secret") as postgres:
            url = postgres.url("postgres")
            postgres.run("psql", "-c", "CREATE TABLE kept ()", url)
            postgres.kill()
            postgres.start()
            postgres.run("psql", "-c", "TABLE kept", url)
            with self.assertRaisesRegex(Failed, "password authentication failed"):
                postgres.run("psql", "-c", "TABLE kept", url.replace("secret", "wrong"))
        self.assertFalse(postgres.directory.exists())
