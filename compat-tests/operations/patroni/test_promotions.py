"""No acknowledged record is lost or duplicated while the primary of a Patroni cluster fails repeatedly."""

import logging
import os
import random
import time
import unittest
from pathlib import Path

from checker import violations
from cluster import Cluster
from faults import named, schedule
from history import INPUT, OUTPUT, PARTITIONS
from network import Network
from resume_times import Round, resumed, summary
from harness.gateway import Gateway
from workload import Workload

LOGS = Path(os.environ["LOGS"])
FAULTS = named(os.environ["CHAOS_FAULTS"])
ROUNDS = int(os.environ["CHAOS_ROUNDS"] or len(FAULTS))
SEED = int(os.environ["CHAOS_SEED"] or random.randrange(2**32))


class Failover(unittest.TestCase):
    def setUp(self):
        logging.basicConfig(filename=LOGS / "clients.log", level=logging.DEBUG, format="%(asctime)s %(message)s")
        self.cluster = Cluster(Network(), LOGS)
        self.cluster.start()
        self.addCleanup(self.cluster.close)
        self.cluster.wait_until_healthy()
        self.workload = Workload(",".join(self.start_gateway(node_id) for node_id in (1, 2, 3)))
        self.addCleanup(self.workload.close)

    def start_gateway(self, node_id):
        arguments = ["serve", "--database-url", self.cluster.url, "--node-id", str(node_id)]
        arguments += ["--topic", f"{INPUT}:{PARTITIONS}", "--topic", f"{OUTPUT}:{PARTITIONS}"]
        gateway = Gateway(os.environ["GATEWAY"], arguments, LOGS / f"gateway-{node_id}.log")
        gateway.start()
        self.addCleanup(gateway.stop)
        return gateway.kafka

    def test_nothing_acknowledged_is_lost_or_duplicated(self):
        print(f"\nCHAOS_SEED={SEED} CHAOS_ROUNDS={ROUNDS}, logs in {LOGS}")
        choices, rounds = random.Random(SEED), []
        for number, fault in enumerate(schedule(FAULTS, ROUNDS, choices), 1):
            rounds.append(self.run_round(fault, delay=choices.uniform(0, 1.5)))
            print(f"round {number}, {rounds[-1]}")
        print(summary(rounds))
        self.cluster.wait_until_healthy()
        history = self.workload.history
        try:
            self.workload.finish()
        finally:
            # A lost record keeps the consumers from catching up, and the checker identifies it.
            found = violations(history, self.workload.read_topics(), self.workload.copier_offsets())
            committed = sum(1 for transaction in history.transactions if transaction.committed)
            print(f"{len(history.acknowledged)} acknowledged records, {committed} committed transactions, {len(found)} violations")
            self.assertEqual(found[:20], [])
        errors = [line for log in LOGS.glob("gateway-*.log") for line in log.read_text().splitlines() if "ERROR" in line]
        self.assertEqual(errors[:20], [], "a failover that loses nothing is not an error")

    def run_round(self, fault, delay):
        """`delay` varies the time of the fault relative to Patroni's loop and the gateways' heartbeats."""
        wait_for, history = self.workload.wait_for, self.workload.history
        self.cluster.wait_until_healthy()
        healthy = time.time()
        wait_for("all clients to make progress", lambda: resumed(history, healthy + delay))
        primary = self.cluster.wait_until_healthy()
        standbys = [node for node in self.cluster.nodes if node is not primary]

        def logged(pattern):
            return [logged_at for node in standbys for logged_at in node.log_times(pattern, after=started)]

        logging.info("%s of %s", fault.__name__, primary.name)
        started = time.time()
        with fault(self.cluster, primary):
            promoted = min(wait_for("a promotion", lambda: logged("database system is ready to accept connections")))
            clients = wait_for(f"the clients to resume after {fault.__name__}", lambda: resumed(history, promoted))
        # PostgreSQL logs this whenever a standby connects, even one that cannot follow the new timeline.
        first_commit = promoted + min(clients)
        synchronous = max(each for each in logged(r"standby \S+ is now a synchronous standby") if each < first_commit)
        return Round(fault.__name__, promoted - started, synchronous - promoted, *clients)
