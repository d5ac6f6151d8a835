"""The admin API of kafka-python, version 3."""

from kafka import KafkaAdminClient, OffsetAndMetadata, TopicPartition, errors
from kafka.admin import (
    ACLFilter, ACLOperation, ACLPermissionType, ACLResourcePatternType, AlterConfigOp, ConfigResource, OffsetSpec,
    ResourcePatternFilter, ResourceType,
)

from pyclient import Refused, check

OFFSETS = {"earliest": OffsetSpec.EARLIEST, "latest": OffsetSpec.LATEST}
PREFERRED = 0


class Operations:
    """Without `alter_configs`, which sends the configurations that the caller leaves out as well."""

    refusals = errors.BrokerResponseError

    def __init__(self, bootstrap):
        self._client = KafkaAdminClient(bootstrap_servers=bootstrap)

    def describe_cluster(self):
        return [f"{broker['host']}:{broker['port']}" for broker in self._client.describe_cluster()["brokers"]]

    def create_topic(self, topic, partitions, configs):
        self._client.create_topics({topic: {"num_partitions": partitions, "replication_factor": 1, "configs": configs}})

    def delete_topic(self, topic):
        self._client.delete_topics([topic])

    def list_topics(self):
        return self._client.list_topics()

    def describe_topic(self, topic):
        (description,) = self._client.describe_topics([topic])
        check(description["error_code"])
        return len(description["partitions"])

    def create_partitions(self, topic, partitions):
        self._client.create_partitions({topic: partitions})

    def describe_configs(self, topic, names):
        answer = self._client.describe_configs([ConfigResource("TOPIC", topic, names)], config_filter="all")
        configs = answer["topic"][topic]
        if not configs:
            raise Refused(None)
        return {name: config["value"] for name, config in configs.items()}

    def incremental_alter_configs(self, topic, set, delete):
        changes = {**set, **{name: (AlterConfigOp.DELETE, None) for name in delete}}
        # What it does not know, it would refuse by itself.
        answer = self._client.alter_configs([ConfigResource("TOPIC", topic, changes)], raise_on_unknown=False)
        if answer["topic"][topic] != "OK":
            raise Refused(None)

    def list_offsets(self, topic, partition, at):
        asked = TopicPartition(topic, partition)
        return self._client.list_partition_offsets({asked: OFFSETS.get(at, at)})[asked].offset

    def delete_records(self, topic, partition, offset):
        asked = TopicPartition(topic, partition)
        return self._client.delete_records({asked: offset})[asked]["low_watermark"]

    def list_groups(self):
        return [group["group_id"] for group in self._client.list_groups()]

    def describe_group(self, group):
        description = self._client.describe_groups([group])[group]
        return {"state": description["group_state"], "members": len(description["members"])}

    def delete_group(self, group):
        answer = self._client.delete_groups([group])[group]
        if answer != "OK":
            raise Refused(getattr(errors, answer).errno)

    def list_group_offsets(self, group, topic, partition):
        committed = self._client.list_group_offsets({group: None})[group].get(TopicPartition(topic, partition))
        return committed and committed.offset

    def alter_group_offsets(self, group, topic, partition, offset):
        asked = TopicPartition(topic, partition)
        check(self._client.alter_group_offsets(group, {asked: OffsetAndMetadata(offset, "", -1)})[asked].errno)

    def delete_group_offsets(self, group, topic, partition):
        asked = TopicPartition(topic, partition)
        check(self._client.delete_group_offsets(group, [asked])[asked].errno)

    def describe_log_dirs(self, topic):
        return sorted(
            partition["partition_index"]
            for broker in self._client.describe_log_dirs()
            for directory in broker["log_dirs"]
            for described in directory["topics"] if described["name"] == topic
            for partition in described["partitions"]
        )

    def elect_leaders(self, topic, partition):
        answer = self._client.elect_leaders(PREFERRED, {topic: [partition]})
        check(answer.replica_election_results[0].partition_result[0].error_code)

    def describe_acls(self):
        everything = ResourcePatternFilter(ResourceType.ANY, None, ACLResourcePatternType.ANY)
        return self._client.describe_acls(
            ACLFilter(None, None, ACLOperation.ANY, ACLPermissionType.ANY, everything)
        )

    def describe_user_scram_credentials(self, user):
        answer = self._client.describe_user_scram_credentials([user])[user]
        if answer["error"]:
            raise Refused(None)
