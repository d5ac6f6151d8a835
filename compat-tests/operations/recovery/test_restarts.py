"""Transactions survive a restart of PostgreSQL together with the gateways, but not a restore that resembles one."""

import filecmp
import shutil
import signal
import time
from collections.abc import Callable

from deployment import Node
from harness.gateway import data_dir
from harness.wait import TIMEOUT
from test_producers import TransactionalDeployment


class Restarts(TransactionalDeployment):
    def assert_commits_after(self, *sequences: list[Callable[[], object]]) -> None:
        """One producer is idle during each sequence of steps, and another has an open transaction."""
        idle, busy = self.begin("idle", ["first"]), self.begin("busy", [])
        idle.commit_transaction(TIMEOUT)
        expected = ["first"]
        for number, steps in enumerate(sequences):
            self.produce([f"before {number}"], busy)
            for step in steps:
                step()
            self.produce([f"after {number}"], busy)
            busy.commit_transaction(TIMEOUT)
            busy.begin_transaction()
            idle.begin_transaction()
            self.produce([f"idle {number}"], idle)
            idle.commit_transaction(TIMEOUT)
            expected += [f"before {number}", f"after {number}", f"idle {number}"]
        self.assertEqual(self.reader().until(expected[-1]), expected)

    def test_standalone(self) -> None:
        data = self.enterContext(data_dir())
        node = Node(["standalone", "--data-dir", str(data)], data.with_name("gateway.log"))
        self.nodes, self.partitions = [node], 1
        node.arguments += ["--topic", "t:1"]
        self.start_nodes()
        self.addCleanup(node.stop)
        self.assert_commits_after([node.stop, node.start])

    def test_in_either_order_cleanly_or_by_crash(self) -> None:
        self.deploy(gateways=2)
        postgres, (node, other) = self.postgres, self.nodes
        self.assert_commits_after(
            [node.stop, postgres.restart, node.start],
            [other.stop, node.stop, postgres.crash, node.start],
            [postgres.stop, node.kill, node.launch, postgres.start, node.wait_until_ready],
            [node.kill, postgres.kill, postgres.start, node.start, node.kill, postgres.crash, node.start],
        )

    def test_without_the_privilege_to_examine_files(self) -> None:
        self.deploy(owner="app")
        postgres, (node,) = self.postgres, self.nodes
        self.assert_commits_after([node.stop, postgres.restart, node.start])
        producer = self.begin("crash", "a")
        self.without_gateways(postgres.crash)
        self.assert_retry_commits(producer, "b")
        postgres.sql("GRANT EXECUTE ON FUNCTION pg_stat_file(text, boolean) TO app")
        self.without_gateways(postgres.restart)
        self.without_gateways(postgres.crash)
        self.assertEqual(postgres.sql("SELECT is_restart FROM {}_kafka_epoch ORDER BY leader_epoch")[-1], (True,))


class Lookalikes(TransactionalDeployment):
    def lose_a_record(self, back_up: Callable[[], Callable[[], None]], restore_with: Callable[..., None]) -> None:
        producer = self.begin("p", "a")
        restore = back_up()
        self.produce("b", producer)
        restore_with(restore)
        self.assert_retry_commits(producer, "c")
        self.assertEqual(set(self.stored()), {"c"})

    def copy_of_stopped_deployment(self) -> Callable[[], None]:
        self.nodes[0].stop()
        restore = self.postgres.cold_snapshot()
        self.nodes[0].start()
        return restore

    def keep_file_times(self) -> None:
        """Makes a restored copy look like a block-level snapshot, whose files have their original change times."""
        self.postgres.sql("SELECT {}_kafka_save_server_identity()")

    def test_copy_of_a_stopped_deployment(self) -> None:
        self.deploy()
        self.lose_a_record(self.copy_of_stopped_deployment, self.without_gateways)

    def test_only_changed_files_are_copied_back(self) -> None:
        def as_rsync(_: object) -> None:
            postgres = self.postgres
            self.nodes[0].stop()
            postgres.stop()
            # File times have a resolution of one second.
            time.sleep(1)
            for current in filter(lambda path: path.is_file(), list(postgres.data.rglob("*"))):
                saved = postgres.copy / current.relative_to(postgres.data)
                if not saved.exists():
                    current.unlink()
                elif not filecmp.cmp(saved, current):
                    shutil.copy2(saved, current)
            postgres.start()
            self.nodes[0].start()

        self.deploy()
        self.lose_a_record(self.copy_of_stopped_deployment, as_rsync)

    def test_block_level_snapshots(self) -> None:
        def with_surviving_gateway(restore: Callable[[], None]) -> None:
            self.nodes[0].process.send_signal(signal.SIGSTOP)
            restore()
            self.keep_file_times()
            self.nodes[0].process.send_signal(signal.SIGCONT)

        def followed_by(statement: str) -> Callable[..., None]:
            return lambda restore: self.without_gateways(
                restore, self.keep_file_times, lambda: self.postgres.sql(statement)
            )

        an_hour_old = (
            "UPDATE {}_kafka_node SET heartbeat_at = heartbeat_at - interval '1 hour'; "
            "UPDATE {}_kafka_transaction SET changed_at = changed_at - interval '1 hour'"
        )
        declared = "UPDATE {}_kafka_cluster SET recovery_id = gen_random_uuid()"
        self.deploy()
        for restore_with in (with_surviving_gateway, followed_by(an_hour_old), followed_by(declared)):
            self.lose_a_record(self.postgres.disk_snapshot, restore_with)
