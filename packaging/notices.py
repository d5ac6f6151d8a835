#!/usr/bin/env python3
"""Writes the license files that ship with binaries built for this system.

    packaging/notices.py DIRECTORY PACKAGE...

DIRECTORY receives LICENSE and THIRD-PARTY-NOTICES.txt, which covers everything that is compiled into the named Cargo
packages. Fails, and writes nothing, if a dependency has no license. Needs only Cargo and Python's standard library.
"""

import html
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
#: For crates that declare a license but are published without its text.
STANDARD_TEXTS = {"Apache-2.0": ROOT / "LICENSE", "MIT": ROOT / "packaging/licenses/MIT.txt"}
#: The console's build writes this file, and the `gateway` crate embeds that build.
CONSOLE_LICENSES = ROOT / "crates/gateway/assets/console/licenses.txt"
LICENSE_NAME = re.compile(r"(?:un)?licen[cs]e|copying|copyright|notice", re.IGNORECASE)
SOURCE_SUFFIXES = {".c", ".h", ".py", ".rs", ".sh", ".toml", ".yml"}
NOT_COMPILED = {"benches", "contrib", "debian", "examples", "packaging", "target", "tests"}

INTRODUCTION = """\
Third-party notices for {packages}

This file has the licenses of the Rust standard library, the Rust crates, the C libraries that those crates bundle, and
any JavaScript that the programs embed. Where a component offers a choice of licenses, each of its license files is
included. The system's shared libraries, such as OpenSSL and the C library, are not covered.
"""

#: An element of `packages` in the output of `cargo metadata`.
Crate = dict[str, Any]


class MissingLicense(Exception):
    pass


@dataclass
class Component:
    title: str
    details: list[str]
    #: License texts by label, which is usually the file's path in the component.
    texts: dict[str, str]


def output(workspace: Path, *command: str) -> str:
    return subprocess.check_output(command, cwd=workspace, encoding="utf-8")


def read(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace").strip("\n")


def linked_crates(workspace: Path, packages: list[str]) -> list[Crate]:
    """`cargo metadata` enables the features of the whole workspace and its tests, so `cargo tree` selects the crates."""
    linked: set[tuple[str, ...]] = set()
    for package in packages:
        tree = output(workspace, "cargo", "tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none", "-p", package)
        linked.update(tuple(line.split()[:2]) for line in tree.splitlines())
    host = output(workspace, "rustc", "--print", "host-tuple").strip()
    metadata = json.loads(output(workspace, "cargo", "metadata", "--locked", "--format-version=1", f"--filter-platform={host}"))
    crates = {
        (crate["name"], f"v{crate['version']}"): {**crate, "is_member": crate["id"] in metadata["workspace_members"]}
        for crate in metadata["packages"]
    }
    return [crates[name, version] for name, version in sorted(linked)]


def license_files(crate: Crate) -> dict[str, str]:
    """Searches subdirectories too, where crates keep the C libraries that they bundle."""
    directory = Path(crate["manifest_path"]).parent
    texts = {}
    for parent, children, names in os.walk(directory):
        children[:] = sorted(child for child in children if child not in NOT_COMPILED and not child.startswith("."))
        for path in (Path(parent, name) for name in sorted(names)):
            if (LICENSE_NAME.match(path.name) or path.parent.name == "LICENSES") and path.suffix not in SOURCE_SUFFIXES:
                texts[path.relative_to(directory).as_posix()] = read(path)
    if crate["license_file"]:
        texts[crate["license_file"]] = read(directory / crate["license_file"])
    return {label: text for label, text in texts.items() if text.strip()}


def own_license_files(crate: Crate) -> dict[str, str]:
    """The files that apply to the crate itself, not to bundled code."""
    return {
        label: text
        for label, text in license_files(crate).items()
        if "/" not in label.removeprefix("LICENSES/") or label == crate["license_file"]
    }


def substitute_license(crate: Crate, crates: list[Crate]) -> dict[str, str]:
    """Prefers a crate from the same repository to the standard text, because its files name the copyright holder."""
    for other in crates:
        is_related = crate["repository"] and all(crate[key] == other[key] for key in ("repository", "license"))
        if is_related and (texts := own_license_files(other)):
            return {f"{label} of {other['name']}, from the same repository": text for label, text in texts.items()}
    if " AND " not in crate["license"]:
        for choice in re.split(r" OR |/", crate["license"]):
            if choice in STANDARD_TEXTS:
                return {f"Standard text of {choice}; the crate has no license file": read(STANDARD_TEXTS[choice])}
    raise MissingLicense(f"{crate['name']} {crate['version']} has no license file, and {crate['license']} has no standard text")


def describe_crate(crate: Crate, crates: list[Crate]) -> Component:
    if not crate["license"] and not crate["license_file"]:
        raise MissingLicense(f"{crate['name']} {crate['version']} declares no license")
    texts = license_files(crate)
    if not own_license_files(crate):
        if not crate["license"]:
            raise MissingLicense(f"{crate['name']} {crate['version']} has an empty license file")
        texts = {**substitute_license(crate, crates), **texts}
    details = {"License": crate["license"], "Authors": ", ".join(crate["authors"]), "Source": crate["repository"]}
    return Component(f"{crate['name']} {crate['version']}", [f"{key}: {value}" for key, value in details.items() if value], texts)


def describe_standard_library(workspace: Path) -> Component:
    texts = {"Standard text of Apache-2.0": read(STANDARD_TEXTS["Apache-2.0"])}
    # rustup installs this list of the library's own dependencies. Other distributions of Rust may not.
    page = Path(output(workspace, "rustc", "--print", "sysroot").strip(), "share/doc/rust/COPYRIGHT-library.html")
    if page.exists():
        lines = html.unescape(re.sub(r"<[^>]*>", "", read(page))).splitlines()
        texts[page.name] = "\n".join(line.strip() for line in lines if line.strip())
    version = output(workspace, "rustc", "--version").split()[1]
    return Component(f"Rust standard library {version}", ["License: MIT OR Apache-2.0"], texts)


def components(workspace: Path, packages: list[str]) -> Iterator[Component]:
    crates = linked_crates(workspace, packages)
    dependencies = [crate for crate in crates if not crate["is_member"]]
    yield from (describe_crate(crate, dependencies) for crate in dependencies)
    if any(crate["name"] == "gateway" and crate["is_member"] for crate in crates):
        yield Component("npm packages in the web console", [], {CONSOLE_LICENSES.name: read(CONSOLE_LICENSES)})
    yield describe_standard_library(workspace)


def notices(workspace: Path, packages: list[str]) -> str:
    """A text that occurs again is replaced by a reference to its first occurrence."""
    lines = [INTRODUCTION.format(packages=" and ".join(packages))]
    references: dict[str, str] = {}
    for component in components(workspace, packages):
        lines += ["=" * 80, component.title, *component.details, ""]
        for label, text in component.texts.items():
            words = " ".join(text.split())
            lines += [f"--- {label}", "", references.get(words, text), ""]
            references.setdefault(words, f"The same text as under {component.title} above ({label}).")
    return "\n".join(lines)


def main(directory: Path, packages: list[str]) -> None:
    try:
        text = notices(ROOT, packages)
    except MissingLicense as error:
        sys.exit(f"cannot write the license notices: {error}; replace the dependency, or add its license to STANDARD_TEXTS")
    except subprocess.CalledProcessError as error:
        sys.exit(f"cannot write the license notices: `{' '.join(error.cmd)}` failed")
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "LICENSE").write_bytes((ROOT / "LICENSE").read_bytes())
    (directory / "THIRD-PARTY-NOTICES.txt").write_text(text, encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        print("usage: packaging/notices.py DIRECTORY PACKAGE...", file=sys.stderr)
        sys.exit(2)
    main(Path(sys.argv[1]), sys.argv[2:])
