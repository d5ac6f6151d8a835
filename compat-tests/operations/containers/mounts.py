"""Mounts for the root file system of a container."""

import subprocess
from pathlib import Path
from typing import Union

#: Docker's default PATH.
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


class Failed(Exception):
    """An error that is reported to the caller without a traceback."""


def mount(*arguments: Union[str, Path]) -> None:
    command = ["mount", *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(command)}: {done.stderr.strip()}")


def bind(source: Union[str, Path], target: Path, is_read_only: bool) -> None:
    if Path(source).is_dir():
        target.mkdir(parents=True, exist_ok=True)
    else:
        target.parent.mkdir(parents=True, exist_ok=True)
        target.touch()
    mount("--bind", "-o", "ro" if is_read_only else "rw", source, target)


def mount_devices(root: Path) -> None:
    """A minimal /dev, with Docker's default of 64 MiB of shared memory."""
    devices = root / "dev"
    mount("-t", "tmpfs", "-o", "mode=755", "tmpfs", devices)
    for name in ("null", "zero", "random", "urandom"):
        bind(f"/dev/{name}", devices / name, False)
    for name, target in (("fd", ""), ("stdin", "/0"), ("stdout", "/1"), ("stderr", "/2")):
        (devices / name).symlink_to(f"/proc/self/fd{target}")
    (devices / "shm").mkdir()
    mount("-t", "tmpfs", "-o", "mode=1777,size=64m", "tmpfs", devices / "shm")
