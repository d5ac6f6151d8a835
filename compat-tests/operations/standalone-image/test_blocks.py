"""Broker blocks in the shapes that quick starts use. Each case runs the directory of the same name in `blocks`."""

import docker
import standalone
from block import Block
from client import Client
from container import Container
from network import HOST_ADDRESS

AUTHENTICATION_FAILED = "SASL authentication error"


def test_apache_defaults() -> None:
    client = Client("localhost:9092")
    block = Block("apache-defaults").up(client)
    assert client.partition_count("events") == 1
    block.stop()


def test_apache_two_listeners() -> None:
    host = Client("localhost:9092")
    block = Block("apache-two-listeners").up(host, Client("broker:19092"))
    assert {"Created topic orders.", "first", "second", "audit"} <= set(block.init_output.splitlines()), block.init_output
    assert host.brokers() == {7: "localhost:9092"}
    assert host.partition_count("orders") == 3
    block.stop()


def test_apache_mounted_properties() -> None:
    host = Client("localhost:9094")
    block = Block("apache-mounted-properties").up(host, Client("kafka:9092"))
    assert host.brokers() == {3: "localhost:9094"}
    assert host.partition_count("events") == 4
    configuration = block.execute("kafka-configs --bootstrap-server kafka:9092 --describe --all --topic events")
    assert f" retention.ms={48 * 3_600_000} " in configuration, configuration
    block.stop()


def test_apache_command() -> None:
    client = Client("kafka:9092")
    block = Block("apache-command").up(client)
    value = client.produce()
    block.stop()
    # The command formats the storage again, with another random cluster ID.
    standalone.start(block.brokers[0])
    assert value in client.consume()
    block.stop()


def test_apache_separate_controller() -> None:
    Block("apache-separate-controller", "single-broker.yaml").up(Client("kafka:9092")).stop()
    standalone.stop(Container("controller"))


def test_apache_listener_jaas() -> None:
    host = Client("localhost:9094")
    block = Block("apache-listener-jaas").up(
        host.sasl("PLAIN", "shop", "shop-secret"), host.sasl("PLAIN", "billing", "billing-secret"), Client("kafka:9092"))
    host.sasl("PLAIN", "shop", "billing-secret").assert_rejected(AUTHENTICATION_FAILED)
    host.assert_rejected("Disconnected")
    block.stop()


def test_apache_pkcs12() -> None:
    host = Client("localhost:9094")
    block = Block("apache-pkcs12").up(host.sasl("SCRAM-SHA-512", "shop", "shop-secret", "SASL_SSL"), Client("kafka:9092"))
    host.sasl("SCRAM-SHA-512", "shop", "wrong", "SASL_SSL").assert_rejected(AUTHENTICATION_FAILED)
    block.stop()


def test_confluent_zookeeper() -> None:
    host = Client("localhost:29092")
    block = Block("confluent-zookeeper").up(host, Client("kafka:9092"))
    assert {"Creating\ttopics", "events", "payments"} <= set(block.init_output.splitlines()), block.init_output
    assert host.partition_count("payments") == 2
    block.stop()


def test_confluent_kraft() -> None:
    block = Block("confluent-kraft").up(Client("localhost:9092"), Client("broker:29092"))
    for expected in ("cleanup.policy=compact", "retention.ms=60000", "Cluster ID: q1Sh-9_ISia_zwGINzRvyQ"):
        assert expected in block.init_output, block.init_output
    block.stop()


def test_confluent_patched_scripts() -> None:
    block = Block("confluent-patched-scripts").up(Client("kafka:9092"))
    assert block.execute("kafka-cluster cluster-id --bootstrap-server kafka:9092") == "Cluster ID: Zm9ybWF0dGVkLWNsdXN0ZQ"
    block.stop()


def test_confluent_local() -> None:
    Block("confluent-local").up(Client("localhost:9092"), Client("kafka:29092")).stop()


def test_confluent_authorizer() -> None:
    host, inside = Client("localhost:9093"), Client("kafka:9092")
    block = Block("confluent-authorizer").up(host.sasl("PLAIN", "admin", "admin-secret"), inside.sasl("PLAIN", "admin", "admin-secret"))
    host.sasl("PLAIN", "guest", "guest-secret").assert_rejected("Topic authorization failed")
    inside.sasl("PLAIN", "admin", "guest-secret").assert_rejected(AUTHENTICATION_FAILED)
    block.stop()


def test_confluent_jks() -> None:
    client = Client("kafka:9093").tls()
    block = Block("confluent-jks").up(client.with_certificate())
    client.assert_rejected("certificate required")
    block.stop()


def test_bitnami_minimal() -> None:
    block = Block("bitnami-minimal").up(Client("events-broker:9092"))
    assert block.execute("find /bitnami/kafka/data -name PG_VERSION")
    block.stop()


def test_bitnami_plaintext() -> None:
    host = Client("localhost:9094")
    block = Block("bitnami-plaintext").up(host, Client("kafka:9092"))
    assert host.partition_count("invoices") == 5
    value = host.produce()
    block.stop()
    block.down()
    # A new container finds the data in the volume, and does not run the initialization script again.
    docker.start(block.project, "kafka")
    standalone.wait_for_log(block.brokers[0], standalone.READY)
    assert value in host.consume()
    assert "invoices" not in standalone.log(block.brokers[0])
    block.stop()


def test_bitnami_sasl() -> None:
    host = Client("localhost:9094")
    block = Block("bitnami-sasl").up(
        host.sasl("PLAIN", "shop", "shop-secret"), host.sasl("SCRAM-SHA-256", "billing", "billing-secret"),
        Client("kafka:9092").sasl("PLAIN", "broker", "broker-secret"))
    host.sasl("PLAIN", "shop", "wrong").assert_rejected(AUTHENTICATION_FAILED)
    block.stop()


def test_bitnami_tls() -> None:
    Block("bitnami-tls").up(Client("localhost:9092").tls()).stop()


def test_wurstmeister_topics() -> None:
    client = Client("127.0.0.1:9092")
    block = Block("wurstmeister-topics").up(client)
    assert client.partition_count("events") == 3
    assert "cleanup.policy=compact" in block.execute("kafka-topics.sh --bootstrap-server 127.0.0.1:9092 --describe --topic customers")
    assert block.execute("find /kafka -name PG_VERSION")
    block.stop()


def test_wurstmeister_commands() -> None:
    host = Client(f"{HOST_ADDRESS}:19094")
    block = Block("wurstmeister-commands").up(host, Client("kafka-4:9092"))
    assert host.brokers() == {4: host.address}
    block.stop()


def test_redpanda() -> None:
    host = Client("localhost:19092")
    block = Block("redpanda").up(host, Client("redpanda:9092"))
    assert (host.partition_count("chat"), host.partition_count("events")) == (5, 3)
    assert block.execute("echo hello | rpk topic produce chat >/dev/null && rpk topic consume chat -n 1 -f %v") == "hello"
    for port in (8081, 18081):
        assert block.execute(f"cub sr-ready redpanda {port} 10 && wget -qO- redpanda:{port}/subjects") == "[]"
    assert block.execute("find /var/lib/redpanda/data -name PG_VERSION")
    block.stop()


def test_debezium() -> None:
    block = Block("debezium")
    docker.start(block.project, "kafka")
    client = Client(f"{block.brokers[0].facts['address']}:9092")
    block.up(client)
    assert client.brokers() == {4: client.address} and client.partition_count("customers") == 2
    assert block.execute("find /kafka/data -name PG_VERSION")
    block.stop()


def test_strimzi() -> None:
    Block("strimzi").up(Client("kafka:9092")).stop()


def test_three_brokers() -> None:
    separate = Block("three-brokers")
    for broker in separate.brokers:
        docker.start(separate.project, broker.name)
        assert standalone.wait_for_exit(broker) == 2
        assert "PGQUEUE_GATEWAY_DATABASE_URL" in standalone.log(broker)
    separate.down()

    hosts = [Client(f"localhost:909{node}") for node in (1, 2, 3)]
    block = Block("three-brokers", "shared-postgres.yaml").up(*hosts, *(Client(f"kafka-{node}:19092") for node in (1, 2, 3)))
    assert hosts[0].brokers() == {node: f"localhost:909{node}" for node in (1, 2, 3)}
    assert len(hosts[2].consume()) == 6
    block.stop()
