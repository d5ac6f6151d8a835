"""Runs the commands of a page as they stand there: `stories.py PAGE [HEADING [COMPOSE_FILE]]`, below one heading or all
of them, beside the services of another compose file or alone.

A block of `sh` must succeed, and print what the block of `text` after it says, if there is one.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

from container import HOME
from mounts import Failed

#: For one block.
SECONDS = 300


def main(page, heading="", beside=None):
    docker = HOME / "bin" / "docker"
    docker.parent.mkdir(exist_ok=True)
    docker.write_text(f'#!/bin/sh\nexec {sys.executable} {Path(__file__).with_name("docker.py")} "$@"\n')
    docker.chmod(0o755)
    environment = {**os.environ, "PATH": f"{docker.parent}:{os.environ['PATH']}"}
    if beside:
        subprocess.run([docker, "compose", "-f", beside, "up", "-d"], check=True)
    try:
        run_blocks(Path(page), heading, environment)
    except Failed as error:
        sys.exit(str(error))


def run_blocks(page: Path, heading: str, environment: dict[str, str]) -> None:
    # The manual's commands run in the repository root, an example's in its own directory.
    directory = page.parent.parent if page.parent.name == "docs" else page.parent
    text = page.read_text(encoding="utf-8")
    if heading:
        text = re.search(rf"^#+ {re.escape(heading)}$(.*?)(?=^#+ |\Z)", text, re.DOTALL | re.MULTILINE)[1]
    blocks = re.findall(r"^```sh\n(.*?)^```$(?:(?:(?!```).)*?^```text\n(.*?)^```$)?", text, re.DOTALL | re.MULTILINE)
    if not blocks:
        raise Failed(f"{page} has no commands")
    for commands, expected in blocks:
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", commands], cwd=directory, env=environment, stdin=subprocess.DEVNULL,
            capture_output=True, encoding="utf-8", timeout=SECONDS, check=False,
        )
        if done.returncode != 0:
            raise Failed(f"{page}: ended with {done.returncode}\n{done.stdout}{done.stderr}")
        if expected and lines(done.stdout) != lines(expected):
            raise Failed(f"{page} says\n{expected}but it printed\n{done.stdout}{done.stderr}")


def lines(text):
    return [line.rstrip() for line in text.strip().splitlines()]


if __name__ == "__main__":
    main(*sys.argv[1:])
