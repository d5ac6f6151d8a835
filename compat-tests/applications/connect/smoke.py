"""Lines go from a file through the server into another one, by two workers of Kafka Connect, of which one is killed;
records between the server and Apache Kafka, by MirrorMaker 2; and a topic with its group as docs/migration.md says:
`smoke.py BOOTSTRAP WORK`."""

import contextlib
import re
import shutil
import signal
import subprocess
import sys
import traceback
import uuid
from pathlib import Path

from harness.ports import free_port
from harness.wait import wait_for
from worker import JAVA, SESSION, Worker, process, write_properties

REFERENCE = Path(__file__).parents[2] / "harness/apache-kafka/server.sh"
PAGE = Path(__file__).parents[3] / "docs/migration.md"
#: The scripts of Apache Kafka's bin directory that the page names.
SCRIPTS = {
    "connect-mirror-maker.sh": "org.apache.kafka.connect.mirror.MirrorMaker",
    "kafka-get-offsets.sh": "org.apache.kafka.tools.GetOffsetShell",
    "kafka-consumer-groups.sh": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
}


def two_workers_one_of_which_is_killed(server, jars, folder, run):
    source, sink = folder / "source.txt", folder / "sink.txt"
    source.write_text("")
    connectors = {
        "source": {"connector.class": "FileStreamSource", "file": str(source), "topic": f"{run}-lines", "tasks.max": "1"},
        "sink": {"connector.class": "FileStreamSink", "file": str(sink), "topics": f"{run}-lines", "tasks.max": "1",
                 "consumer.override.session.timeout.ms": str(SESSION)},
    }
    plugins = folder / "plugins"
    plugins.mkdir()
    for jar in jars.glob("connect-file-*.jar"):
        shutil.copy(jar, plugins)
    with contextlib.ExitStack() as stack:
        workers = [Worker(stack, server, jars, plugins, folder, run) for _ in range(2)]
        for name, config in connectors.items():
            wait_for(f"{name} is taken", lambda: workers[0].ask(f"/connectors/{name}/config", "PUT", config))
        wait_for("both run", lambda: all(workers[0].runs(name) for name in connectors))

        lines = []

        def pass_on(count):
            new = [f"line {len(lines) + number}" for number in range(count)]
            lines.extend(new)
            with source.open("a") as out:
                out.writelines(f"{line}\n" for line in new)
            # At least once: after the worker's end some come again.
            wait_for("all lines arrive", lambda: sink.exists() and set(sink.read_text().splitlines()) == set(lines))

        pass_on(1_000)
        killed = next(worker for worker in workers
                      if worker.ask("/connectors/sink/status")["tasks"][0]["worker_id"].endswith(f":{worker.port}"))
        workers.remove(killed)
        killed.process.send_signal(signal.SIGKILL)
        pass_on(1_000)
        wait_for("a connector is deleted", lambda: workers[0].ask("/connectors/source", "DELETE") is not None)


@contextlib.contextmanager
def apache_kafka(folder):
    port = free_port()
    subprocess.run([REFERENCE, "start", folder, str(port)], check=True, stdout=subprocess.DEVNULL)
    try:
        yield f"127.0.0.1:{port}"
    finally:
        subprocess.run([REFERENCE, "stop", folder], check=True, stdout=subprocess.DEVNULL)


def send(server, topic, records):
    subprocess.run(["kcat", "-P", "-b", server, "-t", topic], check=True, text=True, input="".join(f"{r}\n" for r in records))


def mirror_maker_both_ways(server, jars, folder, run):
    """Each cluster gets the other's topics under the other's name."""
    with apache_kafka(folder / "kafka") as other:
        mirror({"gateway": server, "apache": other}, jars, folder, run)


def mirror(clusters, jars, folder, run):
    properties = folder / "mirror.properties"
    write_properties(properties, {
        "clusters": "gateway, apache", **{f"{name}.bootstrap.servers": address for name, address in clusters.items()},
        "gateway->apache.enabled": "true", "apache->gateway.enabled": "true", "topics": f"{run}-.*",
        "replication.factor": 1, "offset-syncs.topic.replication.factor": 1, "checkpoints.topic.replication.factor": 1,
        "heartbeats.topic.replication.factor": 1, "config.storage.replication.factor": 1,
        "offset.storage.replication.factor": 1, "status.storage.replication.factor": 1, "refresh.topics.interval.seconds": 2,
        "plugin.discovery": "service_load",
    })
    for name, address in clusters.items():
        send(address, f"{run}-{name}", (f"{name} {number}" for number in range(500)))
    command = [*JAVA, "-cp", f"{jars}/*", "org.apache.kafka.connect.mirror.MirrorMaker", properties]
    with process(folder / "mirror.log", *command):
        for source, target in (("gateway", "apache"), ("apache", "gateway")):
            sent = {f"{source} {number}" for number in range(500)}
            wait_for(f"{source} to {target}", lambda: read(clusters[target], f"{source}.{run}-{source}") == sent)


def moving_as_the_page_says(server, jars, folder, run):
    """Its file and its commands, with other addresses, names and intervals."""
    tools = jars.parent.parent / "kafka-tools/jars"
    for name, main_class in SCRIPTS.items():
        script = folder / name
        path = jars if "connect" in name else tools
        script.write_text(f"#!/bin/sh\nexec {' '.join(JAVA)} -cp '{path}/*' {main_class} \"$@\"\n")
        script.chmod(0o755)
    with apache_kafka(folder / "kafka") as old:
        topic, group = f"{run}-orders", f"{run}-billing"
        names = {"kafka.example:9092": old, "gateway.example:9092": server, "orders": topic, "billing": group,
                 "seconds = 10": "seconds = 1"}
        page = re.sub("|".join(map(re.escape, names)), lambda found: names[found.group()], PAGE.read_text())
        # The server has what other tests have made; Apache Kafka has this alone.
        (folder / "mirror.properties").write_text(re.search(r"```properties\n(.*?)```", page, re.S).group(1))
        maker, old_offsets, new_offsets, describe = re.findall(r"^(?:connect|kafka)-\S+\.sh .*$", page, re.M)
        send(old, topic, range(500))
        consumed = subprocess.run(["kcat", "-b", old, "-G", group, "-X", "auto.offset.reset=earliest", "-c", "500", topic],
                                  check=True, capture_output=True, text=True)
        assert len(consumed.stdout.splitlines()) == 500

        def said(command):
            return subprocess.run(f"./{command}", shell=True, cwd=folder, capture_output=True, text=True, check=False).stdout

        with process(folder / "mirror.log", "sh", "-c", f"cd {folder} && exec ./{maker}"):
            wait_for("all records are there", lambda: len(read(server, topic)) == 500)
            expected = said(old_offsets)
            assert expected.startswith(f"{topic}:0:"), expected
            assert said(new_offsets) == expected
            wait_for("the group is there", lambda: re.search(rf"^{group} +{topic} +\d+ +\d+", said(describe), re.M))


def read(server, topic):
    told = subprocess.run(["kcat", "-C", "-e", "-q", "-b", server, "-t", topic], capture_output=True, text=True, check=False)
    return set(told.stdout.splitlines())


def main():
    server, work = sys.argv[1], Path(sys.argv[2])
    passed = failed = 0
    for check in (two_workers_one_of_which_is_killed, mirror_maker_both_ways, moving_as_the_page_says):
        folder = work / "runs" / check.__name__
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        try:
            # MirrorMaker leaves out groups whose names begin with "connect-".
            check(server, work / "jars", folder, f"smoke-{uuid.uuid4().hex[:8]}")
        except (AssertionError, OSError, subprocess.SubprocessError):
            failed += 1
            print(f"FAIL  {check.__name__}, see {folder}")
            traceback.print_exc(file=sys.stdout)
        else:
            passed += 1
            print(f"ok    {check.__name__}")
    print(f"{passed} passed, {failed} failed")
    sys.exit(1 if failed else 0)


main()
