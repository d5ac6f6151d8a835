"""A server process with a log file."""

import os
import ssl
import subprocess
import urllib.request
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Callable, Optional, TypeVar, Union

from .wait import TIMEOUT, Failed, wait_for

Argument = Union[str, "os.PathLike[str]"]
Self = TypeVar("Self", bound="Process")

#: Ignores proxy variables and accepts the tests' self-signed certificates.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl._create_unverified_context()))


def responds(url: str) -> bool:
    """Whether a GET request succeeds."""
    try:
        with HTTP.open(url, timeout=5):
            return True
    except OSError:
        return False


class Process:
    """Runs during a `with` block, or from `start` to `stop` or `kill`. It can be started again.

    `log` has the output of the latest start. The output of former starts is in a file with the suffix `.earlier`.
    """

    process: "subprocess.Popen[bytes]"

    def __init__(self, name: str, command: Sequence[Argument], log: Argument, is_ready: Callable[[], bool] = lambda: True,
                 environment: Optional[Mapping[str, str]] = None, directory: Optional[Path] = None) -> None:
        self.name, self.command, self.log = name, command, Path(log)
        self.is_ready, self.environment, self.directory = is_ready, environment, directory

    def __enter__(self: Self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        self.launch()
        self.wait_until_ready()

    def launch(self) -> None:
        """Starts the process without waiting until it is ready."""
        if hasattr(self, "process"):
            with open(self.log.with_suffix(".earlier"), "ab") as earlier:
                earlier.write(self.log.read_bytes())
        with open(self.log, "wb") as output:
            # In a separate session, an interrupt at the terminal reaches only the test, which then stops its servers in order.
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                            env=self.environment, cwd=self.directory, start_new_session=True)

    def wait_until_ready(self) -> None:
        """Stops the process if it does not become ready."""
        try:
            wait_for(lambda: f"{self.name} to become ready{self.log_tail()}", self.is_ready, interval=0.1, check=self.check_running)
        except BaseException:
            self._terminate()
            raise

    def is_running(self) -> bool:
        return self.process.poll() is None

    def check_running(self) -> None:
        if not self.is_running():
            raise self._exited()

    def stop(self) -> None:
        """Sends SIGTERM and waits until the process has ended."""
        if not self._terminate():
            raise Failed(f"{self.name} did not stop within {TIMEOUT} s{self.log_tail()}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def log_tail(self) -> str:
        lines = self.log.read_text(encoding="utf-8", errors="replace").splitlines()[-20:]
        return "\n".join([f"; the end of {self.log}:", *lines])

    def _exited(self) -> Failed:
        return Failed(f"{self.name} exited with status {self.process.returncode}{self.log_tail()}")

    def _terminate(self) -> bool:
        """False if the process had to be killed."""
        self.process.terminate()
        try:
            self.process.wait(TIMEOUT)
        except subprocess.TimeoutExpired:
            self.kill()
            return False
        return True
