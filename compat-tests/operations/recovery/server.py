"""The ways to back up and restore a PostgreSQL server. Each backup method returns the function that restores."""

import contextlib
import os
import shutil
import signal
import tempfile
from pathlib import Path

import psycopg2
from harness.ports import free_port
from harness.postgres import Postgres
from harness.wait import wait_for

SETTINGS = {
    "unix_socket_directories": "", "fsync": "off", "wal_keep_size": "32MB", "shared_buffers": "32MB", "wal_writer_delay": "10s",
    "wal_level": "logical", "wal_retrieve_retry_interval": "20ms", "log_min_duration_statement": "1s",
}


class RestorablePostgres(Postgres):
    """Has the database "app". `copy` is the data directory of the backup or the standby."""

    initdb_options = ("--no-sync", "--data-checksums", "--wal-segsize=1")

    def __init__(self):
        super().__init__(Path(tempfile.mkdtemp(prefix="pgqueue-recovery-")), SETTINGS)
        self.copy, self.standby_port = self.directory / "copy", free_port()
        hosts = f"127.0.0.1:{self.port},127.0.0.1:{self.standby_port}"
        self.failover_url = f"postgres://postgres@{hosts}/app?target_session_attrs=read-write"

    def initialize(self):
        self.sql("CREATE DATABASE app", database="postgres")

    def connect(self, database="app", port=None):
        return psycopg2.connect(host="127.0.0.1", port=port or self.port, user="postgres", dbname=database)

    def sql(self, statement, *parameters, database="app", port=None):
        """Runs a statement in which {} stands for the schema and prefix, and returns its rows."""
        with contextlib.closing(self.connect(database, port)) as connection:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(statement.replace("{}", "queue.metadata_queue"), parameters or None)
            return cursor.fetchall() if cursor.description else None

    def upgrade(self):
        """Runs pg_upgrade and starts the new cluster at the same address."""
        self.stop()
        old_bin, self.programs = self.programs, Path(os.environ.get("UPGRADE_BIN", self.programs))
        self.create_cluster(self.copy)
        self.run("pg_upgrade", "--link", "-b", old_bin, "-B", self.programs, "-d", self.data, "-D", self.copy)
        shutil.rmtree(self.data)
        self.data, self.copy = self.copy, self.data
        self.start()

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
        processes = self.suspend()
        try:
            self.run("cp", "-a", self.data, self.copy)
        finally:
            for process in processes:
                os.kill(process, signal.SIGCONT)
        (self.copy / "postmaster.pid").unlink()
        return self._switch_to_copy

    def repeatable(self, restore):
        """Returns a function that can restore the latest backup any number of times."""
        saved = self.directory / "saved"
        shutil.rmtree(saved, ignore_errors=True)
        if self.copy.exists():
            self.copy.rename(saved)

        def restore_again():
            if saved.exists():
                self.run("cp", "-a", saved, self.copy)
            restore()

        return restore_again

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
        self.pg_ctl("start", self.copy, "-o", f"-p {self.standby_port}")

        def promote():
            self.stop("immediate")
            self.pg_ctl("promote", self.copy)
            shutil.rmtree(self.data)
            self.data, self.copy = self.copy, self.data
            self.port, self.standby_port = self.standby_port, self.port

        return promote

    def promotion_at_same_address(self):
        """The address moves to the standby shortly before its promotion."""
        self.base_backup()
        self.run("touch", self.copy / "standby.signal")

        def promote():
            self._replace_with_copy()
            self.pg_ctl("promote", self.data)

        return promote

    def logical_switchover(self, migrate):
        """A subscriber, set up as in docs/backup.md, that receives no changes from now on and later takes over the address."""
        port = self.standby_port
        self.create_cluster(self.copy)
        self.pg_ctl("start", self.copy, "-o", f"-p {port}")
        self.run("pg_dump", "--schema-only", "--create", "--no-sync", "-f", "schema.sql", "app")
        self.run("psql", "-p", str(port), "-v", "ON_ERROR_STOP=1", "-qf", "schema.sql", "postgres")
        self.sql("CREATE PUBLICATION everything FOR ALL TABLES WITH (publish_via_partition_root)")
        source = f"host=127.0.0.1 port={self.port} user=postgres dbname=app"
        self.sql(f"CREATE SUBSCRIPTION everything CONNECTION '{source}' PUBLICATION everything", port=port)
        copying = "SELECT 1 FROM pg_subscription_rel WHERE srsubstate <> 'r'"
        wait_for("the initial copy", lambda: not self.sql(copying, port=port))
        self.sql("DROP SUBSCRIPTION everything", port=port)

        def switch():
            migrate(self.url("app", port))
            self.pg_ctl("stop", self.copy)
            self._replace_with_copy()

        return switch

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

    def dump_without_sequences(self):
        return self.dump(with_sequences=False)

    def dump_in_place(self):
        """Restored to the same database, so that the gateway's connections stay open as they do behind a pooler."""
        self.run("pg_dump", "-Fc", "--no-sync", "-f", "dump", "app")

        def restore():
            self.sql("ALTER SCHEMA queue RENAME TO replaced")
            self.run("pg_restore", "--exit-on-error", "--single-transaction", "-d", "app", "dump")

        return restore

    def _replace_with_copy(self):
        self.stop("immediate")
        shutil.rmtree(self.data)
        self.data, self.copy = self.copy, self.data
        self.start()

    def _switch_to_copy(self, options=""):
        self.stop("immediate")
        self.data, self.copy = self.copy, self.data
        self.start(options)
        wait_for("the end of recovery", lambda: self.sql("SELECT pg_is_in_recovery()") == [(False,)])
        shutil.rmtree(self.copy)
