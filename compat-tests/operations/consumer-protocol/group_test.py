"""The base class of the tests: gateways, clients, seeded choices and logs."""

import contextlib
import os
import random
import shutil
from pathlib import Path

from deployment import Deployment
from group import Group
from harness.runner.client import Client

SEED = int(os.environ.get("CHAOS_SEED", "1"))
#: In seconds. A member that is running must reach a new coordinator within this time, on a busy machine too.
SESSION_TIMEOUT = 10
JAVA, CONFLUENT, FRANZ_GO, PLATFORMATIC = "java-newest", "confluent-kafka", "franz-go", "platformatic-kafka"


def rounds(default):
    return int(os.environ.get("CHAOS_ROUNDS", default))


class GroupTest(Deployment):
    def setUp(self):
        self.random = random.Random(SEED)
        self.work = Path(os.environ["LOGS"]) / self.id()
        shutil.rmtree(self.work, ignore_errors=True)
        (self.work / "logs").mkdir(parents=True)

    def deploy(self, *options, gateways, session_timeout=SESSION_TIMEOUT):
        for name, value in (("session-timeout-ms", session_timeout * 1000), ("heartbeat-interval-ms", 500)):
            options += (f"--group-consumer-{name}", str(value), f"--group-consumer-min-{name}", str(value))
        super().deploy(*options, gateways=gateways)
        self.bootstrap = self.client["bootstrap.servers"]
        for node in self.nodes:
            self.addCleanup(self.save_log, node)

    def save_log(self, node):
        log = node.log.read_text(errors="replace")
        with open(self.work / node.log.name, "a") as saved:
            saved.write(log)
        self.assertFalse("panicked at" in log, f"a gateway panicked; see {saved.name}")

    def start_again(self, node):
        self.save_log(node)
        node.start()

    def coordinator(self, group):
        address = group.server.coordinator(group.group)
        return next(node for node in self.nodes if node.kafka == address)

    def clients(self, *names):
        clients = [Client(Path(__file__).resolve().parents[2] / "clients" / name, self.work) for name in names]
        for client in clients:
            client.read_capabilities()
            self.assertTrue(client.group_claim["consumer_protocol"], client.name)
        return clients

    def shuffled(self, choices, count):
        """`count` choices in a seeded order. Every choice occurs once before any is repeated."""
        order = []
        while len(order) < count:
            order += self.random.sample(choices, len(choices))
        return order[:count]

    @contextlib.contextmanager
    def group(self):
        """A group under load. Afterwards, its members consume the remaining records and runner.history checks their events."""
        with Group(self.bootstrap) as group:
            try:
                yield group
                faults = group.finish(*group.running)
            except Exception:
                print(f"{self.id()}: CHAOS_SEED={SEED}, logs in {self.work}", flush=True)
                raise
            finally:
                group.save(self.work / "events")
        self.assertFalse(faults[:20], f"CHAOS_SEED={SEED}, logs in {self.work}")
        print(f"{self.id()}: {sum(group.load.ends().values())} records acknowledged, {len(group.events('record'))} delivered, "
              f"{len(group.watch.members)} members started", flush=True)
