"""ConsumerGroupHeartbeat: membership, request validation, epochs and reconciliation."""

from consumer_group import LEAVE, REBALANCE_TIMEOUT_MS, STATIC_LEAVE, Group, Topics
from peer import versions

MAX_SIZE = 8  # group.consumer.max.size in broker.properties


def groups(topics, suffix):
    return (Group(topics, f"{suffix}-v{version}", version) for version in versions("ConsumerGroupHeartbeat"))


def case_consumer_join_and_leave(peer):
    for group in groups(Topics(peer, t=3), "alone"):
        a = group.member("a")
        a.join("join", ["t"], RackId="rack-1")
        group.describe("joined")
        a.heartbeat("minimal")
        a.acknowledge("acknowledge")
        a.heartbeat("new rack", RackId="rack-2")
        a.heartbeat("new rebalance timeout", RebalanceTimeoutMs=30_000)
        group.describe("updated")
        a.join("rejoin", ["t"])
        group.describe("rejoined")
        epoch = a.epoch
        a.leave("leave")
        group.describe("left")
        a.send("leave again", MemberEpoch=LEAVE)
        a.send("heartbeat after leaving", MemberEpoch=epoch)
        a.join("join again", ["t"])
        group.describe("joined again")
        a.leave("leave with other fields", topics=["other"], owned={"t": [0]}, RackId="rack-3", RebalanceTimeoutMs=1)
        group.describe("left again")


def case_consumer_member_ids(peer):
    topics = Topics(peer, t=2)
    group = Group(topics, "generated", version=0)
    first, second = group.member("first", member_id=""), group.member("second", member_id="")
    first.join("join", ["t"])
    first.acknowledge("acknowledge")
    second.join("join", [])
    group.note("distinct IDs", first.id != second.id)
    group.describe("generated IDs")
    first.leave("leave")
    group.member("blank", member_id=" ").join("join", [])
    for label, text in (("NUL", "a\0b"), ("emoji", "\U0001f600"), ("padded", " a "), ("no-break space", "\u00a0"), ("long", "x" * 3000)):
        group = Group(topics, label)
        member = group.member("a", member_id=text, instance=text)
        member.join("join", ["t", text], RackId=text)
        member.acknowledge("acknowledge")
        group.describe("joined")
        member.leave("leave")
    for label, suffix in (("NUL", "a\0b"), ("emoji", "\U0001f600"), ("255 characters", "x" * (255 - len(peer.name_of(""))))):
        group = Group(topics, suffix)
        group.member("a").join(f"group ID with {label}", ["t"])
        group.describe("joined")


def invalid_joins(version):
    for label, blank in (("empty", ""), ("blank", " \t"), ("control character", "\x01")):
        yield f"{label} group ID", {"GroupId": blank}
        yield f"{label} instance ID", {"InstanceId": blank}
        yield f"{label} rack ID", {"RackId": blank}
        if version >= 1:
            yield f"{label} member ID", {"MemberId": blank}
    yield "no rebalance timeout", {"RebalanceTimeoutMs": -1}
    yield "null partitions", {"TopicPartitions": None}
    yield "no subscription", {"SubscribedTopicNames": None}
    yield "epoch -3", {"MemberEpoch": -3}
    yield "minimum epoch", {"MemberEpoch": -(1 << 31)}
    yield "static leave without instance ID", {"MemberEpoch": STATIC_LEAVE}
    for assignor in ("sticky", "", "RANGE", " range", "org.apache.kafka.coordinator.group.assignor.RangeAssignor"):
        yield f"assignor {assignor!r}", {"ServerAssignor": assignor}
    yield "unsupported assignor and empty rack ID", {"ServerAssignor": "sticky", "RackId": ""}
    if version >= 1:
        yield "invalid regex", {"SubscribedTopicRegex": "("}
        yield "invalid regex and unsupported assignor", {"SubscribedTopicRegex": "(", "ServerAssignor": "sticky"}


def send_invalid_joins(member):
    for label, fields in invalid_joins(member.group.version):
        member.join(label, ["t", "u"], **fields)
    for label, owned in (("owned partitions", {"t": [0]}), ("owned topic without partitions", {"t": []})):
        member.join(label, ["t", "u"], TopicPartitions=member.group.topics.encode(owned))


def case_consumer_invalid_requests(peer):
    topics = Topics(peer, t=2, u=1)
    for group in groups(topics, "missing"):
        a = group.member("a")
        send_invalid_joins(a)
        for epoch in (1, LEAVE, STATIC_LEAVE):
            a.send(f"epoch {epoch}", MemberEpoch=epoch)
            a.send(f"epoch {epoch} with instance ID", MemberEpoch=epoch, InstanceId="i")
            a.send(f"epoch {epoch} without member ID", MemberEpoch=epoch, MemberId="", InstanceId="i")
        group.describe("not created")
        group.listed("not created")
    for group in groups(topics, "existing"):
        (a,) = group.stable(["t"], "a")
        send_invalid_joins(a)
        send_invalid_joins(group.member("b"))
        for epoch in (a.epoch, LEAVE):
            for field, value in (("MemberId", ""), ("GroupId", ""), ("InstanceId", ""), ("RackId", ""), ("ServerAssignor", "sticky")):
                a.send(f"epoch {epoch} with {field} {value!r}", ["u"], MemberEpoch=epoch, **{field: value})
        group.describe("unchanged")
        a.heartbeat("still a member")


def case_consumer_unusual_requests(peer):
    """Requests that look invalid but that Kafka accepts."""
    topics = Topics(peer, t=2)
    for label, fields in (
        ("zero rebalance timeout", {"RebalanceTimeoutMs": 0}),
        ("negative rebalance timeout", {"RebalanceTimeoutMs": -2}),
        ("maximum rebalance timeout", {"RebalanceTimeoutMs": (1 << 31) - 1}),
        ("no topics", {"SubscribedTopicNames": []}),
        ("no topics or assignor", {"SubscribedTopicNames": [], "ServerAssignor": None}),
        ("duplicate topic", {"SubscribedTopicNames": [topics.name("t")] * 2}),
        ("invalid topic names", {"SubscribedTopicNames": ["", "a b", "..", "x" * 300, topics.name("t")]}),
    ):
        group = Group(topics, label)
        a = group.member("a")
        a.join("join", ["t"], **fields)
        a.acknowledge("acknowledge")
        group.describe("joined")
    group = Group(topics, "owned")
    (a,) = group.stable(["t"], "a")
    for owned in ({}, {"t": []}, {"t": [0]}, {"t": [0, 0, 1]}, {"t": [-1, 7]}, {"unknown": [0]}):
        a.heartbeat(f"owns {owned}", owned=owned)
    group.describe("unchanged")


def case_consumer_assignment_in_response(peer):
    """An unchanged assignment is sent only in response to a full request."""
    for group in groups(Topics(peer, t=2), "full"):
        (a,) = group.stable(["t"], "a")
        for timeout in (-1, REBALANCE_TIMEOUT_MS):
            for topics in (None, ["t"]):
                for owned in (None, {}, a.assignment):
                    a.heartbeat(f"timeout {timeout}, topics {topics}, owned {owned}", topics, owned, RebalanceTimeoutMs=timeout)
        if group.version >= 1:
            a.acknowledge("empty regex in place of topics", SubscribedTopicRegex="", RebalanceTimeoutMs=REBALANCE_TIMEOUT_MS)
        idle = group.member("idle")
        idle.join("empty assignment", ["unknown"])
        idle.heartbeat("minimal")
        a.heartbeat("new epoch with the same assignment")


def case_consumer_epochs(peer):
    for group in groups(Topics(peer, t=2, u=1, v=1), "epochs"):
        (a,) = group.stable(["t"], "a")
        for epoch in (a.epoch, LEAVE):
            group.member("unknown").send(f"epoch {epoch}", MemberEpoch=epoch)
        oldest = a.epoch
        a.heartbeat("second topic", ["t", "u"])
        previous, before = a.epoch, a.assignment
        a.send("third topic, response lost", ["t", "u", "v"], before)
        a.send("previous epoch without partitions")
        a.send("previous epoch with the old partitions", owned=before)
        a.send("previous epoch with no owned partitions", owned={})
        a.send("previous epoch with an unassigned partition", owned={"t": [0, 1, 2]})
        a.send("previous epoch with an unknown topic", owned={"unknown": []})
        a.send("older epoch", owned={}, MemberEpoch=oldest)
        for epoch in (previous + 2, (1 << 31) - 1):
            a.send("future epoch", ["u"], {}, MemberEpoch=epoch)
        group.describe("after fenced requests")
        a.heartbeat("full request with the previous epoch", ["t", "u", "v"], before, RebalanceTimeoutMs=REBALANCE_TIMEOUT_MS)
        a.acknowledge("current epoch")
        a.send("previous epoch after the current one", owned=before, MemberEpoch=previous)
        a.heartbeat("unsubscribe, which starts a revocation", ["t", "u"], a.assignment)
        a.send("previous epoch during the revocation", owned=before, MemberEpoch=previous)
        group.describe("at the end")


def case_consumer_previous_epoch_expires(peer):
    """The previous epoch is no longer valid once the coordinator has reconciled the member again in the current epoch."""
    group = Group(Topics(peer, t=2, u=1), "expires")
    (a,) = group.stable(["t"], "a")
    previous = a.epoch
    a.heartbeat("second topic", ["t", "u"])
    b = group.member("b")
    b.join("join", ["t"])
    a.heartbeat("told to revoke")
    a.send("previous epoch while revoking", owned=a.assignment, MemberEpoch=previous)
    b.send("new epoch, response lost", ["t", "unknown"], {})
    b.send("first retry, response lost", owned={})
    b.send("second retry", owned={})


def case_consumer_handover(peer):
    for group in groups(Topics(peer, t=6), "handover"):
        (a,) = group.stable(["t"], "a")
        b, c = group.member("b"), group.member("c")
        b.join("join", ["t"])
        group.describe("before the revocation")
        a.heartbeat("told to revoke")
        group.describe("revoking")
        a.heartbeat("no report")
        a.heartbeat("still owns everything", owned={"t": [0, 1, 2, 3, 4, 5]})
        a.heartbeat("still owns one revoked partition", owned={"t": [0, 1, 2, 5]})
        b.acknowledge("waits")
        c.join("joins during the revocation", ["t"])
        a.heartbeat("target changed again")
        b.acknowledge("new epoch while waiting")
        group.describe("two changes")
        a.acknowledge("first revocation done")
        b.acknowledge("receives the released part")
        c.acknowledge("receives everything")
        group.describe("second revocation")
        a.send("second revocation done, response lost", owned=a.assignment)
        a.acknowledge("retry")
        b.acknowledge("receives the rest")
        group.describe("stable")
        b.leave("leave")
        group.describe("after a member left")
        c.acknowledge("takes over")
        a.acknowledge("takes over")
        group.describe("stable again")


def case_consumer_interrupted_revocation(peer):
    topics = Topics(peer, t=4)

    def revoking(suffix):
        group = Group(topics, suffix)
        (a,) = group.stable(["t"], "a")
        b = group.member("b")
        b.join(None, ["t"])
        a.heartbeat(None)
        return group, a, b

    group, a, b = revoking("owner leaves")
    a.leave("leave")
    b.heartbeat("receives everything")
    group.describe("afterward")

    group, a, b = revoking("owner rejoins")
    a.join("rejoin", ["t"])
    b.heartbeat("receives its share")
    group.describe("afterward")

    group, a, b = revoking("receiver leaves")
    b.leave("leave")
    a.heartbeat("still owns everything", owned={"t": [0, 1, 2, 3]})
    group.describe("still revoking")
    a.acknowledge("gets the partitions back")
    group.describe("afterward")

    group, a, b = revoking("receiver rejoins")
    b.join("rejoin", ["t"])
    a.heartbeat("full request", ["t"], {"t": [0, 1, 2, 3]}, RebalanceTimeoutMs=REBALANCE_TIMEOUT_MS)
    group.describe("afterward")

    group = Group(topics, "nothing to revoke")
    (a,) = group.stable(["t"], "a")
    b = group.member("b")
    b.join(None, ["t"])
    a.heartbeat("never took the partitions", owned={})
    b.heartbeat("receives its share")
    group.describe("afterward")


def case_consumer_subscription_changes(peer):
    for group in groups(Topics(peer, t=2, u=2), "changes"):
        a, b = group.stable(["t"], "a", "b")
        for label, topics in (("add", ["t", "u"]), ("reorder", ["u", "t"]), ("remove", ["u"]), ("swap", ["t"]), ("clear", [])):
            a.heartbeat(label, topics)
            group.describe(label)
            for _ in range(2):
                b.acknowledge(label)
                a.acknowledge(label)
        a.join("rejoin with other topics", ["t", "u"])
        b.heartbeat("told to revoke")
        b.heartbeat("unsubscribes during the revocation", ["u"])
        group.describe("revoking everything")
        group.converge(a, b)
        group.describe("stable")


def case_consumer_max_size(peer):
    group = Group(Topics(peer, t=1), "full")
    first, *_ = group.stable(["t"], *(f"m{number}" for number in range(MAX_SIZE - 1)))
    static = group.member("static", instance="i")
    static.join("last free place", ["t"])
    extra = group.member("extra")
    extra.join("join", ["t"])
    extra.join("join with an instance ID", ["t"], InstanceId="j")
    extra.send("heartbeat", MemberEpoch=1)
    extra.send("leave", MemberEpoch=LEAVE)
    first.join("rejoin", ["t"])
    static.leave("leave temporarily", STATIC_LEAVE)
    extra.join("the place is reserved", ["t"])
    group.member("replacement", instance="i").join("join", ["t"])
    group.describe("full")
    first.leave("leave")
    extra.join("join after a member left", ["t"])
