"""All checks of docker/ and examples/: `checks.py BINARY [NAME...]`, those whose names begin so, or all."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import kubernetes_validate
import yaml

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
DOCKER, EXAMPLES = TOP / "docker", TOP / "examples"
COMPOSE_FILES = [path for folder in (DOCKER, EXAMPLES) for path in folder.glob("**/*.yaml")
                 if re.search(r"^services:|^include:", path.read_text(encoding="utf-8"), re.MULTILINE)]
#: What systemd-analyze calls OK; 10 is a service without any protection.
MOST_EXPOSURE = "20"
KUBERNETES = "1.34"

sys.path.insert(0, str(HERE))
import engine  # noqa: E402
from dockerfiles import parse  # noqa: E402
from images import TARGETS  # noqa: E402
from mounts import Failed  # noqa: E402
from namespaces import assemble, isolated, output  # noqa: E402


def main(binary, *names):
    os.environ["GATEWAY"] = str(Path(binary).resolve())
    checks = {
        "dockerfile": dockerfile,
        "context": context,
        "licenses": licenses,
        "compose files": compose_files,
        "drop-in": drop_in_changes,
        "kubernetes": kubernetes,
        "systemd": systemd,
        "docker/compose.yaml runs": lambda: natively("stack.py", DOCKER / "compose.yaml"),
        "docker/kubernetes.yaml runs": lambda: natively("kubernetes.py", DOCKER / "kubernetes.yaml"),
        "docs/installation.md": lambda: natively("stories.py", TOP / "docs/installation.md", "Docker"),
    }
    # compat-tests/operations/standalone-image compiles the Testcontainers example, and compat-tests/operations/queues runs the workers.
    for page in sorted(set(EXAMPLES.glob("*/README.md")) - {EXAMPLES / "testcontainers/README.md", EXAMPLES / "workers/README.md"}):
        beside = [HERE / "datahub" / "compose.yaml"] if page.parent.name == "drop-in-datahub" else []
        checks[f"examples/{page.parent.name}"] = lambda page=page, beside=beside: natively("stories.py", page, "", *beside)
    if engine.is_available():
        checks["engine/images"] = engine.build_images
        checks.update({f"engine/{page.relative_to(TOP)}": lambda page=page: engine.run_page(page) for page in engine.PAGES})
    else:
        print("no container engine is available; the examples run only on the substitute")
    assemble(*TARGETS.values())
    failures = 0
    chosen = [name for name in checks if not names or name.startswith(names)]
    for name in chosen:
        started = time.monotonic()
        try:
            checks[name]()
            print(f"ok {name} ({time.monotonic() - started:.1f} s)", flush=True)
        except (AssertionError, Failed, subprocess.SubprocessError, kubernetes_validate.ValidationError) as error:
            failures += 1
            print(f"failed: {name}: {error}", flush=True)
    print(f"{len(chosen) - failures} passed, {failures} failed")
    return 1 if failures or not chosen else 0


def dockerfile():
    """It passes Docker's own checks, the slim image is the default target, and both images have a numeric non-root user."""
    stages = parse("dockerfile", DOCKER / "Dockerfile")
    assert stages[-1]["Name"] == "slim", stages[-1]["Name"]
    users = {stage["Name"]: stage["User"] for stage in stages}
    for target in TARGETS.values():
        assert re.fullmatch(r"[1-9]\d*(:[1-9]\d*)?", users[target]), (target, users[target])


def context():
    """The build context has every source file and nothing else, and Cargo can resolve the build commands in it."""
    seen = set(parse("context", TOP))
    tracked = output(["git", "-C", TOP, "ls-files"]).splitlines()
    pattern = r"Cargo\.|crates/[\w-]+/(src/|assets/|Cargo\.toml|build\.rs)|migrations/|sql/|docker/standalone/|compat-tests/clients/[\w-]+/Cargo\.toml"
    pattern += r"|LICENSE$|packaging/(notices\.py|licenses/)"
    sources = {name for name in tracked if re.match(pattern, name)}
    assert sources <= seen, f"missing: {sorted(sources - seen)}"
    assert not (seen & set(tracked)) - sources, f"too much: {sorted((seen & set(tracked)) - sources)}"
    packages = re.findall(r"cargo build --release --locked -p (\S+)", (DOCKER / "Dockerfile").read_text(encoding="utf-8"))
    assert packages
    with tempfile.TemporaryDirectory() as folder:
        for name in seen:
            (Path(folder) / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(TOP / name, Path(folder) / name)
        for package in packages:
            output(["cargo", "tree", "--locked", "--edges=no-dev", "--manifest-path", Path(folder) / "Cargo.toml", "-p", package])
        output([Path(folder) / "packaging/notices.py", Path(folder) / "licenses", *packages])


def licenses():
    """Each image has the project's license and the notices for its own binaries."""
    for target, image in json.loads(os.environ["ASSEMBLED_IMAGES"]).items():
        directories = [Path(layer, "usr/share/doc/pgqueue-gateway") for layer in image["layers"]]
        found = [directory for directory in directories if directory.exists()]
        assert len(found) == 1, (target, found)
        assert (found[0] / "LICENSE").read_bytes() == (TOP / "LICENSE").read_bytes(), target
        notices = (found[0] / "THIRD-PARTY-NOTICES.txt").read_text(encoding="utf-8")
        assert "\nlibmimalloc-sys " in notices and "\nreact-dom " in notices, target
        assert ("--- librdkafka/LICENSE\n" in notices) == (target == "standalone"), target


def compose_files():
    """They are valid, what they mount is there, and every image has a version."""
    assert len(COMPOSE_FILES) >= len(list(EXAMPLES.iterdir())), COMPOSE_FILES
    for path in COMPOSE_FILES:
        files = [path.with_name("after.yaml"), path] if path.name == "shared-postgres.yaml" else [path]
        for name, service in parse("compose", *files)["services"].items():
            for volume in service.get("volumes", []):
                is_there = volume["type"] != "bind" or Path(volume["source"]).exists()
                assert is_there, f"{path}: {name} mounts {volume['source']}, which is not there"
            assert re.search(r":[\w.-]+$", service["image"]) or service.get("build"), f"{path}: {service['image']}"


def drop_in_changes():
    """In each drop-in example, after.yaml changes one image, and shared-postgres.yaml adds one variable. If there is a
    schema registry, the broker also takes over its host name and ports."""
    examples = [path.parent for path in EXAMPLES.glob("*/before.yaml")]
    assert examples
    for example in examples:
        expected, after = (yaml.safe_load((example / name).read_text(encoding="utf-8")) for name in ("before.yaml", "after.yaml"))
        (broker,) = (expected["services"][name] for name, service in after["services"].items() if service["image"] in TARGETS)
        broker["image"] = "pgqueue-gateway:standalone"
        if registry := expected["services"].pop("schema-registry", None):
            broker.update(networks={"default": {"aliases": ["schema-registry"]}}, ports=broker.get("ports", []) + registry["ports"])
        assert after == expected, (example, after, expected)
        (service,) = yaml.safe_load((example / "shared-postgres.yaml").read_text(encoding="utf-8"))["services"].values()
        assert {key: list(value) for key, value in service.items()} == {"environment": ["PGQUEUE_GATEWAY_DATABASE_URL"]}, service


def kubernetes():
    with open(DOCKER / "kubernetes.yaml", encoding="utf-8") as manifest:
        for each in yaml.safe_load_all(manifest):
            kubernetes_validate.validate(each, KUBERNETES, strict=True)


def systemd():
    """The unit is valid but for the place of the binary, and protected."""
    unit = DOCKER / "pgqueue-gateway.service"
    with tempfile.TemporaryDirectory() as folder:
        text = unit.read_text(encoding="utf-8").replace("/usr/local/bin/pgqueue-gateway serve", f"{os.environ['GATEWAY']} serve")
        (Path(folder) / unit.name).write_text(text, encoding="utf-8")
        complaints = output(["systemd-analyze", "verify", "--man=no", Path(folder) / unit.name], both=True)
        assert not complaints, complaints
    output(["systemd-analyze", "security", "--offline=true", f"--threshold={MOST_EXPOSURE}", unit])


def natively(script, *arguments):
    isolated(HERE / script, *arguments)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
