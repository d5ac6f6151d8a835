"""The admin API of confluent-kafka."""

from confluent_kafka import (
    ConsumerGroupState, ConsumerGroupTopicPartitions, ElectionType, KafkaError, KafkaException, OFFSET_INVALID,
    TopicCollection, TopicPartition,
)
from confluent_kafka.admin import (
    AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic, OffsetSpec, ResourceType,
)

from pyclient import PATIENCE, Refused

STATES = {
    ConsumerGroupState.STABLE: "Stable",
    ConsumerGroupState.EMPTY: "Empty",
    ConsumerGroupState.DEAD: "Dead",
}
#: _NOENT: it found no such topic when it looked for the leader.
REFUSED_BY_ITSELF = (KafkaError._INVALID_ARG, KafkaError._NOENT)
OFFSETS = {"earliest": OffsetSpec.earliest, "latest": OffsetSpec.latest}


def result(future):
    """Of one thing that was asked for."""
    try:
        return future.result(PATIENCE)
    except KafkaException as error:
        raise refused(error.args[0]) from error


def refused(error):
    return Refused(None if error.code() in REFUSED_BY_ITSELF else error.code())


def only(futures):
    (future,) = futures.values()
    return result(future)


class Operations:
    """Without `describe_acls`, which answers an error with an empty list."""

    refusals = ()

    def __init__(self, bootstrap):
        self._client = AdminClient({"bootstrap.servers": bootstrap})

    def describe_cluster(self):
        return [f"{node.host}:{node.port}" for node in result(self._client.describe_cluster()).nodes]

    def create_topic(self, topic, partitions, configs):
        only(self._client.create_topics([NewTopic(topic, partitions, 1, config=configs)]))

    def list_topics(self):
        return list(self._client.list_topics(timeout=PATIENCE).topics)

    def describe_topic(self, topic):
        return len(only(self._client.describe_topics(TopicCollection([topic]))).partitions)

    def delete_topic(self, topic):
        only(self._client.delete_topics([topic]))

    def create_partitions(self, topic, partitions):
        only(self._client.create_partitions([NewPartitions(topic, partitions)]))

    def describe_configs(self, topic, names):
        configs = only(self._client.describe_configs([ConfigResource(ResourceType.TOPIC, topic)]))
        return {name: configs[name].value for name in names}

    def alter_configs(self, topic, configs):
        only(self._client.alter_configs([ConfigResource(ResourceType.TOPIC, topic, set_config=configs)]))

    def incremental_alter_configs(self, topic, set, delete):
        entries = [ConfigEntry(*pair, incremental_operation=AlterConfigOpType.SET) for pair in set.items()]
        entries += [ConfigEntry(name, None, incremental_operation=AlterConfigOpType.DELETE) for name in delete]
        resource = ConfigResource(ResourceType.TOPIC, topic, incremental_configs=entries)
        only(self._client.incremental_alter_configs([resource]))

    def list_offsets(self, topic, partition, at):
        spec = OFFSETS[at]() if at in OFFSETS else OffsetSpec.for_timestamp(at)
        return only(self._client.list_offsets({TopicPartition(topic, partition): spec})).offset

    def delete_records(self, topic, partition, offset):
        return only(self._client.delete_records([TopicPartition(topic, partition, offset)])).low_watermark

    def list_groups(self):
        return [group.group_id for group in result(self._client.list_consumer_groups()).valid]

    def describe_group(self, group):
        description = only(self._client.describe_consumer_groups([group]))
        return {"state": STATES[description.state], "members": len(description.members)}

    def delete_group(self, group):
        only(self._client.delete_consumer_groups([group]))

    def list_group_offsets(self, group, topic, partition):
        asked = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, partition)])
        (answer,) = only(self._client.list_consumer_group_offsets([asked])).topic_partitions
        if answer.error:
            raise refused(answer.error)
        return None if answer.offset == OFFSET_INVALID else answer.offset

    def alter_group_offsets(self, group, topic, partition, offset):
        asked = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, partition, offset)])
        (answer,) = only(self._client.alter_consumer_group_offsets([asked])).topic_partitions
        if answer.error:
            raise refused(answer.error)

    def elect_leaders(self, topic, partition):
        (error,) = result(self._client.elect_leaders(ElectionType.PREFERRED, [TopicPartition(topic, partition)])).values()
        if error:
            raise refused(error)

    def describe_user_scram_credentials(self, user):
        only(self._client.describe_user_scram_credentials([user]))
