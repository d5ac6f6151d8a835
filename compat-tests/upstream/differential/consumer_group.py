"""Drives a group with the consumer protocol (KIP-848) and records the responses in a comparable form.

Cases refer to a topic by its suffix, and to an assignment as {suffix: [partition]}. A step with a label is recorded and
compared. A step without a label only prepares the next one.
"""

import itertools

from cases_configs import set_group_configs
from cases_groups import NOT_YET
from peer import PATIENCE, UNKNOWN_ID
from harness.wait import wait_for

LEAVE, STATIC_LEAVE = -1, -2
REBALANCE_TIMEOUT_MS = 60_000
EPOCH_FIELDS = ("MemberEpoch", "GroupEpoch", "AssignmentEpoch")


def until(what, condition, interval=0.02):
    """Polls until `condition` returns a true value, and returns that value."""
    return wait_for(what, condition, PATIENCE, interval)


class Topics:
    """The topics of a case. Each change returns when the group coordinator has seen it."""

    def __init__(self, peer, **partitions):
        self.peer = peer
        self.ids, self.aliases = {}, {}
        self.probes = itertools.count()
        for suffix, count in partitions.items():
            self.create(suffix, count)

    def name(self, suffix):
        return self.peer.name_of(suffix)

    def create(self, suffix, partitions):
        name = self.peer.topic(suffix, partitions)
        # A recreated topic has a new ID and therefore a new alias.
        alias = f"{suffix} again" if suffix in self.ids else suffix
        self.ids[alias] = self.peer.ids[name]
        self.aliases[self.ids[alias]] = alias
        self.wait_for_coordinator(suffix, partitions)

    def grow(self, suffix, partitions):
        topic = {"Name": self.name(suffix), "Count": partitions, "Assignments": None}
        response = self.peer.call("CreatePartitions", 3, {"Topics": [topic], "TimeoutMs": 15_000})
        assert response["Results"][0]["ErrorCode"] == 0, response
        self.wait_for_coordinator(suffix, partitions)

    def delete(self, suffix):
        response = self.peer.call("DeleteTopics", 5, {"TopicNames": [self.name(suffix)], "TimeoutMs": 15_000})
        assert response["Responses"][0]["ErrorCode"] == 0, response
        self.wait_for_coordinator(suffix, 0)

    def wait_for_coordinator(self, suffix, partitions):
        """Kafka's coordinator learns of a change later than Metadata does, so a member of another group watches for it."""
        probe = Group(self, f"probe-{next(self.probes)}").member("probe")
        probe.join(None, [suffix])

        def has_seen():
            probe.heartbeat(None)
            return probe.partition_count() == partitions

        until(f"the coordinator to see {partitions} partitions of {suffix}", has_seen)
        probe.leave(None)

    def encode(self, assignment):
        return [{"TopicId": self.ids.get(alias, UNKNOWN_ID), "Partitions": partitions} for alias, partitions in assignment.items()]

    def decode(self, assignment):
        topics = assignment["TopicPartitions"]
        decoded = {self.aliases.get(topic["TopicId"], str(topic["TopicId"])): sorted(topic["Partitions"]) for topic in topics}
        assert len(decoded) == len(topics), f"a topic is listed twice: {topics}"
        for topic in topics:
            if "TopicName" in topic:
                assert topic["TopicName"] == self.name(self.aliases[topic["TopicId"]].removesuffix(" again")), topic
        return dict(sorted(decoded.items()))


class Group:
    def __init__(self, topics, suffix, version=1, assignor="range", exact_epochs=True):
        """`assignor` is the default of the members. Only the result of `range` is fully defined.

        Without `exact_epochs`, descriptions compare each epoch with the group epoch instead of recording its value.
        """
        self.topics, self.peer, self.suffix = topics, topics.peer, suffix
        self.version, self.assignor, self.exact_epochs = version, assignor, exact_epochs
        self.id = self.peer.name_of(suffix)
        self.generated_ids = {}
        self.steps = itertools.count(1)
        until(f"the coordinator of {suffix}", self.has_coordinator)

    def has_coordinator(self):
        """A new Kafka broker creates its offsets topic on the first FindCoordinator request, and then loads it."""
        found = self.peer.call("FindCoordinator", 3, {"Key": self.id, "KeyType": 0})
        return found["ErrorCode"] == 0 and self.describe()["ErrorCode"] not in NOT_YET

    def member(self, name, **options):
        return Member(self, name, **options)

    def stable(self, topics, *names, **fields):
        """Members that have joined and own their target assignments."""
        members = [self.member(name) for name in names]
        for member in members:
            member.join(None, topics, **fields)
        self.converge(*members)
        return members

    def note(self, label, value):
        if label is not None:
            self.peer.note(f"{self.suffix} #{next(self.steps)} {label}", self.with_aliases(value))

    def ask(self, label, api, version, body):
        response = self.peer.call(api, version, body)
        self.note(label and f"{label} v{version}", response)
        return response

    def with_aliases(self, value):
        """Replaces the member IDs that the server generated."""
        if isinstance(value, dict):
            return {self.with_aliases(key): self.with_aliases(inner) for key, inner in value.items()}
        if isinstance(value, list):
            return [self.with_aliases(inner) for inner in value]
        return self.generated_ids.get(value, value) if isinstance(value, str) else value

    def describe(self, label=None, version=1):
        (group,) = self.peer.call("ConsumerGroupDescribe", version, {"GroupIds": [self.id]})["Groups"]
        group = self.comparable(group)
        self.note(label and f"describe {label} v{version}", group)
        return group

    def comparable(self, group):
        members = {}
        for member in group["Members"]:
            member["SubscribedTopicNames"].sort()
            for field in ("Assignment", "TargetAssignment"):
                member[field] = self.topics.decode(member[field])
            members[member.pop("MemberId")] = member
        if not self.exact_epochs:
            current = group["GroupEpoch"]
            for owner, field in itertools.product([group, *members.values()], EPOCH_FIELDS):
                if owner.get(field, 0) > 0:
                    owner[field] = "current" if owner[field] == current else "older" if owner[field] < current else "newer"
        return {**group, "Members": members}

    def converge(self, *members, condition=lambda: True):
        """Sends heartbeats until the group is stable and `condition` holds. No partition may have two owners meanwhile."""

        def is_stable():
            acknowledged = [member.assignment for member in members]
            for member in members:
                member.acknowledge(None)
                owned = [partition for other in members for partition in other.partitions()]
                assert len(owned) == len(set(owned)), f"a partition has two owners: {sorted(owned)}"
            # Unlike Kafka, the gateway repeats an assignment that stays unacknowledged for a heartbeat interval.
            is_acknowledged = acknowledged == [member.assignment for member in members]
            return is_acknowledged and condition() and self.describe()["GroupState"] == "Stable"

        until(f"{self.suffix} to converge", is_stable, interval=0.01)

    def listed(self, label):
        """Records the group's entry in ListGroups, which shows its type."""
        groups = self.peer.call("ListGroups", 5, {})["Groups"]
        self.note(f"listed {label}", [group for group in groups if group["GroupId"] == self.id])

    def configure(self, heartbeat_interval_ms, **configs):
        """Sets `consumer.*` configurations. The heartbeat interval in responses shows when they have taken effect."""
        configs["heartbeat_interval_ms"] = heartbeat_interval_ms
        set_group_configs(self.peer, self.id, {"consumer." + name.replace("_", "."): value for name, value in configs.items()})
        probe = self.member("probe")
        until("the group configuration", lambda: probe.join(None, [])["HeartbeatIntervalMs"] == heartbeat_interval_ms)
        probe.leave(None)


class Member:
    """Tracks its epoch and assignment as a client does. Keyword arguments of the methods override request fields."""

    def __init__(self, group, name, instance=None, member_id=None):
        self.group, self.name, self.instance = group, name, instance
        self.id = name if member_id is None else member_id
        self.epoch, self.assignment = 0, {}

    def partitions(self):
        return {(topic, partition) for topic, partitions in self.assignment.items() for partition in partitions}

    def partition_count(self):
        return len(self.partitions())

    def send(self, label, topics=None, owned=None, **fields):
        """Sends a heartbeat and ignores the response, as if it were lost."""
        group = self.group
        body = {
            "GroupId": group.id,
            "MemberId": self.id,
            "MemberEpoch": self.epoch,
            "InstanceId": self.instance,
            "SubscribedTopicNames": None if topics is None else [group.topics.name(suffix) for suffix in topics],
            "TopicPartitions": None if owned is None else group.topics.encode(owned),
            **fields,
        }
        response = group.peer.call("ConsumerGroupHeartbeat", group.version, body)
        if response["Assignment"] is not None:
            response["Assignment"] = group.topics.decode(response["Assignment"])
        if not body["MemberId"] and response["MemberId"]:
            group.generated_ids[response["MemberId"]] = f"generated for {self.name}"
        assert label is not None or response["ErrorCode"] == 0, response
        group.note(label and f"{self.name}: {label} v{group.version}", response)
        return response

    def heartbeat(self, label, topics=None, owned=None, **fields):
        response = self.send(label, topics, owned, **fields)
        if response["ErrorCode"] == 0:
            self.id, self.epoch = response["MemberId"], response["MemberEpoch"]
            if response["Assignment"] is not None:
                self.assignment = response["Assignment"]
        return response

    def acknowledge(self, label, **fields):
        """Reports the last assignment as owned, which confirms that all other partitions are revoked."""
        return self.heartbeat(label, owned=self.assignment, **fields)

    def join(self, label, topics, **fields):
        defaults = {"MemberEpoch": 0, "RebalanceTimeoutMs": REBALANCE_TIMEOUT_MS, "ServerAssignor": self.group.assignor}
        return self.heartbeat(label, topics, {}, **{**defaults, **fields})

    def leave(self, label, epoch=LEAVE, **fields):
        return self.heartbeat(label, MemberEpoch=epoch, **fields)
