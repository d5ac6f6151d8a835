"""Containers of the standalone image, as `docker run` and `docker exec` would use them."""

import re
import subprocess
import time
from collections.abc import Sequence
from typing import Any, Callable, Optional

from container import Container
from images import image

IMAGE = "pgqueue-gateway:standalone"
SECONDS = 90
#: The time that Docker allows between SIGTERM and SIGKILL.
GRACE_SECONDS = 10
READY = "Kafka Server started"


def create(name: str = "kafka", **options: Any) -> Container:
    """Takes the options of `Container.create`."""
    container = Container(name)
    container.create(image(IMAGE), networks=["test"], **options)
    return container


def start(container: Container, command: Optional[Sequence[str]] = None) -> Container:
    """Starts the command, by default the image's, and waits until the broker is ready. Restarts a stopped container."""
    earlier_starts = log(container).count(READY)
    container.start(command or container.facts.get("command") or image(IMAGE).command)
    wait_until(container, lambda: log(container).count(READY) > earlier_starts)
    return container


def stop(container: Container) -> None:
    status = container.stop(GRACE_SECONDS)
    assert status == 0, f"{container.name} exited with {status} after SIGTERM"


def execute(container: Container, *command: str) -> str:
    """The output of a command that must succeed."""
    done = container.run(command, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", timeout=SECONDS)
    assert done.returncode == 0, f"{command} exited with {done.returncode}: {done.stdout}{done.stderr}"
    return str(done.stdout).strip()


def run_to_exit(container: Container, command: Optional[Sequence[str]] = None) -> tuple[int, str]:
    """The exit code and the output of a command, by default the image's."""
    done = container.run_foreground(command or image(IMAGE).command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                    stderr=subprocess.STDOUT, encoding="utf-8", timeout=SECONDS)
    return done.returncode, done.stdout


def log(container: Container) -> str:
    return container.log.read_text(errors="replace") if container.log.exists() else ""


def wait_for_log(container: Container, pattern: str) -> None:
    wait_until(container, lambda: bool(re.search(pattern, log(container))))


def wait_for_exit(container: Container) -> int:
    wait_until(None, lambda: container.status is not None)
    return int(container.status)


def wait_until(running: Optional[Container], condition: Callable[[], bool]) -> None:
    """Fails early if the container exits."""
    deadline = time.monotonic() + SECONDS
    while not condition():
        assert running is None or running.status is None, f"{running.name} exited with {running.status}"
        assert time.monotonic() < deadline, f"timed out after {SECONDS} s"
        time.sleep(0.05)
