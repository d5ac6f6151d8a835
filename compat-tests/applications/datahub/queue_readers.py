"""A SQL worker and a share consumer with one interface. Records are (partition, seq) pairs, as pgQueue numbers them."""

from confluent_kafka import AcknowledgeType, ShareConsumer


class SqlWorker:
    def __init__(self, context, topic, group):
        self.context, self.topic, self.group, self.receipts = context, topic, group, {}

    def receive(self):
        rows = self.context.rows('select partition, "offset" + 1, receipt from {}_receive(%s, %s, 15, \'10 min\')', self.group, self.topic)
        self.receipts = {(partition, seq): receipt for partition, seq, receipt in rows}
        return list(self.receipts)

    def settle(self, accepted):
        """Accepts these records of the last call, and releases the others."""
        for record, receipt in self.receipts.items():
            self.context.execute("select {}_ack(%s)" if record in accepted else "select {}_nack(%s)", receipt)
        self.receipts = {}

    def close(self):
        self.settle(())


class ShareWorker:
    """Must stay on one thread."""

    def __init__(self, context, topic, group):
        self.messages = {}
        self.consumer = ShareConsumer({"bootstrap.servers": context.bootstrap, "group.id": group, "max.poll.records": 15,
                                       "share.acknowledgement.mode": "explicit", "fetch.wait.max.ms": 100})
        self.consumer.subscribe([topic])

    def receive(self):
        messages = list(self.consumer.poll(0.2))
        assert not any(message.error() for message in messages), [message.error() for message in messages]
        self.messages = {(message.partition(), message.offset() + 1): message for message in messages}
        return list(self.messages)

    def settle(self, accepted):
        for record, message in self.messages.items():
            self.consumer.acknowledge(message, AcknowledgeType.ACCEPT if record in accepted else AcknowledgeType.RELEASE)
        errors = self.consumer.commit_sync()
        assert not any(errors.values()), errors

    def close(self):
        """The gateway releases the records in flight."""
        self.consumer.close()
