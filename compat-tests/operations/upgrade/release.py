"""Builds the gateway of an earlier revision from Git history: `release.py REVISION DIRECTORY` prints the binary's path."""

import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def build(release, source):
    source.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", source], input=subprocess.check_output(["git", "archive", release], cwd=ROOT), check=True)
    subprocess.run(["cargo", "build", "--locked", "--bin", "pgqueue-gateway", "--target-dir", "target"], cwd=source, check=True)
    return source / "target/debug/pgqueue-gateway"


if __name__ == "__main__":
    print(build(sys.argv[1], Path(sys.argv[2]).resolve()))
