#!/usr/bin/env python3
"""Checks that the source contains every message quoted in a "Message" column of docs/troubleshooting.md."""

import re
import sys

import rust

PAGE = "docs/troubleshooting.md"


def quoted(page: str) -> list[str]:
    tables = re.findall(r"^\| Message \|.*\n((?:\|.*\n)+)", page, re.MULTILINE)
    return [message for table in tables for row in table.splitlines() for message in re.findall(r"`([^`]+)`", row.split("|")[1])]


def missing(messages: list[str], source: str) -> list[str]:
    """In a message, `...` stands for a variable part."""
    # Joins Rust and SQL literals that span lines, and removes their escapes.
    source = re.sub(r"\\\n\s*|'\n\s*'", "", source).replace('\\"', '"').replace("''", "'")
    return [message for message in messages if not all(part.strip() in source for part in message.split("..."))]


if __name__ == "__main__":
    paths = [path for path in rust.tracked(".rs", ".sql") if "src" in path.parts or path.parts[0] in ("migrations", "sql")]
    messages = quoted((rust.ROOT / PAGE).read_text("utf-8")) or sys.exit(f"{PAGE} quotes no messages")
    stale = missing(messages, "\n".join((rust.ROOT / path).read_text("utf-8") for path in paths))
    sys.exit("\n".join(f"{PAGE}: the source does not contain `{message}`" for message in stale) or None)
