"""Runs the lag monitors against three gateways: `checks.py BINARY WORK KMINION`. Start it with run.sh."""

import json
import re
import socket
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Callable

from harness.gateway import dev_cluster
from harness.ports import free_address, free_port
from harness.process import HTTP, Process, responds
from harness.wait import TIMEOUT, Failed, wait_for


class Cluster:
    """Has a topic with three partitions of ten records each."""

    def __init__(self, binary: Path, servers: list[str], work: Path) -> None:
        self.tools, self.servers, self.work = binary.with_name("pgqueue-kafka-tools"), servers, work
        self.run("kafka-topics --create --topic orders --partitions 3")
        for partition in range(3):
            command = [self.tools, "rpk", "topic", "produce", "orders", "-p", str(partition), "--brokers", servers[0]]
            subprocess.run(command, input=b"record\n" * 10, capture_output=True, check=True)

    def command(self, line: str) -> list[str]:
        return [str(self.tools), *line.split(), "--bootstrap-server", self.servers[0]]

    def run(self, line: str) -> None:
        subprocess.run(self.command(line), capture_output=True, check=True)

    def commit(self, group: str, offset: int) -> None:
        self.run(f"kafka-consumer-groups --reset-offsets --group {group} --topic orders --to-offset {offset} --execute")

    def member(self, group: str) -> Process:
        """Reads to the end of the topic."""
        return Process("the consumer", self.command(f"kafka-console-consumer --topic orders --group {group}"), self.work / "member.log")


def get(url: str) -> str:
    try:
        with HTTP.open(url, timeout=TIMEOUT) as response:
            return str(response.read().decode())
    except OSError:
        return ""


def wait_for_matches(url: str, pattern: str, count: int, server: Process) -> None:
    wait_for(lambda: f"{count} of {pattern} in {get(url)[:2000]}", lambda: len(re.findall(pattern, get(url))) == count,
             interval=0.2, check=server.check_running)


def zookeeper_serves(port: int) -> bool:
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=5) as probe:
            probe.sendall(b"srvr")
            return b"Mode:" in probe.makefile("rb").read()
    except OSError:
        return False


def burrow(cluster: Cluster, directory: Path) -> None:
    port, address = free_port(), free_address()
    (directory / "zoo.cfg").write_text(f"dataDir=zoo\nclientPortAddress=127.0.0.1\nclientPort={port}\nadmin.enableServer=false\n")
    source = f'class-name="kafka"\nclient-profile="client"\nservers={json.dumps(cluster.servers)}'
    (directory / "burrow.toml").write_text(
        f'[zookeeper]\nservers=["127.0.0.1:{port}"]\n[httpserver.default]\naddress="{address}"\n'
        '[client-profile.client]\nkafka-version="2.1.0"\n[storage.default]\nclass-name="inmemory"\nmin-distance=0\n'
        '[evaluator.default]\nclass-name="caching"\nexpire-cache=1\n'
        f'[cluster.local]\n{source}\noffset-refresh=1\n[consumer.local]\n{source}\ncluster="local"\n')
    java = ["java", "-Xmx128m", "-cp", f"{cluster.work}/jars/*", "org.apache.zookeeper.server.ZooKeeperServerMain", "zoo.cfg"]
    url = f"http://{address}/v3/kafka/local/consumer"
    with (Process("ZooKeeper", java, cluster.work / "zookeeper.log", lambda: zookeeper_serves(port), directory=directory),
          Process("Burrow", [cluster.work / "usr/bin/Burrow", "--config-dir", directory], cluster.work / "burrow.log",
                  lambda: responds(url), directory=directory) as process):
        for offset in (4, 7):
            cluster.commit("billing", offset)
            wait_for_matches(f"{url}/billing/lag", f'"totallag":{3 * (10 - offset)}}}', 1, process)
        with cluster.member("billing"):
            wait_for_matches(f"{url}/billing/lag", '"totallag":0}', 1, process)
            wait_for_matches(f"{url}/billing", '"owner":"/127.0.0.1","client_id":"console-consumer"', 3, process)
    errors = [line for line in (cluster.work / "burrow.log").read_text().splitlines() if "failed to decode" in line]
    assert not errors, errors


def kminion(cluster: Cluster, directory: Path) -> None:
    """The second start finds the topic of the end-to-end probe, and reassigns its partitions unless every broker leads one."""
    port = free_port()
    minion = {"consumerGroups": {"scrapeMode": "offsetsTopic"}, "endToEnd": {"enabled": True}}
    settings = {"kafka": {"brokers": cluster.servers}, "minion": minion, "exporter": {"host": "127.0.0.1", "port": port}}
    (directory / "kminion.yaml").write_text(json.dumps(settings))
    url = f"http://127.0.0.1:{port}/metrics"
    for offset in (2, 9):
        with Process("kminion", [sys.argv[3]], cluster.work / "kminion.log", lambda: responds(url),
                     {"CONFIG_FILEPATH": str(directory / "kminion.yaml")}) as process:
            cluster.commit("shipping", offset)
            wait_for_matches(url, f'group_topic_lag{{group_id="shipping",topic_name="orders"}} {3 * (10 - offset)}\n', 1, process)
            wait_for_matches(url, r"(?m)^kminion_end_to_end_messages_received_total\S+ [1-9]", 3, process)
            process.kill()


def formatter(cluster: Cluster, _: Path) -> None:
    cluster.commit("audit", 5)
    command = ["java", "-cp", f"{cluster.work.parent}/kafka-tools/jars/*", "org.apache.kafka.tools.consumer.ConsoleConsumer",
               "--bootstrap-server", cluster.servers[1], "--topic", "__consumer_offsets", "--from-beginning", "--max-messages", "3",
               "--formatter", "org.apache.kafka.tools.consumer.OffsetsMessageFormatter"]
    output = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=True).stdout
    found = re.findall(r'"group":"audit","topic":"orders","partition":(\d).*?"offset":5,', output)
    assert sorted(found) == ["0", "1", "2"], output


def main() -> int:
    binary, work = Path(sys.argv[1]), Path(sys.argv[2])
    checks: list[Callable[[Cluster, Path], None]] = [formatter, burrow]
    if Path(sys.argv[3]).exists():
        checks.append(kminion)
    else:
        print("NOT RUN kminion: it could not be installed; set KMINION to its binary")
    failed = 0
    with dev_cluster(binary, work / "gateway.log", ["--group-initial-rebalance-delay-ms=0"]) as gateways:
        cluster = Cluster(binary, [gateway.kafka for gateway in gateways], work)
        for check in checks:
            try:
                with tempfile.TemporaryDirectory() as directory:
                    check(cluster, Path(directory))
                print(f"ok {check.__name__}", flush=True)
            except (AssertionError, Failed, subprocess.SubprocessError) as error:
                print(f"FAIL {check.__name__}: {error}", flush=True)
                failed += 1
    print(f"{len(checks) - failed} passed, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
