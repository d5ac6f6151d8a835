"""The proportional set size (PSS) of process trees. Unlike resident memory, it counts PostgreSQL's shared buffers once."""

import contextlib
from pathlib import Path

PROCESS_EXITED = (FileNotFoundError, ProcessLookupError)


def pss_bytes(roots: list[int]) -> int:
    """The sum over the processes and all their descendants. The roots must be running."""
    total = sum(map(process_pss_bytes, roots))
    for pid in set().union(*map(descendants, roots)) - set(roots):
        with contextlib.suppress(*PROCESS_EXITED):
            total += process_pss_bytes(pid)
    return total


def descendants(pid: int) -> set[int]:
    children: set[int] = set()
    for thread in Path(f"/proc/{pid}/task").glob("*"):
        with contextlib.suppress(*PROCESS_EXITED):
            children.update(map(int, (thread / "children").read_text().split()))
    return children.union(*map(descendants, children))


def process_pss_bytes(pid: int) -> int:
    return int(Path(f"/proc/{pid}/smaps_rollup").read_text().split("\nPss:", 1)[1].split()[0]) * 1024
