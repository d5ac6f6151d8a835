"""Idempotent producers continue after records are lost, and a transaction that lost writes does not commit."""

from confluent_kafka import Consumer, KafkaException, TopicPartition
from deployment import Deployment
from harness.wait import TIMEOUT


class Idempotence(Deployment):
    def test_latest_record_deleted_by_sql(self):
        self.deploy(partitions=2)
        producer = self.producer()
        for partition, batches in enumerate([["a", "b", "c"], ["a", "bc"]]):
            for batch in batches:
                self.produce(batch, producer, partition)
        self.without_gateways(lambda: self.postgres.sql("DELETE FROM {}_message WHERE enqueue_seq = 3"))
        for partition in range(2):
            self.assertEqual(self.produce("de", producer, partition), [3, 4])
        self.assertEqual(self.stored(), list("abde" * 2))

    def test_latest_records_lost_in_a_restore(self):
        self.deploy()
        producer = self.producer({"batch.num.messages": 1})
        self.produce("a", producer)
        restore = self.postgres.base_backup()
        self.produce("bc", producer)
        self.without_gateways(restore)
        self.produce("defg", producer)
        self.assertEqual(self.stored(), list("adefg"))


class TransactionalDeployment(Deployment):
    def begin(self, name, values):
        producer = self.producer({"transactional.id": name, "transaction.timeout.ms": 600_000})
        producer.init_transactions(TIMEOUT)
        producer.begin_transaction()
        self.produce(values, producer)
        return producer

    def rejected_commit(self, producer):
        with self.assertRaises(KafkaException) as raised:
            producer.commit_transaction(TIMEOUT)
        error = raised.exception.args[0]
        self.assertFalse(error.retriable(), error)
        return error

    def assert_retry_commits(self, producer, values):
        self.assertTrue(self.rejected_commit(producer).txn_requires_abort())
        producer.abort_transaction(TIMEOUT)
        producer.begin_transaction()
        self.produce(values, producer)
        producer.commit_transaction(TIMEOUT)


class Transactions(TransactionalDeployment):
    def test_a_crash_does_not_abort(self):
        self.deploy(gateways=2)
        producer = self.begin("p", "a")
        self.postgres.crash()
        self.produce("b", producer)
        producer.commit_transaction(TIMEOUT)
        self.assertEqual(self.stored(), ["a", "b"])

    def test_only_transactions_that_lost_writes_fail(self):
        self.deploy(gateways=2, partitions=2, failover=True)
        names = ["intact", "record", "offset", "abort", "start", "everything"]
        intact, record, offset, abort, start, everything = (self.begin(name, [name]) for name in names)
        start.commit_transaction(TIMEOUT)
        everything.commit_transaction(TIMEOUT)
        promote = self.postgres.promotion()
        group = Consumer({**self.client, "group.id": "g"})
        self.addCleanup(group.close)
        offset.send_offsets_to_transaction([TopicPartition("t", 0, 1)], group.consumer_group_metadata(), TIMEOUT)
        abort.abort_transaction(TIMEOUT)
        for producer in (abort, start, everything):
            producer.begin_transaction()
        for producer in (record, start, everything):
            self.produce(["lost"], producer)
        promote()
        for producer in (abort, start):
            self.produce(["partial"], producer, partition=1)

        intact.commit_transaction(TIMEOUT)
        for producer in (offset, abort, start, everything):
            self.rejected_commit(producer)
        self.assert_retry_commits(record, ["retried"])
        self.assertEqual(self.stored(), ["intact", "start", "everything", "retried"])
        self.assertEqual(self.reader().until("retried"), self.stored())

    def test_no_gateway_survived(self):
        self.deploy()
        producer = self.begin("p", "a")
        restore = self.postgres.disk_snapshot()
        self.produce("b", producer)
        self.without_gateways(restore)
        self.assert_retry_commits(producer, "cd")
        self.assertEqual(self.stored(), ["c", "d"])

    def test_batch_deleted_by_sql(self):
        self.deploy()
        producer = self.begin("p", "a")
        self.produce("b", producer)
        self.postgres.sql("DELETE FROM {}_message WHERE enqueue_seq = 1")
        self.rejected_commit(producer)
        self.assertEqual(self.stored(), [])
