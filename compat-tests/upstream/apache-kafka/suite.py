"""Runs the classes in tests.allow, each in its own JVM and network namespace, without the tests that FINDINGS.md excludes."""

import argparse
import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple, Optional

from harness.postgres import Postgres

HERE = Path(__file__).resolve().parent
CLASS_TIMEOUT = 3600
JAVA = ("java", "-ea", "-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn")
#: Some tests connect to fixed ports and resolve invented host names.
ISOLATED = ("unshare", "--net", *(() if os.geteuid() == 0 else ("--map-root-user",)), "sh", "-c", 'ip link set lo up && exec "$@"', "sh")


class TestClass(NamedTuple):
    jars: str
    name: str
    #: The methods to run, or none for all that are not excluded.
    only: tuple[str, ...] = ()

    @property
    def short_name(self) -> str:
        return self.name.rpartition(".")[2]


def listed_classes() -> list[TestClass]:
    rows = [line.split() for line in (HERE / "tests.allow").read_text("utf-8").splitlines() if line and not line.startswith("#")]
    return [TestClass(jars, name, tuple(only)) for jars, name, *only in rows]


def excluded_methods(test: TestClass) -> list[str]:
    """FINDINGS.md names them as `CLASS`: `METHOD`, `METHOD`."""
    lists = re.findall(rf"`{test.short_name}`: ((?:`\w+`,?\s*)+)", (HERE / "FINDINGS.md").read_text("utf-8"))
    return re.findall(r"\w+", " ".join(lists))


def select(names: list[str]) -> list[TestClass]:
    classes = listed_classes()
    for name in names:
        if all(name.partition(".")[0] != test.short_name and name != test.jars for test in classes):
            sys.exit(f"{name} is not in tests.allow")
    selected = []
    for test in classes:
        methods = tuple(name.partition(".")[2] for name in names if name.startswith(f"{test.short_name}."))
        if methods or (test.only != ("-",) and (not names or {test.jars, test.short_name} & {*names})):
            selected.append(test._replace(only=methods or test.only))
    return selected


@contextlib.contextmanager
def database_server(gateway: Optional[Path]) -> Iterator[dict[str, str]]:
    """Yields the variables with which the gateways reach it. A Unix socket works from any network namespace."""
    if not gateway:
        yield {}
        return
    settings = {"fsync": "off", "full_page_writes": "off", "max_connections": "600", "max_locks_per_transaction": "256"}
    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o755)
        with Postgres(Path(directory) / "postgres", settings) as postgres:
            postgres.run("createdb", "migrated")
            subprocess.run([gateway, "migrate", "--database-url", postgres.url("migrated")], check=True, capture_output=True)
            yield {"PGHOST": str(postgres.directory), "PGPORT": str(postgres.port), "PGUSER": "postgres"}


def run(test: TestClass, work: Path, gateway: Optional[Path], variables: dict[str, str]) -> list[str]:
    """Prints the results, and returns their statuses."""
    home = work / test.jars
    results, log = (home / "logs" / f"{test.short_name}.{suffix}" for suffix in ("results", "log"))
    results.parent.mkdir(exist_ok=True)
    results.write_text("")
    class_path = ":".join(str(home / part) for part in ("patched", "classes", "jars/*") if gateway or part != "patched")
    selection = ("only", *test.only) if test.only else ("except", *excluded_methods(test))
    with tempfile.TemporaryDirectory() as temporary, open(log, "wb") as output:
        command = [*ISOLATED, *JAVA, f"-Djava.io.tmpdir={temporary}", f"-Dgateway={gateway}", "-cp", class_path,
                   "fixture.RunTests", str(results), test.name, *selection]
        with subprocess.Popen(command, env={**os.environ, **variables}, cwd=temporary, stdin=subprocess.DEVNULL, stdout=output,
                              stderr=output, start_new_session=True) as process:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(CLASS_TIMEOUT)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
    rows = [line.split("\t") for line in results.read_text("utf-8").splitlines()]
    if process.returncode != 0 or not rows:
        rows.append(["FAIL", "", "", "0", f"the JVM exited with status {process.returncode} after {len(rows)} tests"])
    for status, method, parameters, seconds, error in rows:
        detail = f": {error[:300]} (log: {log})" if status == "FAIL" else ""
        print(f"{status} {test.short_name}.{method} [{parameters.removeprefix(method)[:120]}] in {seconds} s{detail}", flush=True)
    return [row[0] for row in rows]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--gateway", type=lambda path: Path(path).resolve(), help="default: run on Apache Kafka")
    parser.add_argument("names", nargs="*")
    options = parser.parse_args()
    tests = select(options.names)
    with database_server(options.gateway) as variables, ThreadPoolExecutor(int(os.environ.get("JOBS", "3"))) as pool:
        results = pool.map(lambda test: run(test, options.work, options.gateway, variables), tests)
        statuses = [status for found in results for status in found]
    print(f"{statuses.count('disabled')} tests are disabled by Apache Kafka")
    print(f"{statuses.count('ok')} passed, {statuses.count('FAIL')} failed")
    return int("FAIL" in statuses)


if __name__ == "__main__":
    sys.exit(main())
