"""The start-up sequences of the Testcontainers Kafka modules; docs/docker.md lists the versions.

A module starts the container with a shell that waits for a script. Once it knows the mapped port, it copies the script
into the container and waits for a log line or for the ports. The libraries need a Docker daemon, so each case repeats
one module's steps with the same variables, paths, shells and readiness condition.
"""

from collections.abc import Sequence
from typing import Optional

import standalone
from client import SECRETS, Client
from container import Container

HOST = "localhost:32768"
CLUSTER_ID = "4L6g3nShT-eMCtK--X86sw"
SCRIPT = "/tmp/testcontainers_start.sh"
SCRIPTS = "/etc/confluent/docker"
KRAFT_READY = "Transitioning from RECOVERY to RUNNING"
ZOOKEEPER_READY = r"\[KafkaServer id=\d+\] started"

ZOOKEEPER_MODE = {
    "KAFKA_BROKER_ID": "1",
    "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
    "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1",
    "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": "1",
    "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": "1",
    "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": str(2**63 - 1),
    "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0",
}
KRAFT_MODE = {
    **ZOOKEEPER_MODE,
    "KAFKA_NODE_ID": "1",
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
}
#: The modules for apache/kafka map port 9092 instead of 9093.
APACHE_MODE = {
    **KRAFT_MODE,
    "CLUSTER_ID": CLUSTER_ID,
    "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094",
}

ADVERTISE = f"export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{HOST},BROKER://kafka:9092"
CLEAR_ENSURE = f"echo '' >{SCRIPTS}/ensure"
CONFIGURE_AND_LAUNCH = [f". {SCRIPTS}/bash-config", f"{SCRIPTS}/configure", f"{SCRIPTS}/launch"]


def start_zookeeper(path: str) -> list[str]:
    return [f"printf 'clientPort=2181\\ndataDir=/var/lib/zookeeper/data\\n' >{path}", f"zookeeper-server-start {path} &"]


def format_storage(options: str) -> list[str]:
    return [
        f"sed -i /KAFKA_ZOOKEEPER_CONNECT/d {SCRIPTS}/configure",
        f"echo 'kafka-storage format --ignore-formatted {options} -c /etc/kafka/kafka.properties' >>{SCRIPTS}/configure",
    ]


def start_waiting(environment: dict[str, str], port: int, path: str, run: str, shell: str = "sh") -> Container:
    container = standalone.create(environment=environment, hostname="kafka")
    container.start([shell, "-c", f"until [ -f {path} ]; do sleep 0.1; done; {run}"])
    container.publish(HOST.replace("localhost", "127.0.0.1"), port)
    return container


def start_module(environment: dict[str, str], port: int, lines: Sequence[str], path: str = SCRIPT,
                 shell: Optional[str] = None, files: Optional[dict[str, bytes]] = None) -> Container:
    """Docker's copy operation writes `files` and the script as root. Without `shell`, the script is executed directly."""
    container = start_waiting(environment, port, path, f"{shell} {path}" if shell else path)
    for name, content in (files or {}).items():
        (container.root / name.lstrip("/")).write_bytes(content)
    staged = container.root / f"{path.lstrip('/')}.partial"
    staged.write_text("\n".join(["#!/bin/bash", *lines]))
    staged.chmod(0o644 if shell else 0o777)
    staged.rename(container.root / path.lstrip("/"))
    return container


def wait_for_ports(container: Container, *ports: int) -> None:
    probe = ["/bin/sh", "-c", " && ".join(f"nc -vz -w 1 localhost {port}" for port in ports)]
    standalone.wait_until(container, lambda: container.run(probe, capture_output=True).returncode == 0)


def assert_served(*addresses: str) -> None:
    for address in (HOST, *addresses):
        Client(address).assert_served()


def test_java_kafka_container() -> None:
    """org.testcontainers.kafka.KafkaContainer, with one listener added by withListener."""
    environment = dict(APACHE_MODE)
    del environment["KAFKA_BROKER_ID"]
    environment["KAFKA_LISTENERS"] += ",TC-0://kafka:19092"
    environment["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"] += ",TC-0:PLAINTEXT"
    advertise = f"export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{HOST},BROKER://kafka:9093,TC-0://kafka:19092"
    standalone.wait_for_log(start_module(environment, 9092, [advertise, "/etc/kafka/docker/run"]), KRAFT_READY)
    assert_served("kafka:9093", "kafka:19092")


def test_java_confluent_kafka_container() -> None:
    advertise = f"export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{HOST},BROKER://kafka:9093"
    standalone.wait_for_log(start_module(APACHE_MODE, 9092, [advertise, f"{SCRIPTS}/run"]), KRAFT_READY)
    assert_served("kafka:9093")


def test_java_deprecated_zookeeper() -> None:
    """org.testcontainers.containers.KafkaContainer."""
    lines = [ADVERTISE, CLEAR_ENSURE, *start_zookeeper("/tmp/zookeeper.properties"), f"{SCRIPTS}/run"]
    container = start_module({**ZOOKEEPER_MODE, "KAFKA_ZOOKEEPER_CONNECT": "localhost:2181"}, 9093, lines)
    standalone.wait_for_log(container, ZOOKEEPER_READY)
    assert_served("kafka:9092")


def test_java_deprecated_kraft() -> None:
    lines = [ADVERTISE, *format_storage(f'-t "{CLUSTER_ID}"'), f"{SCRIPTS}/run"]
    standalone.wait_for_log(start_module({**KRAFT_MODE, "CLUSTER_ID": CLUSTER_ID}, 9093, lines), KRAFT_READY)
    assert_served("kafka:9092")


def test_go() -> None:
    environment = {**KRAFT_MODE, "KAFKA_REST_BOOTSTRAP_SERVERS": KRAFT_MODE["KAFKA_LISTENERS"], "CLUSTER_ID": "test-cluster"}
    source, *launch = CONFIGURE_AND_LAUNCH
    lines = [source, ADVERTISE, *format_storage('-t "$(kafka-storage random-uuid)"'), CLEAR_ENSURE, *launch]
    standalone.wait_for_log(start_module(environment, 9093, lines, "/usr/sbin/testcontainers_start.sh", "bash"), KRAFT_READY)
    assert_served("kafka:9092")


def start_python(environment: dict[str, str], preparation: list[str], ready: str) -> None:
    advertise = f"export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{HOST},BROKER://$(hostname -i):9092"
    container = start_module(environment, 9093, [*preparation, advertise, *CONFIGURE_AND_LAUNCH], "/tc-start.sh", "sh")
    standalone.wait_for_log(container, ready)
    assert_served(f"{container.facts['address']}:9092")


def test_python_zookeeper() -> None:
    preparation = [*start_zookeeper("zookeeper.properties"), "export KAFKA_ZOOKEEPER_CONNECT=localhost:2181"]
    start_python(ZOOKEEPER_MODE, preparation, ZOOKEEPER_READY)


def test_python_kraft() -> None:
    start_python({**KRAFT_MODE, "CLUSTER_ID": CLUSTER_ID}, format_storage(f"-t {CLUSTER_ID}"), "Kafka Server started")


def test_node_zookeeper() -> None:
    environment = {**ZOOKEEPER_MODE, "KAFKA_ZOOKEEPER_CONNECT": "localhost:2181", "KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE": "false"}
    lines = [ADVERTISE, CLEAR_ENSURE, *start_zookeeper("zookeeper.properties"), f"{SCRIPTS}/run"]
    wait_for_ports(start_module(environment, 9093, lines), 9093, 2181)
    assert_served("kafka:9092")


def test_node_kraft() -> None:
    wait_for_ports(start_module({**KRAFT_MODE, "CLUSTER_ID": CLUSTER_ID}, 9093, [ADVERTISE, f"{SCRIPTS}/run"]), 9093)
    assert_served("kafka:9092")


def test_node_sasl_ssl() -> None:
    """withSaslSslListener in KRaft mode."""
    environment = {
        **KRAFT_MODE,
        "CLUSTER_ID": CLUSTER_ID,
        "KAFKA_LISTENERS": f"SECURE://0.0.0.0:9096,{KRAFT_MODE['KAFKA_LISTENERS']}",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": f"SECURE:SASL_SSL,{KRAFT_MODE['KAFKA_LISTENER_SECURITY_PROTOCOL_MAP']}",
        "KAFKA_SSL_PROTOCOL": "TLSv1.2",
        "KAFKA_SASL_ENABLED_MECHANISMS": "SCRAM-SHA-512",
        "KAFKA_LISTENER_NAME_SECURE_SCRAM-SHA-512_SASL_JAAS_CONFIG": "org.apache.kafka.common.security.scram.ScramLoginModule required;",
        "KAFKA_SSL_KEYSTORE_TYPE": "PKCS12",
        "KAFKA_SSL_KEYSTORE_LOCATION": "/etc/kafka/secrets/server.keystore.pfx",
        "KAFKA_SSL_KEYSTORE_PASSWORD": "store-secret",
    }
    user = format_storage(f'-t "{CLUSTER_ID}" --add-scram "SCRAM-SHA-512=[name=shop,password=shop-secret]"')[1]
    container = start_module(environment, 9093, [f"{ADVERTISE},SECURE://kafka:9096", user, f"{SCRIPTS}/run"],
                             files={environment["KAFKA_SSL_KEYSTORE_LOCATION"]: (SECRETS / "broker.p12").read_bytes()})
    wait_for_ports(container, 9093, 9096)
    assert_served()
    secure = Client("kafka:9096")
    secure.sasl("SCRAM-SHA-512", "shop", "shop-secret", "SASL_SSL").assert_served()
    secure.sasl("SCRAM-SHA-512", "shop", "wrong", "SASL_SSL").assert_rejected("SASL authentication error")


def test_rust_apache() -> None:
    """testcontainers_modules::kafka::apache::Kafka writes its script with `docker exec`, as the image's user."""
    path = "/opt/kafka/testcontainers_start.sh"
    environment = {**APACHE_MODE, "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092,BROKER://localhost:9092"}
    del environment["KAFKA_NODE_ID"]
    container = start_waiting(environment, 9092, path, f"chmod 755 {path} && {path}", shell="bash")
    address = HOST.replace("localhost", "127.0.0.1")
    advertise = f"export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{address},BROKER://localhost:9093"
    script = f"#!/usr/bin/env bash\n{advertise}\n/etc/kafka/docker/run\n"
    standalone.execute(container, "sh", "-c", f"echo '{script}' >{path}")
    standalone.wait_for_log(container, "Kafka Server started")
    Client(address).assert_served()


def test_rust_confluent() -> None:
    """testcontainers_modules::kafka::confluent::Kafka sets the mapped port on the running broker."""
    environment = {
        **ZOOKEEPER_MODE,
        "KAFKA_ZOOKEEPER_CONNECT": "localhost:2181",
        "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9093,BROKER://localhost:9092",
    }
    container = standalone.create(environment=environment, hostname="kafka")
    container.start(["/bin/bash", "-c", "\n".join([*start_zookeeper("zookeeper.properties"), " && ".join(CONFIGURE_AND_LAUNCH)])])
    address = HOST.replace("localhost", "127.0.0.1")
    container.publish(address, 9093)
    standalone.wait_for_log(container, "Creating new log file")
    standalone.execute(container, "kafka-configs", "--alter", "--bootstrap-server", "0.0.0.0:9092", "--entity-type", "brokers",
                       "--entity-name", "1", "--add-config", f"advertised.listeners=[PLAINTEXT://{address},BROKER://localhost:9092]")
    standalone.wait_for_log(container, "Checking need to trigger auto leader balancing")
    Client(address).assert_served()
