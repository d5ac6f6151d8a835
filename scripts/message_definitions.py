"""Reads the message definitions in Kafka's kafka-clients jar.

Their format is described in Kafka's clients/src/main/resources/common/message/README.md.
"""

import json
import re
import zipfile
from pathlib import Path
from typing import Any

Definition = dict[str, Any]
#: The first and the last version. The range is empty if the first is greater.
Versions = tuple[int, int]

NEWEST = 32767


class UnsupportedDefinitionError(Exception):
    """A definition uses a feature that the generated code cannot express."""


def without_comments(text: str) -> str:
    return re.sub(r'("(?:\\.|[^"\\])*")|//[^\n]*', lambda match: match[1] or "", text)


def read_jar(path: Path) -> tuple[str, dict[str, Definition]]:
    """Kafka's version, and the definitions of requests and responses by name."""
    with zipfile.ZipFile(path) as jar:
        properties = jar.read("kafka/kafka-version.properties").decode()
        files = [name for name in jar.namelist() if re.fullmatch(r"common/message/\w+(Request|Response)\.json", name)]
        definitions = [json.loads(without_comments(jar.read(name).decode())) for name in files]
    (version,) = re.findall(r"^version=(\S+)", properties, re.MULTILINE)
    return version, {definition["name"]: definition for definition in definitions}


def parse_range(text: str) -> Versions:
    """Parses "3", "0-12", "3+" or "none"."""
    if text == "none":
        return 1, 0
    match = re.fullmatch(r"(\d+)(?:-(\d+)|(\+))?", text)
    if not match:
        raise UnsupportedDefinitionError(f"versions {text!r}")
    first = int(match[1])
    return first, NEWEST if match[3] else int(match[2] or first)


def common(a: Versions, b: Versions) -> Versions:
    return max(a[0], b[0]), min(a[1], b[1])


def snake(name: str) -> str:
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", name).lower()
