"""A private PostgreSQL server."""

import contextlib
import os
import shutil
import signal
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Optional, TypeVar

from .ports import free_port
from .process import Argument
from .wait import TIMEOUT, Failed, wait_for

#: PostgreSQL does not run as root.
USER = "postgres" if os.geteuid() == 0 else None

Self = TypeVar("Self", bound="Postgres")


def find_programs() -> Path:
    """The directory of the initdb on PATH, or else of Debian's newest version."""
    if found := shutil.which("initdb"):
        return Path(found).resolve().parent
    installed = list(Path("/usr/lib/postgresql").glob("*/bin/initdb"))
    if not installed:
        raise Failed("PostgreSQL is not installed; run scripts/setup.sh test")
    return max(installed, key=lambda path: float(path.parts[-3])).parent


def _is_running(pid: int) -> bool:
    state = subprocess.run(["ps", "-o", "state=", "-p", str(pid)], capture_output=True, text=True, check=False).stdout
    return state.strip()[:1] not in ("", "Z")


class Postgres:
    """Runs during a `with` block. `directory` is emptied before and deleted afterward, unless KEEP_FILES is set."""

    #: Further options of initdb.
    initdb_options: tuple[str, ...] = ()

    def __init__(self, directory: Path, settings: Mapping[str, str], programs: Optional[Path] = None, password: str = "") -> None:
        """Without a password, the server trusts every connection."""
        self.directory, self.settings, self.password = directory, settings, password
        self.programs = programs or find_programs()
        self.data, self.log = directory / "data", directory / "log"
        self.port = free_port()

    def __enter__(self: Self) -> Self:
        if self.directory.exists():
            shutil.rmtree(self.directory)
        self.directory.mkdir(parents=True)
        if USER:
            shutil.chown(self.directory, USER)
        try:
            self.create_cluster(self.data)
            self.start()
            self.initialize()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for lock_file in self.directory.glob("*/postmaster.pid"):
            with contextlib.suppress(Failed):
                self.pg_ctl("stop", lock_file.parent, "-m", "immediate")
        if os.environ.get("KEEP_FILES"):
            print(f"kept {self.directory}")
        else:
            shutil.rmtree(self.directory)

    def create_cluster(self, data: Path) -> None:
        authentication = ["--auth=trust"]
        if self.password:
            (self.directory / "password").write_text(self.password)
            if USER:
                shutil.chown(self.directory / "password", USER)
            authentication = ["--auth=scram-sha-256", "--pwfile=password"]
        self.run("initdb", "-D", data, "--username=postgres", "--encoding=UTF8", "--locale=C", *authentication, *self.initdb_options)
        self.configure(data)

    def configure(self, data: Path) -> None:
        settings = {"listen_addresses": "127.0.0.1", "unix_socket_directories": self.directory, **self.settings}
        with open(data / "postgresql.conf", "a", encoding="utf-8") as configuration:
            configuration.writelines(f"{name} = '{value}'\n" for name, value in settings.items())

    def initialize(self) -> None:
        """Prepares the server after its first start. Subclasses create their databases and extensions here."""

    def url(self, database: str, port: Optional[int] = None) -> str:
        """`port` is that of a proxy or a copy of this server."""
        return f"postgres://postgres{self.password and ':'}{self.password}@127.0.0.1:{port or self.port}/{database}"

    @property
    def pid(self) -> int:
        """The postmaster's process ID."""
        return int((self.data / "postmaster.pid").read_text().split()[0])

    def spawn(self, *command: Argument) -> "subprocess.Popen[str]":
        """Starts a program as the server's user, with the server as its default connection."""
        environment = {"PATH": f"{self.programs}:{os.defpath}", "PGHOST": "127.0.0.1", "PGPORT": str(self.port), "PGUSER": "postgres",
                       "PGPASSWORD": self.password, "PGCTLTIMEOUT": str(TIMEOUT)}
        return subprocess.Popen(command, user=USER, group=USER, extra_groups=[] if USER else None, cwd=self.directory, env=environment,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def run(self, *command: Argument) -> None:
        process = self.spawn(*command)
        output = "".join(process.communicate())
        if process.returncode != 0:
            log = self.log.read_text(errors="replace")[-2000:] if self.log.exists() else ""
            raise Failed(f"{' '.join(map(str, command))} exited with status {process.returncode}:\n{output}{log}")

    def pg_ctl(self, action: str, data: Path, *options: str) -> None:
        self.run("pg_ctl", action, "-D", data, "-l", self.log, *options)

    def start(self, options: str = "") -> None:
        self.pg_ctl("start", self.data, "-o", f"-p {self.port} {options}")

    def stop(self, mode: str = "fast") -> None:
        self.pg_ctl("stop", self.data, "-m", mode)

    def restart(self) -> None:
        self.stop()
        self.start()

    def crash(self) -> None:
        """Restarts the server with crash recovery."""
        self.stop("immediate")
        self.start()

    def suspend(self) -> list[int]:
        """Sends SIGSTOP to every process of the server and returns their IDs, the postmaster's last."""
        postmaster = self.pid
        os.kill(postmaster, signal.SIGSTOP)
        children = [int(child) for child in subprocess.check_output(["pgrep", "-P", str(postmaster)]).split()]
        for child in children:
            os.kill(child, signal.SIGSTOP)
        return [*children, postmaster]

    def kill(self) -> None:
        """Sends SIGKILL to every process of the server and waits until they have ended."""
        processes = self.suspend()
        for process in processes:
            os.kill(process, signal.SIGKILL)
        wait_for("PostgreSQL to end", lambda: not any(map(_is_running, processes)))
        # PostgreSQL would mistake a postmaster that has not been reaped yet for a running server.
        for lock_file in (self.data / "postmaster.pid", *self.directory.glob(f".s.PGSQL.{self.port}.lock")):
            lock_file.unlink()
