"""Runs the scripts that need root, each in its own namespaces."""

import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from dockerfiles import DOCKERFILE, ROOT, parse
from mounts import Failed

HERE = Path(__file__).resolve().parent
SECONDS = 600
#: The first assembly downloads a Debian system.
ASSEMBLY_SECONDS = 1800
#: The variables that the scripts need, which sudo would remove.
INHERITED = ("PATH", "GATEWAY", "COMPAT_WORK", "ASSEMBLED_IMAGES", "DEBIAN_MIRROR")


def assemble(*targets: str) -> None:
    """Assembles stages of docker/Dockerfile around $GATEWAY, for the scripts that `isolated` runs afterward."""
    command = as_root("unshare", "--mount", sys.executable, HERE / "assemble.py")
    with tempfile.TemporaryDirectory(prefix="build-stages-") as generated:
        generate_licenses(Path(generated))
        arguments = [os.environ["GATEWAY"], generated]
        images = {target: json.loads(output([*command, target, *arguments], seconds=ASSEMBLY_SECONDS)) for target in targets}
    os.environ["ASSEMBLED_IMAGES"] = json.dumps(images)


def generate_licenses(generated: Path) -> None:
    """Runs each build stage's notices.py command, with `generated`/STAGE as that stage's root directory."""
    for stage in parse("dockerfile", DOCKERFILE):
        for step in stage["Steps"]:
            for directory, packages in re.findall(r"packaging/notices\.py /(\S+) ([\w -]+)", step["Text"]):
                output([ROOT / "packaging/notices.py", generated / stage["Name"] / directory, *packages.split()])


def isolated(script: Path, *arguments: object) -> str:
    """Runs a script with private mounts and no access to this machine's network. Its processes end with it."""
    with tempfile.TemporaryDirectory(prefix="containers-") as home:
        prepare = 'ip link set lo up && mount -t tmpfs -o mode=755 tmpfs "$CONTAINERS" && umask 022 && exec "$@"'
        return output(as_root(
            f"CONTAINERS={home}", "unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child",
            "bash", "-c", prepare, "-", sys.executable, script, *arguments,
        ))


def as_root(*command: object) -> list[object]:
    variables = [f"{name}={os.environ[name]}" for name in INHERITED if name in os.environ]
    return [*([] if os.getuid() == 0 else ["sudo"]), "env", "PYTHONDONTWRITEBYTECODE=1", f"PYTHONPATH={HERE}", *variables, *command]


def output(command: Sequence[object], both: bool = False, seconds: int = SECONDS) -> str:
    """The standard output of a successful command, followed by its standard error if `both` is set."""
    done = subprocess.run(
        [str(word) for word in command], stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", timeout=seconds, check=False,
    )
    if done.returncode != 0:
        raise Failed(f"{done.stdout}{done.stderr}".strip() or f"exited with code {done.returncode}")
    return done.stdout + (done.stderr if both else "")
