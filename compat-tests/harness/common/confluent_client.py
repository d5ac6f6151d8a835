"""confluent-kafka: the Python binding of librdkafka."""

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from group_member import (
    HEARTBEAT_INTERVAL, POLL, POLL_RECORDS, REBALANCE_TIMEOUT, SESSION_TIMEOUT, STATIC_SESSION_TIMEOUT, Input, Processed, tell,
)
from pyclient import PATIENCE, Read


def produce(bootstrap, topic, codec, records):
    producer = Producer(
        {
            "bootstrap.servers": bootstrap,
            "compression.type": codec,
            # Long enough for records to gather in batches.
            "linger.ms": 50,
            "message.timeout.ms": PATIENCE * 1000,
        }
    )
    errors = []

    def acknowledged(error, _message):
        if error is not None:
            errors.append(error)

    for record in records:
        def send():
            producer.produce(
                topic,
                partition=record.partition,
                key=record.key,
                value=record.value,
                headers=record.headers,
                timestamp=record.timestamp,
                on_delivery=acknowledged,
            )

        try:
            send()
        except BufferError:
            producer.flush(PATIENCE)
            send()
    left = producer.flush(PATIENCE)
    if errors or left:
        raise SystemExit(f"{len(errors)} records refused, {left} not acknowledged: {errors[:1]}")


def consume(bootstrap, topic):
    consumer = Consumer(
        {
            "bootstrap.servers": bootstrap,
            # The class needs one; with an assignment and without commits no group comes to be.
            "group.id": "compat-reader",
            "enable.auto.commit": False,
            "auto.offset.reset": "error",
        }
    )
    metadata = consumer.list_topics(topic, timeout=PATIENCE).topics[topic]
    if metadata.error is not None:
        raise KafkaException(metadata.error)
    ends = {}
    for partition in metadata.partitions:
        low, high = consumer.get_watermark_offsets(TopicPartition(topic, partition), timeout=PATIENCE)
        if high > low:
            ends[partition] = low, high
    consumer.assign([TopicPartition(topic, partition, low) for partition, (low, _) in ends.items()])
    while ends:
        message = consumer.poll(PATIENCE)
        if message is None:
            raise SystemExit(f"no record for {PATIENCE} s, still waiting for {ends}")
        if message.error() is not None:
            raise KafkaException(message.error())
        partition = message.partition()
        if partition not in ends:
            continue  # past the end that was asked at the start
        yield Read(
            partition,
            message.offset(),
            message.key(),
            message.value(),
            message.headers() or [],
            message.timestamp()[1],
        )
        if message.offset() + 1 >= ends[partition][1]:
            del ends[partition]
    consumer.close()


def transactions(bootstrap, topic, group):
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": topic})
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group})
    producer.init_transactions(PATIENCE)
    for value in ("aborted", "committed"):
        producer.begin_transaction()
        for partition in (0, 1):
            producer.produce(topic, value, partition=partition)
        if value == "aborted":
            producer.flush(PATIENCE)  # else nothing would have been sent
            producer.abort_transaction(PATIENCE)
    producer.send_offsets_to_transaction([TopicPartition(topic, 0, 5)], consumer.consumer_group_metadata(), PATIENCE)
    producer.commit_transaction(PATIENCE)


def group(bootstrap, topic, name, assignor, instance_id):
    settings = {
        "bootstrap.servers": bootstrap,
        "group.id": name,
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "isolation.level": "read_uncommitted",
        "max.poll.interval.ms": REBALANCE_TIMEOUT,
        # The default, 10 s, would let the session expire while a broker restarts.
        "reconnect.backoff.max.ms": 1000,
    }
    if assignor == "uniform":
        settings["group.protocol"] = "consumer"
        settings["group.remote.assignor"] = assignor
    else:
        settings["partition.assignment.strategy"] = assignor
        settings["session.timeout.ms"] = STATIC_SESSION_TIMEOUT if instance_id else SESSION_TIMEOUT
        settings["heartbeat.interval.ms"] = HEARTBEAT_INTERVAL
    processed = Processed()
    # librdkafka retries a commit after the coordinator moves. A second commit could overtake that retry, which would
    # then move the offset backward. A rebalance callback cannot wait for the first commit, so it skips its own.
    in_flight = False

    def answered(error, partitions):
        nonlocal in_flight
        in_flight = False
        offsets = {partition.partition: partition.offset for partition in partitions}
        error = error or next((partition.error for partition in partitions if partition.error), None)
        if error is None:
            processed.committed(offsets)
        else:
            processed.refused(offsets, error)

    # The answer to a commit comes on the connection on which a rebalance is waited for: to wait for it would
    # keep a cooperative member from reading.
    settings["on_commit"] = answered
    if instance_id is not None:
        settings["group.instance.id"] = instance_id
    consumer = Consumer(settings)

    def commit(asynchronous=True):
        nonlocal in_flight
        if in_flight or not (offsets := processed.to_commit()):
            return
        partitions = [TopicPartition(topic, *pair) for pair in offsets.items()]
        try:
            results = consumer.commit(offsets=partitions, asynchronous=asynchronous)
        except KafkaException as error:
            processed.refused(offsets, error)
        else:
            in_flight = asynchronous
            if not asynchronous:
                answered(None, results)

    def assigned(_consumer, partitions):
        processed.assigned([partition.partition for partition in partitions])

    def revoked(_consumer, partitions):
        commit(asynchronous=False)
        processed.revoked([partition.partition for partition in partitions])

    def lost(_consumer, partitions):
        processed.revoked([partition.partition for partition in partitions], "lost")

    ends = Input()
    consumer.subscribe([topic], on_assign=assigned, on_revoke=revoked, on_lost=lost)
    while not ends.ended() or in_flight:
        # The callbacks run inside poll, so a record is printed before the next one is asked for.
        for polled in range(POLL_RECORDS):
            message = consumer.poll(0 if polled else POLL / 1000)
            if message is None:
                break
            if message.error() is None:
                processed.record(message.partition(), message.offset(), message.value())
            elif message.error().fatal() or message.error().code() == KafkaError._FATAL:
                raise KafkaException(message.error())
        if not ends.ended():
            commit()
    # What was processed is committed in `revoked`.
    consumer.close()
    tell("closed")
