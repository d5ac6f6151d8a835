"""Reads Docker's files with Docker's own parsers (parse/main.go)."""

import json
import os
import subprocess
from pathlib import Path
from typing import Any, Union

from mounts import Failed

ROOT = Path(__file__).resolve().parents[3]
WORK = Path(os.environ.get("COMPAT_WORK", ROOT / ".dev" / "compat")).resolve() / "containers"
DOCKERFILE = ROOT / "docker" / "Dockerfile"


def parse(kind: str, *paths: Union[str, Path]) -> Any:
    done = subprocess.run([WORK / "parse", kind, *paths], capture_output=True, encoding="utf-8", check=False)
    if done.returncode != 0:
        raise Failed(done.stderr.strip())
    return json.loads(done.stdout)


def stage(name: str) -> dict[str, Any]:
    """A stage of docker/Dockerfile."""
    stages: dict[str, dict[str, Any]] = {each["Name"]: each for each in parse("dockerfile", DOCKERFILE)}
    return stages[name]
