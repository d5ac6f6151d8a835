"""Sequences that were restarted while the rows were kept, as after a logical switchover."""

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from deployment import Deployment, numbered
from harness.wait import TIMEOUT


class Sequences(Deployment):
    def use_every_table(self, name):
        admin = AdminClient(self.client)
        admin.create_topics([NewTopic(name, 1)])[name].result(TIMEOUT)
        self.produce([name])
        self.enqueue([name])
        consumer = Consumer({**self.client, "group.id": name})
        self.addCleanup(consumer.close)
        (committed,) = consumer.commit(offsets=[TopicPartition("t", 0, 1)], asynchronous=False)
        self.assertIsNone(committed.error)
        with self.queue() as queue:
            self.assertEqual(len(queue.drain("t", f"{name}-workers")), len(self.rows()))

    def test_restarted_under_a_running_gateway(self):
        self.deploy()
        self.use_every_table("before")
        self.postgres.restart_sequences()
        self.use_every_table("after")
        self.assertEqual(self.postgres.sql("SELECT count(*), count(DISTINCT id) FROM {}_message"), [(4, 4)])

    def test_sent_records_keep_their_order(self):
        self.deploy()
        self.produce("ab")
        self.without_gateways(lambda: self.send(["c"]), self.postgres.restart_sequences, lambda: self.send(["d"]))
        self.assertEqual(self.reader().until("c", "d"), list("abcd"))

    def test_the_id_of_a_lost_topic_is_not_reused(self):
        """A pgQueue client that has cached the ID would write to the new topic."""

        def create():
            self.postgres.sql("SELECT {}_create_topic(%s)", f"topic-{len(ids)}")
            ids.extend(self.postgres.sql("SELECT max(id) FROM {}_topic"))

        self.deploy()
        ids, restore = [], self.postgres.repeatable(self.postgres.base_backup())
        create()
        self.without_gateways(restore, create)
        self.without_gateways(restore)
        create()
        self.assertEqual(len(set(ids)), 3, ids)

    def test_check_reports_and_migrate_repairs(self):
        self.deploy("--topic", "deleted:1")
        self.produce(numbered("record", 300))
        self.nodes[0].stop()
        [(highest,)] = self.postgres.sql("DELETE FROM {}_topic WHERE id = (SELECT max(id) FROM {}_topic) RETURNING id")
        self.postgres.sql("SELECT setval('{}_message_id_seq', 200), setval('{}_topic_id_seq', %s, false)", highest)
        check = self.command("check")
        self.assertEqual(check.returncode, 1)
        self.assertIn("metadata_queue_message_id_seq is behind", check.stdout)
        self.assertIn("advanced sequence queue.metadata_queue_topic_id_seq", self.command("migrate").stdout)
        self.assertEqual(self.command("check").returncode, 0)
        next_ids = self.postgres.sql("SELECT nextval('{}_message_id_seq'), nextval('{}_topic_id_seq')")
        self.assertEqual(next_ids, [(301, highest + 1)])
