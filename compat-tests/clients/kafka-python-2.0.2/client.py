"""kafka-python 2.0.2: years old and still in many images.

It finds out what the server can do in the old way: an ApiVersions v0 request and, in the same
breath, a Metadata v0 request, whose reply it takes for the first if that one goes unanswered.
"""

import sys

if sys.version_info >= (3, 12):
    # The copy of six inside the package has no finder that newer interpreters understand.
    import six.moves

    sys.modules["kafka.vendor.six"] = six
    sys.modules["kafka.vendor.six.moves"] = six.moves

from kafka import KafkaAdminClient, TopicPartition  # noqa: E402
from kafka.admin import (  # noqa: E402
    ACLFilter, ACLOperation, ACLPermissionType, ACLResourcePatternType, ConfigResource, ConfigResourceType, NewPartitions,
    NewTopic, ResourcePatternFilter, ResourceType,
)
from kafka.coordinator.assignors.range import RangePartitionAssignor  # noqa: E402
from kafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor  # noqa: E402
from kafka.errors import BrokerResponseError  # noqa: E402

from kafka_python_client import consume, group, produce  # noqa: E402

from pyclient import EVERYTHING, check, main, operations_of  # noqa: E402

ASSIGNORS = {"range": RangePartitionAssignor, "roundrobin": RoundRobinPartitionAssignor}


class Operations:
    """The admin API, whose answers are mostly those of the server as they came."""

    refusals = BrokerResponseError

    def __init__(self, bootstrap):
        self._client = KafkaAdminClient(bootstrap_servers=bootstrap)

    def describe_cluster(self):
        return [f"{broker['host']}:{broker['port']}" for broker in self._client.describe_cluster()["brokers"]]

    def create_topic(self, topic, partitions, configs):
        self._client.create_topics([NewTopic(topic, partitions, 1, topic_configs=configs)])

    def delete_topic(self, topic):
        self._client.delete_topics([topic])

    def list_topics(self):
        return self._client.list_topics()

    def describe_topic(self, topic):
        (description,) = self._client.describe_topics([topic])
        check(description["error_code"])
        return len(description["partitions"])

    def create_partitions(self, topic, partitions):
        self._client.create_partitions({topic: NewPartitions(partitions)})

    def describe_configs(self, topic, names):
        (answer,) = self._client.describe_configs([ConfigResource(ConfigResourceType.TOPIC, topic, dict.fromkeys(names))])
        code, _message, _type, _name, configs = answer.resources[0]
        check(code)
        return {name: value for name, value, *_ in configs}

    def alter_configs(self, topic, configs):
        check(self._client.alter_configs([ConfigResource(ConfigResourceType.TOPIC, topic, configs)]).resources[0][0])

    def list_groups(self):
        return [name for name, *_ in self._client.list_consumer_groups()]

    def describe_group(self, group):
        (description,) = self._client.describe_consumer_groups([group])
        return {"state": description.state, "members": len(description.members)}

    def delete_group(self, group):
        ((_name, error),) = self._client.delete_consumer_groups([group])
        check(error.errno)

    def list_group_offsets(self, group, topic, partition):
        committed = self._client.list_consumer_group_offsets(group).get(TopicPartition(topic, partition))
        return committed and committed.offset

    def describe_acls(self):
        everything = ResourcePatternFilter(ResourceType.ANY, None, ACLResourcePatternType.ANY)
        return self._client.describe_acls(ACLFilter(None, None, ACLOperation.ANY, ACLPermissionType.ANY, everything))


main(
    {
        **EVERYTHING,
        # Its producer refuses both of these; its consumer shows them.
        "produce": {"null_key_and_value": False, "null_header_values": False},
        # It is older than static members; its other assignor, sticky, is an eager one.
        "group": {"assignors": list(ASSIGNORS), "static": False, "rebalance_events": True},
        "admin": operations_of(Operations),
    },
    produce, consume, group(ASSIGNORS), Operations,
)
