"""Runs docker/compose.yaml, and asks its Prometheus whether it sees the gateways and knows the alerts."""

import json
import subprocess
import sys
import time
from pathlib import Path
from urllib.request import urlopen

import yaml

SECONDS = 60


def main(path):
    compose("-f", path, "up", "-d", "--wait")
    with open(Path(path).parent / "prometheus" / "prometheus.yaml", encoding="utf-8") as config:
        (job,) = yaml.safe_load(config)["scrape_configs"]
    expected = {target: "up" for described in job["static_configs"] for target in described["targets"]}
    deadline = time.monotonic() + SECONDS
    while (seen := targets()) != expected:
        if time.monotonic() > deadline:
            sys.exit(f"Prometheus sees {seen}")
        time.sleep(0.5)
    if not ask("rules")["groups"]:
        sys.exit("Prometheus has no alerts")
    compose("-f", path, "down", "-v")


def compose(*arguments):
    docker = Path(__file__).with_name("docker.py")
    if subprocess.run([sys.executable, docker, "compose", *arguments], check=False).returncode != 0:
        sys.exit(1)


def targets():
    return {target["labels"]["instance"]: target["health"] for target in ask("targets")["activeTargets"]}


def ask(what):
    with urlopen(f"http://localhost:9090/api/v1/{what}", timeout=5) as answer:
        return json.load(answer)["data"]


if __name__ == "__main__":
    main(sys.argv[1])
