"""A private PostgreSQL server, and the ways to back it up. Each backup method returns the function that restores."""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

import psycopg2
from runner.ports import free_port

#: PostgreSQL does not run as root.
USER = "postgres" if os.geteuid() == 0 else None
TIMEOUT = 60


def wait_for(description, condition):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting for {description}"
        time.sleep(0.05)


def is_running(process):
    state = subprocess.run(["ps", "-o", "state=", "-p", str(process)], capture_output=True, text=True, check=False).stdout
    return state.strip() not in ("", "Z")


def bin_directory():
    initdb = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"))
    return Path(initdb).resolve().parent


class Postgres:
    def __init__(self):
        self.root = Path(tempfile.mkdtemp(prefix="pgqueue-recovery-"))
        if USER:
            shutil.chown(self.root, USER)
        self.data, self.copy = self.root / "data", self.root / "copy"
        self.port, self.standby_port = free_port(), free_port()
        self.url = f"postgres://postgres@127.0.0.1:{self.port}/app"
        hosts = f"127.0.0.1:{self.port},127.0.0.1:{self.standby_port}"
        self.failover_url = f"postgres://postgres@{hosts}/app?target_session_attrs=read-write"
        self.run("initdb", "-D", self.data, "-Upostgres", "-Atrust", "-EUTF8", "--locale=C", "-N", "--wal-segsize=1")
        with open(self.data / "postgresql.conf", "a") as configuration:
            configuration.write("listen_addresses = '127.0.0.1'\nunix_socket_directories = ''\nfsync = off\n")
            configuration.write("wal_keep_size = 32MB\nshared_buffers = 32MB\nwal_writer_delay = 10s\n")
        self.start()
        self.sql("CREATE DATABASE app", database="postgres")

    def close(self):
        for directory in (self.data, self.copy):
            with contextlib.suppress(AssertionError):
                self.run("pg_ctl", "stop", "-D", directory, "-m", "immediate")
        shutil.rmtree(self.root)

    def run(self, *command):
        environment = {"PATH": f"{bin_directory()}:{os.defpath}", "PGHOST": "127.0.0.1", "PGUSER": "postgres"}
        environment["PGPORT"] = str(self.port)
        done = subprocess.run(
            command, user=USER, cwd=self.root, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, f"{command}: {done.stderr}"

    def connect(self, database="app"):
        return psycopg2.connect(host="127.0.0.1", port=self.port, user="postgres", dbname=database)

    def sql(self, statement, *parameters, database="app"):
        """Runs a statement in which {} stands for the schema and prefix, and returns its rows."""
        with contextlib.closing(self.connect(database)) as connection:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(statement.replace("{}", "queue.metadata_queue"), parameters or None)
            return cursor.fetchall() if cursor.description else None

    def start(self, options=""):
        self.run("pg_ctl", "start", "-D", self.data, "-l", "log", "-o", f"-p {self.port} {options}")

    def stop(self, mode="fast"):
        self.run("pg_ctl", "stop", "-D", self.data, "-m", mode)

    def restart(self):
        self.stop()
        self.start()

    def crash(self):
        self.stop("immediate")
        self.start()

    def kill(self):
        """Sends SIGKILL to every process of the server and waits until they have ended."""
        processes = self._suspend()
        for process in processes:
            os.kill(process, signal.SIGKILL)
        wait_for("PostgreSQL to end", lambda: not any(map(is_running, processes)))
        # PostgreSQL would mistake a postmaster that has not been reaped yet for a running server.
        (self.data / "postmaster.pid").unlink()

    def _suspend(self):
        """Sends SIGSTOP to every process of the server and returns their IDs, the postmaster's last."""
        postmaster = (self.data / "postmaster.pid").read_text().split()[0]
        os.kill(int(postmaster), signal.SIGSTOP)
        children = [int(child) for child in subprocess.check_output(["pgrep", "-P", postmaster]).split()]
        for child in children:
            os.kill(child, signal.SIGSTOP)
        return [*children, int(postmaster)]

    def restart_sequences(self, database="app"):
        for (name,) in self.sql("SELECT sequencename FROM pg_sequences WHERE schemaname = 'queue'", database=database):
            self.sql(f"ALTER SEQUENCE queue.{name} RESTART", database=database)

    def base_backup(self):
        self.run("pg_basebackup", "-D", self.copy, "--checkpoint=fast", "--no-sync", "--no-manifest")
        return self._switch_to_copy

    def cold_snapshot(self):
        self.stop()
        self.run("cp", "-a", self.data, self.copy)
        self.start()
        return self._switch_to_copy

    def disk_snapshot(self):
        """A crash-consistent copy, taken while every process of the server is stopped."""
        processes = self._suspend()
        try:
            self.run("cp", "-a", self.data, self.copy)
        finally:
            for process in processes:
                os.kill(process, signal.SIGCONT)
        (self.copy / "postmaster.pid").unlink()
        return self._switch_to_copy

    def point_in_time(self):
        self.base_backup()
        self.sql("SELECT pg_create_restore_point('target')")
        # A commit, which flushes the WAL.
        self.sql("SET synchronous_commit = on; SELECT pg_logical_emit_message(true, 'flush', '')")

        def restore():
            self.run("touch", self.copy / "recovery.signal")
            options = f"-c restore_command='cp {self.data}/pg_wal/%f %p' -c hot_standby=on"
            self._switch_to_copy(f"{options} -c recovery_target_name=target -c recovery_target_action=promote")

        return restore

    def promotion(self):
        """A standby on the other port that receives no WAL from now on."""
        self.base_backup()
        self.run("touch", self.copy / "standby.signal")
        self.run("pg_ctl", "start", "-D", self.copy, "-l", "log", "-o", f"-p {self.standby_port}")

        def promote():
            self.stop("immediate")
            self.run("pg_ctl", "promote", "-D", self.copy)
            shutil.rmtree(self.data)
            self.data, self.copy = self.copy, self.data
            self.port, self.standby_port = self.standby_port, self.port

        return promote

    def dump(self, with_sequences=True):
        """Restored to another database of the running server, which then takes the name of the first."""
        self.run("pg_dump", "-Fc", "--no-sync", "-f", "dump", "app")

        def restore():
            self.sql("CREATE DATABASE restored", database="postgres")
            self.run("pg_restore", "--exit-on-error", "-d", "restored", "dump")
            if not with_sequences:
                self.restart_sequences("restored")
            self.sql("DROP DATABASE app WITH (FORCE)", database="postgres")
            self.sql("ALTER DATABASE restored RENAME TO app", database="postgres")

        return restore

    def logical_switchover(self):
        return self.dump(with_sequences=False)

    def dump_in_place(self):
        """Restored to the same database, so that the gateway's connections stay open as they do behind a pooler."""
        self.run("pg_dump", "-Fc", "--no-sync", "-f", "dump", "app")

        def restore():
            self.sql("ALTER SCHEMA queue RENAME TO replaced")
            self.run("pg_restore", "--exit-on-error", "--single-transaction", "-d", "app", "dump")

        return restore

    def _switch_to_copy(self, options=""):
        self.stop("immediate")
        self.data, self.copy = self.copy, self.data
        self.start(options)
        wait_for("the end of recovery", lambda: self.sql("SELECT pg_is_in_recovery()") == [(False,)])
        shutil.rmtree(self.copy)
