"""A worker of Kafka Connect."""

import contextlib
import json
import subprocess
import urllib.error
import urllib.request

from harness.ports import free_port

#: In ms, as short as brokers allow.
SESSION = 6_000

JAVA = ["java", "-Xms64m", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]


def write_properties(path, properties):
    path.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))


@contextlib.contextmanager
def process(log, *command):
    """Killed at the end, if not before."""
    with open(log, "wb") as out, subprocess.Popen(command, stdout=out, stderr=out) as running:
        try:
            yield running
        finally:
            running.kill()


class Worker:
    def __init__(self, stack, server, jars, plugins, folder, group, converter="storage.StringConverter", java=JAVA):
        """`jars` are Connect's own; `plugins` has those of connectors, `folder` is for what it writes."""
        self.port = free_port()
        properties = folder / f"{self.port}.properties"
        write_properties(properties, {
            "bootstrap.servers": server, "group.id": group, "listeners": f"http://127.0.0.1:{self.port}",
            "plugin.path": plugins, "plugin.discovery": "service_load",
            "offset.flush.interval.ms": 500, "scheduled.rebalance.max.delay.ms": 1000, "session.timeout.ms": SESSION,
            **{f"{part}.converter": f"org.apache.kafka.connect.{converter}" for part in ("key", "value")},
            **{f"{topic}.storage.topic": f"{group}-{topic}" for topic in ("config", "offset", "status")},
            **{f"{topic}.storage.replication.factor": 1 for topic in ("config", "offset", "status")},
        })
        # The file connectors are those of plugin.path.
        jars = ":".join(str(jar) for jar in jars.glob("*.jar") if not jar.name.startswith("connect-file-"))
        command = [*java, "-cp", jars, "org.apache.kafka.connect.cli.ConnectDistributed", properties]
        self.process = stack.enter_context(process(folder / f"{self.port}.log", *command))

    def ask(self, path, method="GET", body=None):
        """None: not now."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}{path}", method=method,
                                         data=body and json.dumps(body).encode(), headers={"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=30) as answer:
                return json.loads(answer.read() or b"{}")
        except (OSError, urllib.error.HTTPError):
            return None

    def runs(self, connector):
        status = self.ask(f"/connectors/{connector}/status")
        return bool(status) and [task["state"] for task in status["tasks"]] == ["RUNNING"]
