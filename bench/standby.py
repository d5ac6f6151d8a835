"""A streaming standby of the benchmark's PostgreSQL server."""

from pathlib import Path

from postgres import Postgres
from harness.wait import wait_for


class Standby(Postgres):
    """Starts from a base backup, with the settings and the password of its primary."""

    def __init__(self, directory: Path, primary: Postgres) -> None:
        super().__init__(directory, primary.settings, primary.programs)
        self.primary, self.password = primary, primary.password

    def create_cluster(self, data: Path) -> None:
        self.run("pg_basebackup", "--pgdata", data, "--dbname", self.primary.url("postgres"), "--checkpoint=fast",
                 "--write-recovery-conf")
        self.configure(data)

    def initialize(self) -> None:
        self.wait_for_replay()

    def wait_for_replay(self) -> None:
        """Waits until the standby is streaming and has replayed everything that the primary has flushed so far."""
        target = self.primary.sql("postgres", "SELECT pg_current_wal_flush_lsn()")[0][0]
        replayed = f"SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming' AND pg_last_wal_replay_lsn() >= '{target}'"
        wait_for(f"the standby to replay {target}", lambda: self.number("postgres", replayed))
