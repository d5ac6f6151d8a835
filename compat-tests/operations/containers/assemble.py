"""Assembles a runtime stage of docker/Dockerfile without a container engine, by executing the stage's instructions.

    assemble.py TARGET [BINARY GENERATED]

Prints the image's layers and environment as JSON. Each layer is a directory for overlayfs, and is cached. debootstrap
provides the base image. BINARY, the programs next to it and the files in GENERATED/STAGE replace the output of the build
stages; without them, the assembly stops at the first COPY. Needs root and a private mount namespace; see `assemble` in
namespaces.py.
"""

import contextlib
import fcntl
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from string import Template
from typing import Any, Callable, Optional

from dockerfiles import ROOT, WORK, stage
from mounts import PATH, Failed, mount, mount_devices

LAYERS = WORK / "layers"
#: A layer with binaries is large, and is deleted after this many seconds without use.
UNUSED_SECONDS = 3600
#: The only instructions that the assembler executes, or that affect only how a container starts.
SUPPORTED = {"run", "copy", "env", "user", "workdir", "expose", "volume", "healthcheck", "entrypoint", "cmd"}

Step = dict[str, Any]


def main(target: str, binary: Optional[str] = None, generated: str = "") -> None:
    LAYERS.mkdir(parents=True, exist_ok=True)
    with open(LAYERS / "lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        print(json.dumps(assemble(target, Path(binary) if binary else None, Path(generated))))
        delete_unused_layers()


def assemble(target: str, binary: Optional[Path], generated: Path) -> dict[str, Any]:
    described = stage(target)
    layers = [cached("base", described["From"], partial(bootstrap, described["From"]))]
    environment = {"PATH": PATH}
    prefix, is_root_context = "base", True
    for step in described["Steps"]:
        kind = step["Kind"]
        if kind not in SUPPORTED or (kind in ("run", "copy") and not is_root_context) or has_unsupported_syntax(step):
            raise Failed(f"assemble.py cannot execute this instruction here: {step['Text']}")
        if kind in ("user", "workdir"):
            is_root_context = False
        elif kind == "env":
            pairs = [Template(pair).substitute(environment).partition("=") for pair in step["Arguments"]]
            environment.update({name: value for name, _, value in pairs})
        elif kind == "run":
            inputs = [layers[-1].name, step["Text"], environment]
            layers.append(cached(prefix, inputs, partial(run, step["Arguments"], environment, layers)))
        elif kind == "copy":
            if binary is None:
                break
            prefix = "files"
            sources = [source_path(step, name, binary, generated) for name in step["Arguments"][:-1]]
            inputs = [layers[-1].name, step["Text"], fingerprint(sources)]
            layers.append(cached(prefix, inputs, partial(copy, sources, step["Arguments"][-1], layers)))
    return {"layers": [str(layer) for layer in layers], "environment": environment}


def has_unsupported_syntax(step: Step) -> bool:
    """Quotes in ENV, and flags other than --from."""
    if step["Kind"] == "env":
        return bool(re.search("[\"']", step["Text"]))
    return step["Kind"] in ("run", "copy") and bool(re.match(r"\w+( +--from=\S+)? +--(?!from=)", step["Text"]))


def cached(prefix: str, inputs: object, create: Callable[[Path], None]) -> Path:
    layer = LAYERS / f"{prefix}-{hashlib.sha256(json.dumps(inputs).encode()).hexdigest()[:16]}"
    if not layer.exists():
        with tempfile.TemporaryDirectory(dir=LAYERS, prefix="partial-") as temporary:
            created = Path(temporary) / "layer"
            created.mkdir()
            create(created)
            created.rename(layer)
    layer.touch()
    return layer


def delete_unused_layers() -> None:
    for layer in LAYERS.glob("files-*"):
        if time.time() - layer.stat().st_mtime > UNUSED_SECONDS:
            shutil.rmtree(layer)


def bootstrap(image: str, layer: Path) -> None:
    """A minimal Debian system, configured like the debian:SUITE-slim image."""
    suite = re.fullmatch(r"debian:([a-z]+)-slim", image)
    if not suite:
        raise Failed(f"debootstrap cannot replace the base image {image}")
    print(f"running debootstrap for {suite[1]}; the result is cached in {LAYERS}", file=sys.stderr)
    # debootstrap mounts /proc and /sys in its target. Its own namespace ensures that they are unmounted afterward.
    check(["unshare", "--mount", "debootstrap", "--variant=minbase", suite[1], str(layer), *debian_mirror()])
    shutil.rmtree(layer / "var/cache/apt/archives")
    (layer / "etc/apt/apt.conf.d/no-cache").write_text('Dir::Cache::pkgcache "";\nAPT::Keep-Downloaded-Packages "false";\n')
    (layer / "etc/dpkg/dpkg.cfg.d/slim").write_text("force-unsafe-io\npath-exclude /usr/share/doc/*\npath-exclude /usr/share/man/*/*\n")
    # Installing a package must not start its service.
    (layer / "usr/sbin/policy-rc.d").write_text("#!/bin/sh\nexit 101\n")
    (layer / "usr/sbin/policy-rc.d").chmod(0o755)
    (layer / "etc/hosts").touch()


def debian_mirror() -> list[str]:
    """$DEBIAN_MIRROR, or the mirror that this machine's apt uses. If the list is empty, debootstrap uses its default."""
    if "DEBIAN_MIRROR" in os.environ:
        return [os.environ["DEBIAN_MIRROR"]]
    return check(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"]).split()[:1]


def source_path(step: Step, name: str, binary: Path, generated: Path) -> Path:
    if not step["From"]:
        path = ROOT / name
    elif (generated / step["From"] / name.lstrip("/")).exists():
        path = generated / step["From"] / name.lstrip("/")
    elif name == "/usr/local/bin/pgqueue-gateway":
        path = binary
    elif name.startswith("/usr/local/bin/"):
        path = binary.with_name(Path(name).name)
    else:
        # Other files of a build stage come from its Debian base, for which this machine stands in.
        path = Path(name)
    if not path.exists():
        raise Failed(f"{path} does not exist; `cargo test --workspace --no-run` builds the binaries")
    return path


def fingerprint(sources: list[Path]) -> list[object]:
    files = [file for source in sources for file in (source, *sorted(source.rglob("*")))]
    return [(str(file), file.stat().st_size, file.stat().st_mtime_ns, file.stat().st_mode) for file in files]


def copy(sources: list[Path], destination: str, below: list[Path], layer: Path) -> None:
    if not destination.endswith("/"):
        raise Failed(f"assemble.py copies only into directories; end {destination} with a slash")
    with overlay(below, layer) as root:
        directory = root / destination.lstrip("/")
        directory.mkdir(parents=True, exist_ok=True)
        for source in sources:
            if source.is_dir():
                shutil.copytree(source, directory, dirs_exist_ok=True)
            else:
                shutil.copy(source, directory)


def run(command: list[str], environment: dict[str, str], below: list[Path], layer: Path) -> None:
    with overlay(below, layer) as root:
        mount_devices(root)
        for name in ("etc/resolv.conf", "etc/hosts"):
            mount("--bind", "-o", "ro", f"/{name}", root / name)
        proxies = {name: value for name, value in os.environ.items() if name.lower() in ("http_proxy", "https_proxy", "no_proxy")}
        variables = [f"{name}={value}" for name, value in {"HOME": "/root", **proxies, **environment}.items()]
        check(["unshare", "--pid", "--fork", f"--mount-proc={root}/proc", "chroot", str(root), "env", "-i", *variables, *command])


@contextlib.contextmanager
def overlay(below: list[Path], layer: Path) -> Iterator[Path]:
    """The file system of the layers `below`. Changes to it are stored in `layer`."""
    root, work = layer.with_name("root"), layer.with_name("work")
    root.mkdir()
    work.mkdir()
    mount("-t", "overlay", "overlay", "-o", f"lowerdir={':'.join(map(str, reversed(below)))},upperdir={layer},workdir={work}", root)
    try:
        yield root
    finally:
        check(["umount", "--recursive", str(root)])


def check(command: list[str]) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", errors="replace", check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(command)} exited with code {done.returncode}\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


if __name__ == "__main__":
    os.umask(0o022)
    try:
        main(*sys.argv[1:])
    except Failed as error:
        sys.exit(str(error))
