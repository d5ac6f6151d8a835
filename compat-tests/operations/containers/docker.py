"""`docker compose`, as far as docker/ and examples/ call it, with programs of this machine in the place of images.

    docker compose [-f FILE]... up -d [--build] [--wait] [SERVICE...]
    docker compose [-f FILE]... run --rm [-T] SERVICE [ARGUMENT...]
    docker compose [-f FILE]... exec [-T] SERVICE COMMAND...
    docker compose [-f FILE]... logs [--no-log-prefix] SERVICE
    docker compose [-f FILE]... down [-v]

Anything else is refused, so that no command of the examples passes without having done its work.
"""

import argparse
import re
import shlex
import subprocess
import sys
import time
from pathlib import Path

from container import HOME, Container
from dockerfiles import parse
from images import TARGETS, image
from mounts import Failed

#: For a service to become healthy.
SECONDS = 90
#: Docker's own, for a service that names none.
GRACE_SECONDS = 10
DEFAULT_FILES = ("compose.yaml", "docker-compose.yml")


def main(arguments):
    options = parse_options(arguments)
    files = options.file or [next(name for name in DEFAULT_FILES if Path(name).exists())]
    project = parse("compose", *files)
    return options.verb(project, options)


def parse_options(arguments):
    parser = argparse.ArgumentParser(prog="docker", allow_abbrev=False)
    parser.add_argument("compose", choices=["compose"])
    parser.add_argument("-f", "--file", action="append")
    verbs = parser.add_subparsers(required=True)

    def verb(function, *flags):
        added = verbs.add_parser(function.__name__, allow_abbrev=False)
        added.set_defaults(verb=function)
        for flag in flags:
            added.add_argument(*flag.split(), action="store_true", required=flag in ("-d", "--rm"))
        return added

    verb(up, "-d", "--build", "--wait").add_argument("services", nargs="*")
    for function, *flags in ((run, "--rm", "-T"), (exec, "-T")):
        added = verb(function, *flags)
        added.add_argument("service")
        added.add_argument("command", nargs=argparse.REMAINDER)
    verb(logs, "--no-log-prefix").add_argument("service")
    verb(down, "-v --volumes")
    return parser.parse_args(arguments)


def up(project, options):
    """Starts the services, or those named, with what they depend on."""
    services = project["services"]
    for name in options.services or [name for name, service in services.items() if not service.get("profiles")]:
        start(project, name)
    if options.wait:
        for name in services:
            if Container(name).exists:
                wait_for(name, services[name], "service_healthy")


def start(project, name):
    service, container = project["services"][name], Container(name)
    if container.exists:
        return
    start_dependencies(project, service)
    of_image = image(service["image"])
    if of_image is None:
        print(f"{name}: no package brings what is in {service['image']}", file=sys.stderr)
        return
    command = create(project, name, of_image)
    container.start(command)
    for port in service.get("ports", []):
        container.publish(f"{port.get('host_ip', '0.0.0.0')}:{port['published']}", port["target"])


def start_dependencies(project, service):
    for name, dependency in service.get("depends_on", {}).items():
        start(project, name)
        if Container(name).exists:
            wait_for(name, project["services"][name], dependency["condition"])


def create(project, name, of_image, arguments=None, container=None):
    """Makes the container of a service; what it is to run."""
    service = project["services"][name]
    # As in Docker, the container of `run` has no aliases.
    aliases = [] if container else [alias for network in service["networks"].values() for alias in (network or {}).get("aliases", [])]
    (container or Container(name)).create(
        of_image, service.get("environment"), service.get("user"), service.get("hostname"), service.get("working_dir"),
        names=[service.get("container_name", name), *aliases],
        networks=[project["networks"][network]["name"] for network in service["networks"]],
        mounts=[mounted(volume) for volume in service.get("volumes", [])],
        tmpfs=service.get("tmpfs", []), read_only=service.get("read_only", False),
    )
    # As in Docker, overriding the entry point discards the image's command.
    if service.get("entrypoint") is not None:
        return [*service["entrypoint"], *(arguments or service.get("command") or [])]
    return [*of_image.entrypoint, *(arguments or service.get("command") or of_image.command)]


def mounted(volume):
    """A path or a volume name, the target, and whether it is read-only."""
    source = volume["source"]
    if volume["type"] != "volume":
        source = Path(source)
        if not source.exists():
            # Docker would create an empty directory in its place.
            raise Failed(f"{source} does not exist")
    return source, volume["target"], volume.get("read_only", False)


def wait_for(name, service, condition):
    container, deadline = Container(name), time.monotonic() + SECONDS
    test = (service.get("healthcheck") or {}).get("test") or image(service["image"]).healthcheck
    while True:
        status = container.status  # read once: the container can end between two reads
        if condition == "service_completed_successfully" and status == 0:
            return
        if status is not None:
            raise Failed(f"{name} ended with {status}\n{tail(container)}")
        is_up = condition != "service_completed_successfully"
        if is_up and (condition == "service_started" or not test or is_healthy(container, test)):
            return
        if time.monotonic() > deadline:
            raise Failed(f"{name} is not healthy\n{tail(container)}")
        time.sleep(0.2)


def is_healthy(container, test):
    command = ["sh", "-c", test[1]] if test[0] == "CMD-SHELL" else test[1:]
    return container.run(command, capture_output=True).returncode == 0


def tail(container):
    return "\n".join(container.log.read_text(errors="replace").splitlines()[-20:])


def run(project, options):
    """A container for one command, in the foreground."""
    start_dependencies(project, project["services"][options.service])
    container = Container(f"{options.service}-run")
    command = create(project, options.service, image(project["services"][options.service]["image"]),
                     options.command, container)
    try:
        return container.run_foreground(command).returncode
    finally:
        container.remove()


def exec(_, options):  # noqa: A001 - the verb's name
    return Container(options.service).run(options.command).returncode


def logs(_, options):
    sys.stdout.write(Container(options.service).log.read_text())


def down(project, options):
    """Ends all services, and fails where a gateway does not end in order."""
    failures = []
    for name in reversed(list(project["services"])):
        service, container = project["services"][name], Container(name)
        if container.exists:
            status = container.stop(seconds(service.get("stop_grace_period")))
            if status != 0 and service["image"] in TARGETS:
                failures.append(f"{name} ended with {status}\n{tail(container)}")
            container.remove()
    subprocess.run(["rm", "-rf", HOME / "volumes"] if options.volumes else ["true"], check=True)
    if failures:
        raise Failed("\n".join(failures))


def seconds(duration):
    """Of a duration such as `1m30s`."""
    parts = re.findall(r"(\d+)([ms])", duration or f"{GRACE_SECONDS}s")
    return sum(int(number) * {"m": 60, "s": 1}[unit] for number, unit in parts)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except Failed as error:
        sys.exit(f"docker {shlex.join(sys.argv[1:])}: {error}")
