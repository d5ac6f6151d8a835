"""The recorded result of a target. Each has its own file, so targets can run concurrently and be rerun alone."""

import json
import re
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
RECORDED = ROOT / ".dev/results"
PUBLISHED = ROOT / "compat-tests/results.json"


class Result(NamedTuple):
    revision: str
    #: Files other than Markdown differed from the revision when the target started or ended.
    modified: bool
    #: CI was set, which makes some targets leave out their long tests.
    shortened: bool
    date: str
    passed: int
    failed: int
    seconds: int
    #: Consecutive failed runs of the same revision that preceded this one.
    failed_attempts: int = 0


def unittest_totals(output: str) -> list[tuple[int, int]]:
    """Passed and failed tests of each run of Python's unittest."""
    totals = []
    for ran, verdict in re.findall(r"^Ran (\d+) tests? in .*\n\n((?:OK|FAILED).*)$", output, re.MULTILINE):
        failed = sum(map(int, re.findall(r"(?:failures|errors)=(\d+)", verdict)))
        totals.append((max(int(ran) - failed, 0), failed))
    return totals


def count(output: str, status: int) -> tuple[int, int]:
    """Passed and failed tests. A command that exits with an error or runs no test has at least one failure."""
    totals = re.findall(r"^(\d+) passed, (\d+) failed$", output, re.MULTILINE)[-1:]
    totals = totals or re.findall(r"^test result: \w+\. (\d+) passed; (\d+) failed;", output, re.MULTILINE)
    totals = totals or unittest_totals(output)
    passed, failed = (sum(int(total[column]) for total in totals) for column in (0, 1))
    return passed, max(failed, int(status != 0 or passed == 0))


def load(directory: Path) -> dict[str, Result]:
    return {path.stem: Result(**json.loads(path.read_text())) for path in directory.glob("*.json")}


def save(directory: Path, name: str, result: Result) -> None:
    previous = load(directory).get(name)
    if previous and previous.failed and previous.revision == result.revision:
        result = result._replace(failed_attempts=previous.failed_attempts + 1)
    temporary = directory / f"{name}.tmp"
    temporary.write_text(json.dumps(result._asdict()))
    temporary.replace(directory / f"{name}.json")
