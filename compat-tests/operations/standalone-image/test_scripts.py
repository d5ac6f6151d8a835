"""The scripts in docker/standalone, and the paths at which the image provides them."""

import re
from pathlib import Path

import standalone
from client import Client
from container import HOME
from standalone import run_to_exit

MOUNTED = "/mnt/shared/config/server.properties"
TOOLS = ("kafka-topics", "kafka-console-producer", "kafka-console-consumer", "kafka-consumer-groups", "kafka-configs",
         "kafka-broker-api-versions", "kafka-cluster", "kafka-metadata-quorum", "kafka-delete-records", "kafka-console-share-consumer")


def properties(name: str, text: str, mode: int = 0o644) -> Path:
    path = HOME / name
    path.write_text(text)
    path.chmod(mode)
    return path


def test_tool_paths() -> None:
    container = standalone.create()
    for tool in TOOLS:
        paths = f"{{/usr/bin/,/opt/kafka/bin/,/opt/bitnami/kafka/bin/,}}{tool}{{,.sh}}"
        count_options = f"for path in {paths}; do bash $path --help 2>&1 | grep -c -e --bootstrap-server; done"
        _, output = run_to_exit(container, ["bash", "-c", count_options])
        assert len(output.split()) == 8 and "0" not in output.split(), (tool, output)


def test_bitnami_entry_point() -> None:
    """Bitnami's own command line, with a properties file at Bitnami's path."""
    path = properties("server.properties", "node.id=5\nadvertised.listeners=PLAINTEXT://kafka:9092\n")
    container = standalone.create(mounts=[(path, "/bitnami/kafka/config/server.properties", True)])
    scripts = "/opt/bitnami/scripts/kafka"
    standalone.start(container, ["bash", "-c", f"{scripts}/setup.sh && exec {scripts}/entrypoint.sh {scripts}/run.sh"])
    assert Client("kafka:9092").brokers() == {5: "kafka:9092"}
    standalone.stop(container)


def test_run_arguments() -> None:
    container = standalone.start(standalone.create(), ["/etc/kafka/docker/run", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9095"])
    Client("kafka:9095").assert_served()
    standalone.stop(container)


def test_daemon() -> None:
    commands = "kafka-server-start.sh -daemon /etc/kafka/server.properties && cub kafka-ready -b localhost:9092 1 60"
    status, output = run_to_exit(standalone.create(), ["sh", "-c", f"{commands} && cat /tmp/kafkaServer.out"])
    assert status == 0 and standalone.READY in output, output


def test_unusable_properties() -> None:
    """The broker must not start without the settings of a mounted file."""
    first, second = properties("first", "node.id=1\n"), properties("second", "node.id=2\n")
    private = HOME / "private"
    private.mkdir(mode=0o700)
    for number, (mounts, message) in enumerate([
        ([(properties("unreadable", "node.id=1\n", 0o600), MOUNTED, True)], "is not a file that user 1000 can read"),
        ([(private, MOUNTED, True)], "is not a file that user 1000 can read"),
        ([(private, "/mnt/shared/config", True)], "cannot open the directory /mnt/shared/config"),
        ([(first, MOUNTED, True), (second, "/opt/kafka/config/server.properties", True)], "both contain broker settings"),
    ]):
        status, output = run_to_exit(standalone.create(f"kafka-{number}", mounts=mounts))
        assert status == 2 and message in output, output


def test_failing_command_variable() -> None:
    status, output = run_to_exit(standalone.create(environment={"HOSTNAME_COMMAND": "exit 7"}))
    assert status == 2 and "HOSTNAME_COMMAND exited with code 7" in output, output


def test_unsupported_security_setting() -> None:
    status, output = run_to_exit(standalone.create(environment={"KAFKA_AUTHORIZER_CLASS_NAME": "com.example.Authorizer"}))
    assert status == 2 and "com.example.Authorizer" in output, output
    for number, flags in enumerate(("--set redpanda.enable_sasl=true", "--kafka-addr 0.0.0.0:9092|sasl")):
        status, output = run_to_exit(standalone.create(f"redpanda-{number}"), ["redpanda", "start", flags])
        assert status == 2 and "cannot enforce the security setting" in output, output


def test_kafka_storage() -> None:
    container = standalone.create()
    status, output = run_to_exit(container, ["kafka-storage", "random-uuid"])
    assert status == 0 and re.fullmatch(r"\w[\w-]{21}\n", output), output
    for arguments, message in [
        ("info", "unsupported command 'info'"),
        ("format", "requires --cluster-id"),
        ("format -t id --unknown=1", "does not support the option --unknown"),
    ]:
        status, output = run_to_exit(container, ["kafka-storage", *arguments.split()])
        assert status == 1 and message in output, (arguments, output)
    # The gateway validates the users when it starts.
    commands = "kafka-storage format -t id -S 'SCRAM-SHA-256=[name=a,saltedpassword=b]' && /etc/kafka/docker/run"
    status, output = run_to_exit(container, ["sh", "-c", commands])
    assert status == 2 and "--add-scram" in output, output
