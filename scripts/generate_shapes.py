#!/usr/bin/env python3
"""Writes the generated files of crates/wire from the message definitions in Kafka's kafka-clients jar.

    generate_shapes.py JAR            writes the table of request fields and the messages that kafka-protocol lacks
    generate_shapes.py JAR --check    fails if a file is out of date; ends with "N passed, N failed"

The table has the requests of the crate kafka-protocol, in the versions that both it and the jar know, and the generated
requests in all versions.
"""

import argparse
import difflib
import json
import re
import subprocess
import sys
from pathlib import Path

import message_structs
from message_definitions import NEWEST, UnsupportedDefinitionError, common, parse_range, read_jar, snake

ROOT = Path(__file__).resolve().parent.parent
TABLE = ROOT / "crates/wire/src/shape/generated.rs"
MESSAGES = ROOT / "crates/wire/src/messages/generated.rs"

# The function of schema.rs that makes a field, and what the message crate makes of an array's element.
SIMPLE = {
    "bool": ("boolean", "bool"),
    "int8": ("int8", "i8"),
    "int16": ("int16", "i16"),
    "uint16": ("uint16", "u16"),
    "int32": ("int32", "i32"),
    "int64": ("int64", "i64"),
    "float64": ("float64", "f64"),
    "uuid": ("uuid", "Uuid"),
    "string": ("string", "StrBytes"),
    "bytes": ("bytes", "Bytes"),
    "records": ("bytes", "Bytes"),
}

# Versions that the message crate does not know and crates/wire/src/by_id.rs reads and writes.
OWN = {"OffsetCommitRequest": 10, "OffsetFetchRequest": 10}


def crate_root():
    metadata = json.loads(
        subprocess.check_output(["cargo", "metadata", "--locked", "--format-version", "1"], cwd=ROOT)
    )
    found = [package["manifest_path"] for package in metadata["packages"] if package["name"] == "kafka-protocol"]
    return Path(found[0]).parent


class Crate:
    """The message crate, as far as its source tells what it knows."""

    def __init__(self, root):
        source = (root / "src/messages.rs").read_text()
        # Of each request by name.
        self.modules = {name: module for module, name in re.findall(r"pub use (\w+_request)::(\w+Request);", source)}
        self.versions = {name: self._versions(root, module) for name, module in self.modules.items()}
        # Types for texts and numbers with a meaning, like BrokerId.
        self.entities = set(re.findall(r"^pub struct (\w+)\(pub \w+\);", source, re.MULTILINE))

    @staticmethod
    def _versions(root, module):
        source = (root / f"src/messages/{module}.rs").read_text()
        match = re.search(r"const VERSIONS: VersionRange = VersionRange \{ min: (\d+), max: (\d+) \};", source)
        return int(match[1]), int(match[2])


class Request:
    """Writes one request of the table."""

    def __init__(self, definition, module, versions, entities):
        self.definition = definition
        self.module = module
        self.versions = versions
        self.entities = entities
        self.structures = {each["name"]: each["fields"] for each in definition.get("commonStructs", [])}

    def rust(self):
        first, last = self.versions
        own = OWN.get(self.definition["name"])
        text = f"request::<{self.definition['name']}>({first}, {last if own is None else own - 1})"
        if own is not None:
            text += f".own_until({own})"
        flexible = common(parse_range(self.definition["flexibleVersions"]), self.versions)
        if flexible[0] <= flexible[1]:
            text += f".flexible_from({flexible[0]})"
        return text + f".fields({self.fields(self.definition['fields'], self.versions)})"

    def fields(self, definitions, within):
        """Those that some version has, of a request or structure that is there in the versions `within`."""
        texts = []
        for field in definitions:
            versions = common(parse_range(field["versions"]), within)
            if versions[0] <= versions[1]:
                texts.append(self.field(field, versions, within))
        return f"&[{', '.join(texts)}]"

    def field(self, field, versions, within):
        element = field["type"].removeprefix("[]")
        is_array = element != field["type"]
        text = self.value(field, element, is_array, versions) + self.presence(field, versions, within)
        if element not in SIMPLE:
            text += f".of({self.fields(field.get('fields') or self.structures[element], versions)})"
        return text

    def value(self, field, element, is_array, versions):
        name = f'"{snake(field["name"])}"'
        if element in SIMPLE:
            function, memory = SIMPLE[element]
            entity = field.get("entityType", "")
            entity = entity[:1].upper() + entity[1:]
            memory = entity if entity in self.entities else memory
            return f"array::<{memory}>({function}({name}))" if is_array else f"{function}({name})"
        if is_array:
            return f"structures::<{self.module}::{element}>({name})"
        null = common(parse_range(field.get("nullableVersions", "none")), versions)
        if null[0] > null[1]:
            return f"structure({name})"
        if null != versions:
            raise UnsupportedDefinitionError(f"{field['name']} may be null in some of its versions only")
        return f"nullable_structure({name})"

    def presence(self, field, versions, within):
        """The versions of a field, where they are not all, and its tag."""
        if "flexibleVersions" in field:
            raise UnsupportedDefinitionError(f"{field['name']} has flexible versions of its own")
        text = f".from({versions[0]})" if versions[0] > within[0] else ""
        if versions[1] < within[1]:
            text += f".until({versions[1]})"
        if "tag" in field:
            if common(parse_range(field["taggedVersions"]), within) != versions:
                raise UnsupportedDefinitionError(f"{field['name']} is tagged in some of its versions only")
            text += f".tagged({field['tag']})"
        return text


def apis(definitions, crate):
    """The name and versions of each request, by key; a request of the crate that the jar lacks is an error."""
    versions = {name: (first, OWN.get(name, last)) for name, (first, last) in crate.versions.items()}
    versions |= {f"{api}Request": (0, NEWEST) for api in message_structs.GENERATED}
    if missing := versions.keys() - definitions.keys():
        raise UnsupportedDefinitionError(f"{', '.join(missing)} not in the jar")
    for name in sorted(versions, key=lambda name: definitions[name]["apiKey"]):
        first, last = common(parse_range(definitions[name]["validVersions"]), versions[name])
        if first <= last:
            yield name, (first, last)


def table(kafka, definitions, crate):
    lines = [
        Request(definitions[name], crate.modules.get(name, snake(name)), versions, crate.entities).rust()
        for name, versions in apis(definitions, crate)
    ]
    return "\n".join([
        "//! The fields of every request that the message crate decodes, by key.",
        "//!",
        f"//! @generated by `make generate` (scripts/generate_shapes.py) from kafka-clients {kafka}; not to be edited.",
        "",
        "use kafka_protocol::protocol::StrBytes;",
        "use uuid::Uuid;",
        "",
        "use super::schema::*;",
        "use crate::messages::*;",
        "",
        "pub(super) const REQUESTS: &[RequestShape] = &[",
        *(f"{line}," for line in lines),
        "];",
        "",
    ])


def formatted(source):
    rustfmt = ["rustfmt", "--edition", "2024", "--config-path", str(ROOT)]
    return subprocess.run(rustfmt, input=source, stdout=subprocess.PIPE, text=True, check=True).stdout


def files(jar):
    """The content of each generated file."""
    kafka, definitions = read_jar(jar)
    crate = Crate(crate_root())
    names = [name.removesuffix("Request") for name, _ in apis(definitions, crate)]
    messages = message_structs.source(kafka, definitions, names, crate.entities)
    return {TABLE: formatted(table(kafka, definitions, crate)), MESSAGES: formatted(messages)}


def check(path, wanted):
    """Prints how a file differs from what it should be; returns whether it does not."""
    present = path.read_text()
    names = (f"{path.relative_to(ROOT)}", "make generate")
    sys.stdout.writelines(difflib.unified_diff(present.splitlines(True), wanted.splitlines(True), *names))
    return present == wanted


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("jar", type=Path)
    parser.add_argument("--check", action="store_true")
    arguments = parser.parse_args()
    wanted = files(arguments.jar)
    if not arguments.check:
        for path, content in wanted.items():
            path.write_text(content)
        return 0
    current = all([check(path, content) for path, content in wanted.items()])
    print(f"{current:d} passed, {not current:d} failed")
    return not current


if __name__ == "__main__":
    sys.exit(main())
