"""A consumer receives every record that is written after PostgreSQL has lost the end of the log (storage.md D20)."""

import contextlib

from confluent_kafka import Consumer, KafkaException
from deployment import Deployment, numbered
from harness.wait import TIMEOUT, wait_for

KEPT, LOST, NEW = numbered("kept", 5), numbered("lost", 5), numbered("new", 8)


class Consumers(Deployment):
    def read_past_backup(self, backup, kept=KEPT, reset="latest"):
        """Returns the function that restores the backup."""
        self.produce(kept)
        restore = backup()
        self.produce(LOST)
        self.consumer = self.reader(reset)
        self.consumer.until(LOST[-1])
        return restore

    def assert_new_records_arrive(self, kept=KEPT):
        self.assertEqual(self.consumer.until(NEW[-1]), kept + LOST + NEW)
        self.assertGreater(self.consumer.epochs[-len(NEW)], self.consumer.epochs[-len(NEW) - 1])
        self.assertEqual(self.stored(), kept + NEW)

    def test_base_backup(self):
        self.deploy()
        self.without_gateways(self.read_past_backup(self.postgres.base_backup))
        self.assertEqual(self.produce(NEW), list(range(5, 13)))
        self.assert_new_records_arrive()

    def test_point_in_time_recovery_with_sql_writing_first(self):
        self.deploy()
        self.without_gateways(self.read_past_backup(self.postgres.point_in_time), lambda: self.send(NEW))
        self.assert_new_records_arrive()

    def test_cold_snapshot_with_pgqueue_writing_first_across_a_crash(self):
        self.deploy("--schema-profile", "datahub")
        restore = self.read_past_backup(self.postgres.cold_snapshot)
        self.without_gateways(restore, lambda: self.enqueue(NEW[:3]), self.postgres.crash, lambda: self.enqueue(NEW[3:]))
        self.assert_new_records_arrive()

    def test_dump_of_an_empty_log(self):
        self.deploy()
        self.without_gateways(self.read_past_backup(self.postgres.dump, kept=[]), lambda: self.enqueue(NEW))
        self.assert_new_records_arrive(kept=[])

    def test_restore_under_open_connections(self):
        self.deploy()
        self.read_past_backup(self.postgres.dump_in_place)()
        self.enqueue(NEW)
        self.assert_new_records_arrive()

    def test_promotion(self):
        self.deploy(failover=True)
        self.read_past_backup(self.postgres.promotion)()
        self.send(NEW)
        self.assert_new_records_arrive()
        self.assertEqual(self.rows()[5], (0, 10, NEW[0]), "a surviving gateway does not reuse offsets")
        self.assertIn("pgqueue_gateway_lost_records_total 5", self.nodes[0].metrics())

    def test_pgqueue_continues_after_skipped_offsets(self):
        self.deploy()
        self.read_past_backup(self.postgres.disk_snapshot, kept=[])()
        wait_for("the report", lambda: "lost acknowledged records" in self.nodes[0].log.read_text())
        self.enqueue(NEW)
        self.assert_new_records_arrive(kept=[])
        self.assertEqual(self.rows()[0], (0, 5, NEW[0]))
        with self.queue() as queue:
            self.assertEqual([message.payload.decode() for message in queue.drain("t", "workers")], NEW)

    def test_truncation_is_an_error_without_a_reset_policy(self):
        self.deploy()
        restore = self.read_past_backup(self.postgres.disk_snapshot, reset="error")
        self.without_gateways(restore, lambda: self.enqueue(NEW))
        wait_for("the error", lambda: any("truncation" in error.str() for error in self.consumer.errors))
        self.assertEqual(self.consumer.values(), KEPT + LOST)

    def test_a_commit_of_lost_offsets_does_not_make_the_next_member_skip(self):
        self.deploy()
        self.produce(KEPT)
        config = {**self.client, "group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": False}
        with contextlib.closing(Consumer(config)) as member:
            member.subscribe(["t"])
            member.consume(len(KEPT), TIMEOUT)
            restore = self.postgres.dump()
            self.produce(LOST)
            last = member.consume(len(LOST), TIMEOUT)[-1]
            self.without_gateways(restore)
            self.produce(NEW)
            wait_for("the coordinator", lambda: self.commits(member, last))
        with contextlib.closing(Consumer(config)) as member:
            member.subscribe(["t"])
            self.assertEqual([message.value().decode() for message in member.consume(len(NEW), TIMEOUT)], NEW)

    def commits(self, member, message):
        with contextlib.suppress(KafkaException):
            return member.commit(message, asynchronous=False)[0].error is None

    def test_an_open_sql_transaction_does_not_block_the_recovery(self):
        self.deploy(partitions=2)
        restore = self.read_past_backup(self.postgres.base_backup)
        self.nodes[0].kill()
        restore()
        with contextlib.closing(self.postgres.connect()) as application:
            application.cursor().execute(
                "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, enqueue_seq, routing_key, payload) "
                "SELECT id, 1, 1, '', 'slow' FROM queue.metadata_queue_topic"
            )
            self.nodes[0].start()
            self.produce(NEW)
            self.assert_new_records_arrive()
            application.commit()
        # The ends that it saved are obsolete and must not rewind the consumer.
        self.consumer.until("slow")
        self.postgres.restart()
        self.enqueue(["last"])
        self.assertEqual(self.consumer.until("last"), [*KEPT, *LOST, *NEW, "slow", "last"])
