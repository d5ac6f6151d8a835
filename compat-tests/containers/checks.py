"""All checks of docker/ and examples/: `checks.py BINARY [NAME...]`, those whose names begin so, or all."""

import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import kubernetes_validate
import yaml

HERE = Path(__file__).resolve().parent
TOP = HERE.parent.parent
DOCKER, EXAMPLES = TOP / "docker", TOP / "examples"
COMPOSE_FILES = [path for folder in (DOCKER, EXAMPLES) for path in folder.glob("**/*.yaml")
                 if re.search(r"^services:|^include:", path.read_text(encoding="utf-8"), re.MULTILINE)]
#: What systemd-analyze calls OK; 10 is a service without any protection.
MOST_EXPOSURE = "20"
KUBERNETES = "1.34"
SECONDS = 600

sys.path.insert(0, str(HERE))
from container import Failed  # noqa: E402
from images import parse  # noqa: E402


def main(binary, *names):
    os.environ["GATEWAY"] = str(Path(binary).resolve())
    checks = {
        "dockerfile": dockerfile,
        "context": context,
        "compose files": compose_files,
        "drop-in": only_kafka_is_exchanged,
        "kubernetes": kubernetes,
        "systemd": systemd,
        "docker/compose.yaml runs": lambda: natively("stack.py", DOCKER / "compose.yaml"),
        "docker/kubernetes.yaml runs": lambda: natively("kubernetes.py", DOCKER / "kubernetes.yaml"),
        "docs/installation.md": lambda: natively("stories.py", TOP / "docs/installation.md", "Docker"),
    }
    for page in sorted(EXAMPLES.glob("*/README.md")):
        beside = [HERE / "datahub" / "compose.yaml"] if page.parent.name == "drop-in-datahub" else []
        checks[f"examples/{page.parent.name}"] = lambda page=page, beside=beside: natively("stories.py", page, "", *beside)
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
    """It parses, without a warning of Docker's own checks; the last stage runs as a number that is not root's."""
    *_, last = parse("dockerfile", DOCKER / "Dockerfile")
    assert re.fullmatch(r"[1-9]\d*:[1-9]\d*", last["User"]), last["User"]


def context():
    """The build sees every source, and nothing that is none."""
    seen = set(parse("context", TOP))
    tracked = output(["git", "-C", TOP, "ls-files"]).splitlines()
    sources = {name for name in tracked if re.match(r"Cargo\.|crates/[\w-]+/(src/|Cargo\.toml)|migrations/", name)}
    assert sources <= seen, f"missing: {sorted(sources - seen)}"
    assert not (seen & set(tracked)) - sources, f"too much: {sorted((seen & set(tracked)) - sources)}"


def compose_files():
    """They are valid, what they mount is there, and every image has a version."""
    assert len(COMPOSE_FILES) > len(list(EXAMPLES.iterdir())), COMPOSE_FILES
    for path in COMPOSE_FILES:
        for name, service in parse("compose", path)["services"].items():
            for volume in service.get("volumes", []):
                is_there = volume["type"] != "bind" or Path(volume["source"]).exists()
                assert is_there, f"{path}: {name} mounts {volume['source']}, which is not there"
            assert re.search(r":[\w.-]+$", service["image"]) or service.get("build"), f"{path}: {service['image']}"


def only_kafka_is_exchanged():
    """Between before.yaml and after.yaml of a drop-in; Postgres comes and ZooKeeper goes."""
    pairs = [(path, path.with_name("after.yaml")) for path in EXAMPLES.glob("*/before.yaml")]
    assert pairs
    for pair in pairs:
        before, after = (parse("compose", path)["services"] for path in pair)
        changed = {name for name in before.keys() | after.keys() if before.get(name) != after.get(name)}
        (exchanged,) = changed - {"postgres", "zookeeper"}
        assert after[exchanged]["image"] == "pgqueue-gateway", (pair, exchanged)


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
    """Runs a script of this folder in namespaces of its own: with no network but loopback, and mounts that nobody else
    sees. Everything that it starts ends with it."""
    with tempfile.TemporaryDirectory(prefix="containers-") as home:
        inside = 'ip link set lo up && mount -t tmpfs -o mode=755 tmpfs "$CONTAINERS" && exec "$@"'
        variables = {"CONTAINERS": home, "PYTHONDONTWRITEBYTECODE": "1", "PATH": os.environ["PATH"],
                     "GATEWAY": os.environ["GATEWAY"], "COMPAT_WORK": os.environ["COMPAT_WORK"]}
        as_root = [] if os.getuid() == 0 else ["sudo"]
        output([
            *as_root, "env", *(f"{name}={value}" for name, value in variables.items()),
            "unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child",
            "bash", "-c", inside, "-", sys.executable, HERE / script, *arguments,
        ])


def output(command, both=False):
    """What a command printed; with its complaints, if `both`."""
    done = subprocess.run(
        [str(word) for word in command], stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8",
        timeout=SECONDS, check=False,
    )
    assert done.returncode == 0, f"{done.stdout}{done.stderr}".strip() or f"ended with {done.returncode}"
    return done.stdout + (done.stderr if both else "")


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
