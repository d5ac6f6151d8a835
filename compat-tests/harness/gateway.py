"""A gateway process."""

import contextlib
import shutil
import subprocess
import tempfile
import weakref
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Optional

from .ports import free_address, release
from .process import HTTP, Argument, Process, responds
from .wait import TIMEOUT


class Gateway(Process):
    """Serves Kafka at `kafka` and HTTP at `http`, and keeps both when it is started again."""

    def __init__(self, binary: Argument, arguments: Sequence[Argument], log: Argument, listen: Optional[str] = None) -> None:
        """`listen` is the value of --listen; the default is one plaintext listener on a free port."""
        self.kafka, self.http = listen or free_address(), free_address()
        weakref.finalize(self, release, self.http, *([] if listen else [self.kafka]))
        self.url = f"{'https' if {'SSL', 'SASL_SSL'} & {*arguments} else 'http'}://{self.http}"
        ready = f"{self.url}/health/ready"
        super().__init__("the gateway", (), log, lambda: responds(ready))
        self.binary, self.arguments = binary, list(arguments)

    def launch(self) -> None:
        self.command = [self.binary, *self.arguments, "--listen", self.kafka, "--http-listen", self.http]
        super().launch()

    def stop(self) -> None:
        """Raises Failed unless the gateway shuts down cleanly."""
        super().stop()
        if self.process.returncode != 0:
            raise self._exited()

    def metrics(self) -> list[str]:
        """The lines of /metrics."""
        with HTTP.open(f"{self.url}/metrics", timeout=TIMEOUT) as response:
            text: str = response.read().decode()
        return text.splitlines()


@contextlib.contextmanager
def data_dir() -> Iterator[Path]:
    """A temporary directory for --data-dir."""
    work = Path(tempfile.mkdtemp(prefix="pgqueue-gateway-"))
    try:
        # If the tests run as root, PostgreSQL runs as another user, who needs access.
        work.chmod(0o755)
        yield work / "data"
    finally:
        shutil.rmtree(work, ignore_errors=True)


@contextlib.contextmanager
def dev_gateway(binary: Argument, log: Argument, arguments: Sequence[Argument] = (),
                listen: Optional[str] = None) -> Iterator[tuple[Gateway, str]]:
    """Runs `BINARY dev` with fresh data, and yields the gateway and the URL of its PostgreSQL server."""
    with data_dir() as data, Gateway(binary, ["dev", "--data-dir", data, *arguments], log, listen) as gateway:
        yield gateway, url_of(data)


def url_of(data: Path) -> str:
    """The URL of the PostgreSQL server that `dev` has started in this directory."""
    return (data / "url").read_text(encoding="utf-8").strip()


def set_password(binary: Argument, url: str, user: str, password: str) -> None:
    """Creates the user if it does not exist."""
    subprocess.run([binary, "users", user, "--set-password", "--database-url", url], input=f"{password}\n", text=True, check=True)
