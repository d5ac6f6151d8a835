"""Runs the checks of the standalone image: `checks.py BINARY [NAME...]`. Start it with run.sh."""

import os
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Callable

from cases import CASES
from dockerfiles import ROOT, WORK
from mounts import Failed
from namespaces import assemble, isolated, output

HERE = Path(__file__).resolve().parent
#: The cases have separate networks, and spend much of their time waiting.
CONCURRENT_CASES = 3


def main(binary: str, *prefixes: str) -> int:
    os.environ["GATEWAY"] = str(Path(binary).resolve())
    assemble("standalone")
    with tempfile.TemporaryDirectory(prefix="certificates-") as certificates:
        output([HERE / "certificates.sh", certificates])
        checks: dict[str, Callable[[], object]] = {"example/testcontainers": example_compiles}
        checks.update({name: partial(isolated, HERE / "cases.py", name, certificates) for name in CASES})
        chosen = {name: check for name, check in checks.items() if not prefixes or name.startswith(prefixes)}
        with ThreadPoolExecutor(CONCURRENT_CASES) as pool:
            results = list(pool.map(run, chosen, chosen.values()))
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if results and all(results) else 1


def run(name: str, check: Callable[[], object]) -> bool:
    started = time.monotonic()
    try:
        check()
    except (Failed, subprocess.SubprocessError) as error:
        print(f"failed: {name}: {error}", flush=True)
        return False
    print(f"ok {name} ({time.monotonic() - started:.1f} s)", flush=True)
    return True


def example_compiles() -> None:
    """Running the example needs a container engine."""
    manifest, target = ROOT / "examples/testcontainers/Cargo.toml", WORK.with_name("standalone-image") / "target"
    output(["cargo", "check", "--quiet", "--locked", "--tests", "--manifest-path", manifest, "--target-dir", target])


if __name__ == "__main__":
    try:
        sys.exit(main(*sys.argv[1:]))
    except Failed as error:
        sys.exit(str(error))
