#!/usr/bin/env python3
"""Checks that links to Markdown headings resolve, and that the README links to every page of the manual.

Covers Markdown links, and references such as docs/postgres.md#roles in messages and alerts. citations.py checks other link targets.
"""

import posixpath
import re
import sys
from collections.abc import Iterator

import rust

CODE_BLOCK = re.compile(r"^ *```.*?^ *```$", re.DOTALL | re.MULTILINE)
LINK = re.compile(r"\]\((?!\w+:)([^)#]*\.md|(?=#))(?:#([^)]+))?\)")
REFERENCE = re.compile(r"(?<![\w/])(docs/[\w/-]+\.md)(?:#([\w-]+))?")


def anchors(page: str) -> set[str]:
    """The anchors that GitHub generates for the page's headings."""
    headings = re.findall(r"^#+ (.*)", CODE_BLOCK.sub("", page), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links(path: str, text: str) -> Iterator[tuple[str, str]]:
    """The target page and the anchor, which may be empty, of each link in the file."""
    yield from REFERENCE.findall(text)
    if path.endswith(".md"):
        for target, anchor in LINK.findall(text):
            yield posixpath.normpath(posixpath.join(posixpath.dirname(path), target)) if target else path, anchor


def problems(files: dict[str, str]) -> Iterator[str]:
    indexed = {target for target, _ in links("README.md", files["README.md"])}
    for path, text in files.items():
        for target, anchor in sorted(set(links(path, text))):
            if target not in files:
                yield f"{path}: {target} does not exist"
            elif anchor and anchor not in anchors(files[target]):
                yield f"{path}: {target} has no heading #{anchor}"
        if posixpath.dirname(path) == "docs" and path not in indexed:
            yield f"README.md does not link to {path}"


if __name__ == "__main__":
    paths = rust.tracked(".md", ".rs", ".sql", ".yaml", ".service")
    sys.exit("\n".join(problems({str(path): (rust.ROOT / path).read_text("utf-8") for path in paths})) or None)
