#!/usr/bin/env python3
"""No dependency cycle between sibling directories of a crate, at any depth.

A directory includes its subdirectories and its module file (`log.rs` for `log/`). Files within a directory may use each other.

    cycles.py [CRATE…]      all crates without names
"""

import sys
from collections import deque
from pathlib import PurePath

import modules
import rust

#: Shared types that any directory may use, although they are defined inside a higher layer.
SHARED = {"store": ("config",)}

#: Crates in which every top-level module must be a directory, so that the check covers all of them.
WITHOUT_LOOSE_FILES = ("gateway",)


def cycle(arrows):
    """The shortest cycle, as nodes in order; `None` if there is none."""
    best = None
    for start in sorted(arrows):
        before, queue = {}, deque([start])
        while queue and start not in before:
            at = queue.popleft()
            for to in sorted(arrows.get(at, ())):
                if to not in before:
                    before[to] = at
                    queue.append(to)
        if start in before:
            way = [start]
            while before[way[-1]] != start:
                way.append(before[way[-1]])
            if best is None or len(way) < len(best):
                best = way[:1] + way[:0:-1]
    return best


def cycles(arrows):
    """Cycles one after the other, each without the arrows of those before."""
    left = {file: set(to) for file, to in arrows.items()}
    while way := cycle(left):
        yield way
        left[way[-1]].discard(way[0])


def between_directories(arrows, files, shared):
    """Reduces dependencies between files to {directory: {sibling directory: descriptions of the uses}}."""
    directories = {parent for file in files for parent in PurePath(file).parents}

    def enclosing(file):
        module = PurePath(file).with_suffix("")
        return [f"{path}/" for path in [*reversed(module.parents), module] if path in directories]

    found = {}
    for file, targets in arrows.items():
        for target, names in targets.items():
            if target.startswith(shared):
                continue
            for user, used in zip(enclosing(file), enclosing(target)):
                if user != used:
                    found.setdefault(user, {}).setdefault(used, []).append(f"{file} uses {', '.join(sorted(names))} of {target}")
                    break
    return found


def loose_files(files: dict[str, str]) -> list[str]:
    directories = {PurePath(file).parts[0] for file in files}
    return [file for file in files if "/" not in file and file != "lib.rs" and file.removesuffix(".rs") not in directories]


def findings(crate, files):
    if crate in WITHOUT_LOOSE_FILES:
        yield from (f"crates/{crate}: move {file} into the directory of its subject" for file in loose_files(files))
    arrows = between_directories(modules.Crate(files).arrows(), files, SHARED.get(crate, ()))
    for way in cycles(arrows):
        uses = [use for user, used in zip(way, way[1:] + way[:1]) for use in sorted(arrows[user][used])]
        yield "\n    ".join([f"crates/{crate}: dependency cycle {' -> '.join(way + way[:1])}", *uses])


def sources(crate):
    root = rust.ROOT / "crates" / crate / "src"
    return {str(path.relative_to(root)): path.read_text() for path in sorted(root.rglob("*.rs"))}


def main(wanted):
    crates = sorted(path.parent.name for path in (rust.ROOT / "crates").glob("*/Cargo.toml"))
    found = []
    for crate in wanted or crates:
        found += findings(crate, sources(crate))
    print("\n".join(found) if found else f"cycles: none in {', '.join(wanted or crates)}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
