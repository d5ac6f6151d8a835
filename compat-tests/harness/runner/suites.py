"""Suites of tests that a folder brings besides the verbs of a client: `run.sh VERB BOOTSTRAP`."""

import re
import time
from concurrent.futures import ThreadPoolExecutor, as_completed

from .client import Client, Failed

COUNTS = re.compile(r"(\d+) passed, (\d+) failed")


def run_all(suites, jobs, bootstrap, work, tally):
    """`suites`: folders and their verbs. What a suite prints comes when it has ended, indented; what it counted is added."""
    with ThreadPoolExecutor(jobs) as pool:
        for ended in as_completed(pool.submit(run, folder, verb, bootstrap, work) for folder, verb in suites):
            name, lines, error, seconds = ended.result()
            print("\n    ".join([f"{name}:", *lines, f"in {seconds:.0f} s"]), flush=True)
            add_counts(name, lines[-1] if lines else "", error, tally)


def run(folder, verb, bootstrap, work):
    suite = Client(folder, work)
    started = time.monotonic()
    lines, error = [], None
    try:
        suite.fetch()
        for line in suite.suite(verb, bootstrap):
            lines.append(line.decode(errors="replace").rstrip())
    except Failed as failed:
        error = failed
    return f"{folder.name} {verb}", lines, error, time.monotonic() - started


def add_counts(name, last, error, tally):
    counts = COUNTS.fullmatch(last)
    passed, failed = map(int, counts.groups()) if counts else (0, 0)
    tally.passed += passed
    tally.failures.extend([f"one of {name}"] * failed)
    if not counts:
        tally.fails(name, f"no counts at its end{f': {error}' if error else ''}")
    elif error and not failed:
        tally.fails(name, error)
    elif failed and not error:
        tally.fails(name, "it counts failures and ends with 0")
