"""Runs the Java scenarios and test_clients.py concurrently, and ends with `N passed, N failed`. See run.sh."""

import functools
import subprocess
import sys
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import test_clients
from harness.gateway import dev_gateway

JAVA_TIMEOUT_SECONDS = 600
#: Short locks, and compaction while a test waits for it.
GATEWAY_OPTIONS = ("--group-share-min-record-lock-duration-ms", "1000", "--log-retention-check-interval-ms", "1000",
                   "--aggressive-retention-floor-seconds", "0")


def run_java(command: list[str], log: Path) -> list[str]:
    with log.open("wb") as errors:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=errors, text=True, timeout=JAVA_TIMEOUT_SECONDS, check=False)
    return done.stdout.splitlines() + ([f"FAIL  java exited with {done.returncode}, see {log}"] if done.returncode else [])


def run_test(name: str, test: Callable[[Any], None], bootstrap: str, topic_configs: dict[str, str]) -> list[str]:
    try:
        test(test_clients.Queue(bootstrap, name, topic_configs))
    except Exception:
        return [f"FAIL  {name}: {traceback.format_exc()}"]
    return [f"ok    {name}"]


def run(work: Path, bootstrap: str, database_url: str | None) -> bool:
    """Without a database, runs only the tests that Apache Kafka supports."""
    java = ["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-cp", f"{work}/classes:{work.parent}/kafka-tools/jars/*"]
    formats = {f"-{name}": {"pgqueue.storage.format": name} for name in ("rows", "batches")} if database_url else {"": {}}
    tests = {name: test for name, test in vars(test_clients).items() if name.startswith("test_confluent_")}
    console = functools.partial(test_clients.test_console_consumer, java=java)
    with ThreadPoolExecutor(8) as pool:
        futures = [
            pool.submit(run_java, [*java, "Main", bootstrap, *([database_url] if database_url else [])], work / "java.log"),
            pool.submit(run_test, "test_console_consumer", console, bootstrap, {}),
            *(pool.submit(run_test, name + suffix, test, bootstrap, configs)
              for name, test in tests.items() for suffix, configs in formats.items()),
        ]
    results = [line for future in futures for line in future.result()]
    passed = sum(line.startswith("ok ") for line in results)
    print(*results, f"{passed} passed, {len(results) - passed} failed", sep="\n")
    return passed == len(results)


def main() -> bool:
    work, verb, server = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
    if verb == "at":
        return run(work, server, None)
    with dev_gateway(server, work / "gateway.log", GATEWAY_OPTIONS) as (gateway, url):
        return run(work, gateway.kafka, url)


if __name__ == "__main__":
    sys.exit(not main())
