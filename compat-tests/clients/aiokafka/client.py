"""aiokafka: kafka-python's code on asyncio, with record batches in C."""

import asyncio
import atexit

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewPartitions, NewTopic, RecordsToDelete
from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType
from aiokafka.coordinator.assignors.range import RangePartitionAssignor
from aiokafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from aiokafka.errors import BrokerResponseError, KafkaError

from group_member import (
    HEARTBEAT_INTERVAL, POLL, POLL_RECORDS, REBALANCE_TIMEOUT, SESSION_TIMEOUT, STATIC_SESSION_TIMEOUT, Input, Processed, tell,
)
from pyclient import EVERYTHING, PATIENCE, Read, Refused, check, main, operations_of

ASSIGNORS = {"range": RangePartitionAssignor, "roundrobin": RoundRobinPartitionAssignor}


def produce(bootstrap, topic, codec, records):
    asyncio.run(send_all(bootstrap, topic, codec, records))


async def send_all(bootstrap, topic, codec, records):
    producer = AIOKafkaProducer(
        bootstrap_servers=bootstrap,
        compression_type=None if codec == "none" else codec,
        acks="all",
        linger_ms=50,
        request_timeout_ms=PATIENCE * 1000,
    )
    await producer.start()
    try:
        sends = [
            await producer.send(
                topic,
                partition=record.partition,
                key=record.key,
                value=record.value,
                headers=record.headers,
                timestamp_ms=record.timestamp,
            )
            for record in records
        ]
        await producer.flush()
        await asyncio.gather(*sends)
    finally:
        await producer.stop()


def transactions(bootstrap, topic, group):
    asyncio.run(transact(bootstrap, topic, group))


async def transact(bootstrap, topic, group):
    producer = AIOKafkaProducer(bootstrap_servers=bootstrap, transactional_id=topic)
    await producer.start()
    try:
        for value in (b"aborted", b"committed"):
            await producer.begin_transaction()
            for partition in (0, 1):
                await producer.send_and_wait(topic, value, partition=partition)
            if value == b"aborted":
                await producer.abort_transaction()
        await producer.send_offsets_to_transaction({TopicPartition(topic, 0): 5}, group)
        await producer.commit_transaction()
    finally:
        await producer.stop()


def consume(bootstrap, topic):
    return asyncio.run(read_all(bootstrap, topic))


async def read_all(bootstrap, topic):
    consumer = AIOKafkaConsumer(
        bootstrap_servers=bootstrap,
        group_id=None,
        enable_auto_commit=False,
        auto_offset_reset="earliest",
    )
    await consumer.start()
    try:
        # The client knows only topics that it was told to use, and forgets them without an assignment.
        await consumer._client.add_topic(topic)
        partitions = [TopicPartition(topic, partition) for partition in consumer.partitions_for_topic(topic)]
        consumer.assign(partitions)
        await consumer.seek_to_beginning(*partitions)
        ends = await consumer.end_offsets(partitions)
        reads = []
        waiting = {partition for partition in partitions if await consumer.position(partition) < ends[partition]}
        while waiting:
            batches = await consumer.getmany(timeout_ms=PATIENCE * 1000)
            if not batches:
                raise SystemExit(f"no record for {PATIENCE} s, still waiting for {waiting}")
            for partition, messages in batches.items():
                reads.extend(read_of(message) for message in messages if message.offset < ends[partition])
                if await consumer.position(partition) >= ends[partition]:
                    waiting.discard(partition)
        return reads
    finally:
        await consumer.stop()


def read_of(message):
    return Read(
        message.partition, message.offset, message.key, message.value, message.headers, message.timestamp
    )


def group(bootstrap, topic, name, assignor, instance_id):
    asyncio.run(be_member(bootstrap, topic, name, assignor, instance_id))


async def be_member(bootstrap, topic, name, assignor, instance_id):
    consumer = AIOKafkaConsumer(
        bootstrap_servers=bootstrap,
        group_id=name,
        group_instance_id=instance_id,
        partition_assignment_strategy=[ASSIGNORS[assignor]],
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        session_timeout_ms=STATIC_SESSION_TIMEOUT if instance_id else SESSION_TIMEOUT,
        heartbeat_interval_ms=HEARTBEAT_INTERVAL,
        rebalance_timeout_ms=REBALANCE_TIMEOUT,
        max_poll_interval_ms=REBALANCE_TIMEOUT,
    )
    member = Member(consumer, topic)
    ends = Input()
    consumer.subscribe([topic], listener=member)
    await consumer.start()
    while not ends.ended():
        batches = await consumer.getmany(timeout_ms=POLL, max_records=POLL_RECORDS)
        async with member.processing:
            for messages in batches.values():
                for message in messages:
                    member.processed.record(message.partition, message.offset, message.value)
            await member.commit()
    await consumer.stop()
    tell("closed")


class Member(ConsumerRebalanceListener):
    def __init__(self, consumer, topic):
        self.consumer, self.topic, self.processed = consumer, topic, Processed()
        #: The client rebalances beside the loop: a revocation waits until the records of a poll are committed.
        self.processing = asyncio.Lock()

    async def on_partitions_assigned(self, assigned):
        self.processed.assigned([partition.partition for partition in assigned])

    async def on_partitions_revoked(self, revoked):
        async with self.processing:
            if revoked:
                self.processed.revoked([partition.partition for partition in revoked])

    async def commit(self):
        offsets = self.processed.to_commit()
        if not offsets:
            return
        try:
            await self.consumer.commit(
                {TopicPartition(self.topic, partition): offset for partition, offset in offsets.items()}
            )
        except KafkaError as error:
            self.processed.refused(offsets, error)
        else:
            self.processed.committed(offsets)


class Operations:
    """The admin API, whose answers are mostly those of the server as they came."""

    refusals = BrokerResponseError

    def __init__(self, bootstrap):
        self._loop = asyncio.new_event_loop()
        self._client = self._loop.run_until_complete(self._started(bootstrap))
        atexit.register(self._ask, "close")

    async def _started(self, bootstrap):
        client = AIOKafkaAdminClient(bootstrap_servers=bootstrap)
        await client.start()
        return client

    def _ask(self, operation, *arguments, **options):
        return self._loop.run_until_complete(getattr(self._client, operation)(*arguments, **options))

    def describe_cluster(self):
        return [f"{broker['host']}:{broker['port']}" for broker in self._ask("describe_cluster")["brokers"]]

    def create_topic(self, topic, partitions, configs):
        answer = self._ask("create_topics", [NewTopic(topic, partitions, 1, topic_configs=configs)])
        check(answer.topic_errors[0][1])

    def delete_topic(self, topic):
        check(self._ask("delete_topics", [topic]).topic_error_codes[0][1])

    def list_topics(self):
        return self._ask("list_topics")

    def describe_topic(self, topic):
        # Asked for one topic, the client lets the server make it.
        partitions = {described["topic"]: described["partitions"] for described in self._ask("describe_topics")}
        if topic not in partitions:
            raise Refused(None)
        return len(partitions[topic])

    def create_partitions(self, topic, partitions):
        self._ask("create_partitions", {topic: NewPartitions(partitions)})

    def describe_configs(self, topic, names):
        (answer,) = self._ask("describe_configs", [ConfigResource(ConfigResourceType.TOPIC, topic, dict.fromkeys(names))])
        code, _message, _type, _name, configs = answer.resources[0]
        check(code)
        return {name: value for name, value, *_ in configs}

    def alter_configs(self, topic, configs):
        (answer,) = self._ask("alter_configs", [ConfigResource(ConfigResourceType.TOPIC, topic, configs)])
        check(answer.resources[0][0])

    def delete_records(self, topic, partition, offset):
        asked = TopicPartition(topic, partition)
        return self._ask("delete_records", {asked: RecordsToDelete(offset)})[asked]

    def list_groups(self):
        return [name for name, *_ in self._ask("list_consumer_groups")]

    def describe_group(self, group):
        (answer,) = self._ask("describe_consumer_groups", [group])
        code, _name, state, _type, _protocol, members, *_ = answer.groups[0]
        check(code)
        return {"state": state, "members": len(members)}

    def list_group_offsets(self, group, topic, partition):
        asked = TopicPartition(topic, partition)
        offset = self._ask("list_consumer_group_offsets", group, partitions=[asked])[asked].offset
        return None if offset < 0 else offset


main(
    {
        **EVERYTHING,
        # The producer asserts that one of the two is there.
        "produce": {"null_key_and_value": False},
        # It has no cooperative assignor.
        "group": {"assignors": list(ASSIGNORS), "static": True, "rebalance_events": True},
        "admin": operations_of(Operations),
    },
    produce, consume, group, Operations, transactions,
)
