"""Builds the images and runs the documented commands on a real container engine: `engine.py`. Needs no Python packages."""

import os
import subprocess
import sys
from pathlib import Path

import stories

TOP = Path(__file__).resolve().parents[3]
#: Not the name of a project that a developer may be running, because its volumes are deleted.
PROJECT = f"pgqueue-gateway-test-{os.getpid()}"
#: Each page, and the heading of the section to run. The DataHub example needs a running DataHub.
PAGES = {TOP / "docs/installation.md": "Docker"} | {
    page: "" for page in sorted(TOP.glob("examples/*/README.md"))
    if page.parent.name not in {"drop-in-datahub", "testcontainers", "workers"}
}


def is_available() -> bool:
    """CONTAINER_ENGINE=none selects the substitute even if Docker is running."""
    check = subprocess.run("docker info && docker compose version", shell=True, capture_output=True, check=False)
    return check.returncode == 0 and os.environ.get("CONTAINER_ENGINE") != "none"


def build_images() -> None:
    for tag, target in (("pgqueue-gateway:standalone", "standalone"), ("pgqueue-gateway", "slim")):
        subprocess.run(["docker", "build", "--quiet", "-f", "docker/Dockerfile", "-t", tag, "--target", target, "."], cwd=TOP, check=True)


def run_page(page: Path) -> None:
    try:
        stories.run_blocks(page, PAGES[page], {**os.environ, "COMPOSE_PROJECT_NAME": PROJECT})
    finally:
        subprocess.run(["docker", "compose", "-p", PROJECT, "down", "-v", "--remove-orphans"], cwd="/", capture_output=True, check=False)


if __name__ == "__main__":
    if not is_available():
        sys.exit("Docker with Compose 2 is not available")
    build_images()
    for each in PAGES:
        run_page(each)
        print(f"ok {each.relative_to(TOP)}", flush=True)
    print(f"{len(PAGES)} passed, 0 failed")
