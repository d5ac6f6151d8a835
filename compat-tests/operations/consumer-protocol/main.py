"""Runs the named unittest tests concurrently, and ends with `N passed, N failed`."""

import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

#: The tests mostly wait, but each has its own PostgreSQL server, gateways and JVM.
JOBS = 2


def cases(suite):
    return [case for test in suite for case in cases(test)] if isinstance(suite, unittest.TestSuite) else [suite]


def run(case):
    started, result = time.monotonic(), unittest.TestResult()
    case.run(result)
    passed = result.wasSuccessful() and not result.skipped
    details = "".join(f"\n{trace}" for _, trace in result.errors + result.failures)
    print(f"{'ok' if passed else 'FAILED'} {case.id()} ({time.monotonic() - started:.0f} s){details}", flush=True)
    return passed


def main():
    with ThreadPoolExecutor(JOBS) as pool:
        results = list(pool.map(run, cases(unittest.defaultTestLoader.loadTestsFromNames(sys.argv[1:]))))
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return not (results and all(results))


if __name__ == "__main__":
    sys.exit(main())
