"""Drives a share group (KIP-932) and records the responses of its coordinator in a comparable form.

As in consumer_group.py, cases refer to a topic by its suffix, and only steps with a label are recorded. Kafka assigns a
partition after it has initialized the partition's state in the background, so epochs depend on timing and are not compared.
"""

import itertools

import batch
from cases_configs import SET, TOPIC, set_group_configs
from consumer_group import LEAVE, Group, Topics, until
from peer import UNKNOWN_ID

EARLIEST = {"share.auto.offset.reset": "earliest"}


class ShareTopics(Topics):
    def id(self, suffix):
        return self.ids.get(suffix, UNKNOWN_ID)

    def alias(self, topic_id):
        return self.aliases.get(topic_id, str(topic_id))

    def produce(self, suffix, count, partition=0, batch_size=1, **fields):
        """By default each record has its own batch, because row storage does not keep the producer's batch boundaries."""
        for _ in range(count // batch_size):
            self.append(suffix, batch.batch(batch_size, **fields), partition)

    def append(self, suffix, records, partition=0):
        response = self.peer.produce(self.name(suffix), records, partition)
        assert response["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0, response

    def keep_batches(self, suffix):
        """Selects batch storage on the gateway. Kafka always stores batches, and rejects the configuration."""
        configs = [{"Name": "pgqueue.storage.format", "ConfigOperation": SET, "Value": "batches"}]
        resource = {"ResourceType": TOPIC, "ResourceName": self.name(suffix), "Configs": configs}
        self.peer.call("IncrementalAlterConfigs", 1, {"Resources": [resource]})

    def delete_records(self, suffix, offset, partition=0):
        topic = {"Name": self.name(suffix), "Partitions": [{"PartitionIndex": partition, "Offset": offset}]}
        response = self.peer.call("DeleteRecords", 2, {"Topics": [topic], "TimeoutMs": 15_000})
        assert response["Topics"][0]["Partitions"][0]["ErrorCode"] == 0, response


class ShareGroup(Group):
    def __init__(self, topics, suffix, configs=None):
        super().__init__(topics, suffix, exact_epochs=False)
        self.intervals = itertools.count(500)
        if configs:
            self.set_configs(configs)

    def member(self, name, **options):
        return ShareMember(self, name, **options)

    def set_configs(self, configs):
        """A new heartbeat interval in the responses shows when the configurations have taken effect."""
        interval = next(self.intervals)
        set_group_configs(self.peer, self.id, {**configs, "share.heartbeat.interval.ms": interval})
        probe = self.member("probe")
        until("the group configuration", lambda: probe.join(None, ["no such topic"])["HeartbeatIntervalMs"] == interval)
        probe.leave(None)

    def stable(self, topics, *names):
        members = [self.member(name) for name in names]
        for member in members:
            member.join(None, topics)
        self.converge(*members)
        return members

    def converge(self, *members):
        """Sends heartbeats until the members have the same epoch and every subscribed partition is assigned."""
        suffixes = {suffix for member in members for suffix in member.subscription}
        request = {"Topics": [{"Name": self.topics.name(suffix)} for suffix in suffixes], "AllowAutoTopicCreation": False}
        count = sum(len(topic["Partitions"]) for topic in self.peer.call("Metadata", 4, request)["Topics"])

        def is_stable():
            for member in members:
                member.heartbeat(None)
            assigned = set().union(*(member.partitions() for member in members))
            return len(assigned) == count and len({member.epoch for member in members}) == 1

        until(f"{self.suffix} to converge", is_stable)

    def describe(self, label=None, version=1):
        (group,) = self.peer.call("ShareGroupDescribe", version, {"GroupIds": [self.id]})["Groups"]
        group = self.comparable(group)
        self.note(label and f"describe {label} v{version}", group)
        return group

    def comparable(self, group):
        members = {}
        for member in group["Members"]:
            member["SubscribedTopicNames"].sort()
            member["Assignment"] = self.topics.decode(member["Assignment"])
            member["MemberEpoch"] = "current" if member["MemberEpoch"] == group["GroupEpoch"] else "older"
            members[member.pop("MemberId")] = member
        return {**group, "GroupEpoch": group["GroupEpoch"] > 0, "AssignmentEpoch": group["AssignmentEpoch"] > 0, "Members": members}

    def offsets(self, label, partitions=None, version=1):
        """DescribeShareGroupOffsets for {suffix: [partition]}, or for all partitions."""
        topics = partitions and [{"TopicName": self.topics.name(suffix), "Partitions": indexes} for suffix, indexes in partitions.items()]
        (group,) = self.peer.call("DescribeShareGroupOffsets", version, {"Groups": [{"GroupId": self.id, "Topics": topics}]})["Groups"]
        group["Topics"] = self.by_suffix(group["Topics"])
        self.note(label and f"offsets {label} v{version}", group)
        return group

    def alter_offsets(self, label, offsets, **fields):
        """`offsets` is {suffix: {partition: start offset}}."""
        topics = [
            {"TopicName": self.topics.name(suffix),
             "Partitions": [{"PartitionIndex": index, "StartOffset": at} for index, at in starts.items()]}
            for suffix, starts in offsets.items()
        ]
        self.change_offsets(label and f"alter offsets {label}", "AlterShareGroupOffsets", {"Topics": topics, **fields})

    def delete_offsets(self, label, *suffixes, **fields):
        topics = [{"TopicName": self.topics.name(suffix)} for suffix in suffixes]
        self.change_offsets(label and f"delete offsets {label}", "DeleteShareGroupOffsets", {"Topics": topics, **fields})

    def change_offsets(self, label, api, body):
        response = self.peer.call(api, 0, {"GroupId": self.id, **body})
        assert label is not None or response["ErrorCode"] == 0, response
        self.note(label, {**response, "Responses": self.by_suffix(response["Responses"])})

    def by_suffix(self, topics):
        return {topic.pop("TopicName").removeprefix(self.topics.name("")): topic for topic in topics}


class ShareMember:
    """Tracks its epoch and assignment as a client does. Keyword arguments of the methods override request fields."""

    def __init__(self, group, name, member_id=None):
        self.group, self.name = group, name
        self.id = name if member_id is None else member_id
        self.epoch, self.subscription, self.assignment = 0, [], {}

    def partitions(self):
        return {(topic, partition) for topic, partitions in self.assignment.items() for partition in partitions}

    def heartbeat(self, label, topics=None, **fields):
        group = self.group
        names = None if topics is None else [group.topics.name(suffix) for suffix in topics]
        body = {"GroupId": group.id, "MemberId": self.id, "MemberEpoch": self.epoch, "SubscribedTopicNames": names, **fields}
        response = group.peer.call("ShareGroupHeartbeat", 1, body)
        assert label is not None or response["ErrorCode"] == 0, response
        if response["Assignment"] is not None:
            self.assignment = response["Assignment"] = group.topics.decode(response["Assignment"])
        epoch = response["MemberEpoch"]
        comparable = epoch if epoch <= 0 else "unchanged" if epoch == body["MemberEpoch"] else "new"
        group.note(label and f"{self.name}: {label}", {**response, "MemberEpoch": comparable})
        if response["ErrorCode"] == 0:
            self.epoch = epoch
            self.subscription = self.subscription if topics is None else topics
        return response

    def join(self, label, topics, **fields):
        return self.heartbeat(label, topics, MemberEpoch=0, **fields)

    def leave(self, label, **fields):
        return self.heartbeat(label, MemberEpoch=LEAVE, **fields)
