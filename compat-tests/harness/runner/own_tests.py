"""The lists beside a client's own tests: `tests.allow` has those that must pass, FINDINGS.md every other one with the reason."""

import os

#: What stands behind it takes long.
LONG = "# These take long and are left out where CI is set:\n"


def allowed(path):
    """The lines of such a list; where CI is set without the long ones."""
    short, _, long = path.read_text(encoding="utf-8").partition(LONG)
    lines = (short if "CI" in os.environ else long + short).splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def unnamed(names, *lists):
    """Those of all tests that there are which stand in none of the lists."""
    known = "".join(path.read_text(encoding="utf-8") for path in lists)
    return [name for name in names if name not in known]
