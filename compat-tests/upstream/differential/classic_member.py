"""A member that uses JoinGroup, SyncGroup, Heartbeat and LeaveGroup in a `consumer_group.Group`."""

import struct

import codec
from consumer_group import REBALANCE_TIMEOUT_MS, until

MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS = 79, 27
NEWEST_EMBEDDED_VERSION = 3


def encode(kind, version, fields):
    """A message of the embedded consumer protocol. `kind` is Subscription or Assignment."""
    writer = codec.Writer(min(version, NEWEST_EMBEDDED_VERSION), flexible=False)
    writer.fields(codec.definition("ConsumerProtocol", kind)["fields"], fields)
    return struct.pack(">h", version) + bytes(writer.out)


def by_name(topics, assignment):
    return [{"Topic": topics.name(suffix), "Partitions": partitions} for suffix, partitions in assignment.items()]


def subscription(topics, suffixes, owned=None, version=3, **fields):
    names = [topics.name(suffix) for suffix in suffixes]
    return encode("Subscription", version, {"Topics": names, "OwnedPartitions": by_name(topics, owned or {}), **fields})


def assignment(topics, partitions, version=3, **fields):
    return encode("Assignment", version, {"AssignedPartitions": by_name(topics, partitions), **fields})


def decode_assignment(topics, data):
    """The assignment in a form that is independent of its order. Empty and malformed assignments are returned as bytes."""
    try:
        version = codec.Reader(data, 0, flexible=False).fixed(">h")
        reader = codec.Reader(data[2:], max(0, min(version, NEWEST_EMBEDDED_VERSION)), flexible=False)
        fields = reader.fields(codec.definition("ConsumerProtocol", "Assignment")["fields"])
    except codec.Malformed:
        return data
    prefix = topics.name("")
    partitions = {topic["Topic"].removeprefix(prefix): sorted(topic["Partitions"]) for topic in fields["AssignedPartitions"]}
    return {"Version": version, "Partitions": partitions, "UserData": fields["UserData"], "Rest": reader.data[reader.at :]}


def describe_classic(group, label, version=6):
    """DescribeGroups."""
    (described,) = group.peer.call("DescribeGroups", version, {"Groups": [group.id]})["Groups"]
    for member in described["Members"]:
        member["MemberAssignment"] = decode_assignment(group.topics, member["MemberAssignment"])
    described["Members"] = {member.pop("MemberId"): member for member in described["Members"]}
    group.note(label and f"describe classic {label} v{version}", described)
    return described


def wait_for_state(group, state):
    until(f"{group.suffix} to be {state}", lambda: describe_classic(group, None)["GroupState"] == state)


class ClassicMember:
    """Keyword arguments of the methods override request fields."""

    def __init__(self, group, name, topics, instance=None, member_id="", **join_fields):
        """A consumer group accepts any `member_id`, which lets a case fix the member order of the range assignor."""
        self.group, self.name, self.topics, self.instance = group, name, topics, instance
        self.id, self.generation, self.assignment = member_id, -1, {}
        self.join_fields = join_fields

    def join_request(self, owned=None, metadata=None, protocols=("range",), **fields):
        if metadata is None:
            metadata = subscription(self.group.topics, self.topics, owned)
        return {
            "GroupId": self.group.id,
            "SessionTimeoutMs": 45_000,
            "RebalanceTimeoutMs": REBALANCE_TIMEOUT_MS,
            "MemberId": self.id,
            "GroupInstanceId": self.instance,
            "ProtocolType": "consumer",
            "Protocols": [{"Name": name, "Metadata": metadata} for name in protocols],
            **self.join_fields,
            **fields,
        }

    def joined(self, label, version, response):
        if response["ErrorCode"] in (0, MEMBER_ID_REQUIRED) and response["MemberId"] != self.id:
            self.id = response["MemberId"]
            self.group.generated_ids.setdefault(self.id, f"generated for {self.name}")
        if response["ErrorCode"] == 0:
            self.generation = response["GenerationId"]
        response["Members"] = {member.pop("MemberId"): member for member in response["Members"]}
        assert label is not None or response["ErrorCode"] in (0, MEMBER_ID_REQUIRED), response
        self.note(label, version, response)
        return response

    def join(self, label, version=9, **fields):
        """Sends the request again if the server requires a member ID."""
        response = self.join_once(label, version, **fields)
        return self.join_once(label, version, **fields) if response["ErrorCode"] == MEMBER_ID_REQUIRED else response

    def join_once(self, label, version=9, **fields):
        return self.joined(label, version, self.group.peer.call("JoinGroup", version, self.join_request(**fields)))

    def start(self, api, version, body):
        """Sends a request that blocks. Returns a function that waits for the response."""
        connection = self.group.peer.connect()
        connection.request(api, version, body)

        def finish():
            with connection:
                return connection.answer(api, version)[1]

        return finish

    def start_join(self, **fields):
        """Returns a function that takes a label and waits for the response."""
        if not self.id and self.instance is None:
            self.join_once(None, **fields)
        finish = self.start("JoinGroup", 9, self.join_request(**fields))
        return lambda label: self.joined(label, 9, finish())

    def identity(self):
        return {"GroupId": self.group.id, "GenerationId": self.generation, "MemberId": self.id, "GroupInstanceId": self.instance}

    def sync_request(self, assignments=None, **fields):
        """`assignments` maps members to partitions or to raw bytes."""
        encoded = [
            {"MemberId": member.id, "Assignment": value if isinstance(value, bytes) else assignment(self.group.topics, value)}
            for member, value in (assignments or {}).items()
        ]
        return {**self.identity(), "ProtocolType": "consumer", "ProtocolName": "range", "Assignments": encoded, **fields}

    def sync(self, label, assignments=None, version=5, **fields):
        response = self.group.peer.call("SyncGroup", version, self.sync_request(assignments, **fields))
        response["Assignment"] = decode_assignment(self.group.topics, response["Assignment"])
        if isinstance(response["Assignment"], dict):
            self.assignment = response["Assignment"]["Partitions"]
        assert label is not None or response["ErrorCode"] == 0, response
        self.note(label, version, response)
        return response

    def heartbeat(self, label, version=4, **fields):
        response = self.group.peer.call("Heartbeat", version, {**self.identity(), **fields})
        self.note(label, version, response)
        return response["ErrorCode"]

    def leave(self, label, version=5):
        members = [{"MemberId": self.id, "GroupInstanceId": self.instance}]
        body = {"GroupId": self.group.id, "MemberId": self.id, "Members": members}
        self.note(label, version, self.group.peer.call("LeaveGroup", version, body))

    def rejoin(self, label, **fields):
        self.join(label and f"{label}, join", **fields)
        self.sync(label and f"{label}, sync")

    def note(self, label, version, response):
        self.group.note(label and f"{self.name}: {label} v{version}", response)


def form_classic_group(assignments):
    """Forms a stable classic group from one or two members. The first member is the leader."""
    leader, *followers = assignments
    leader.join(None)
    for follower in followers:
        finish = follower.start_join()
        wait_for_state(leader.group, "PreparingRebalance")
        leader.join(None)
        finish(None)
    leader.sync(None, assignments)
    for follower in followers:
        follower.sync(None)
