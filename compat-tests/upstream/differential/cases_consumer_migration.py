"""Online migration between the classic and the consumer protocol, and classic members in consumer groups."""

import struct

from cases_groups import commit, fetch
from classic_member import ClassicMember, assignment, describe_classic, form_classic_group, subscription, wait_for_state
from consumer_group import LEAVE, STATIC_LEAVE, Group, Topics
from peer import versions


def note_type(group, label):
    group.listed(label)
    group.describe(label)
    describe_classic(group, label)


def note_offset(group, label):
    group.ask(f"offset {label}", "OffsetFetch", 9, fetch(9, group.id, {group.topics.name("t"): [0]}))


def classic_group(topics, suffix, instance=None):
    """A stable classic group whose only member owns all four partitions of topic t."""
    group = Group(topics, suffix)
    member = ClassicMember(group, "c", ["t"], instance)
    form_classic_group({member: {"t": [0, 1, 2, 3]}})
    return group, member


def mixed_group(topics, suffix, instance=None):
    """A stable consumer group with the consumer protocol member a and the classic member c."""
    group = Group(topics, suffix)
    a = group.member("a", instance="a")
    classic = ClassicMember(group, "c", ["t"], instance, member_id="" if instance else "c")
    a.join(None, ["t"])
    classic.rejoin(None)
    a.heartbeat(None, owned={})
    classic.rejoin(None)
    assert group.describe()["GroupState"] == "Stable"
    return group, a, classic


def case_consumer_migration_empty(peer):
    topics = Topics(peer, t=4)
    group = Group(topics, "offsets only")
    peer.call("OffsetCommit", 9, commit(group.id, topics.name("t"), 5))
    a = group.member("a")
    for epoch in (1, LEAVE):
        a.send(f"epoch {epoch}", MemberEpoch=epoch)
    a.join("invalid regex", ["t"], SubscribedTopicRegex="(")
    note_type(group, "not converted")
    a.join("join", ["t"])
    note_type(group, "converted")
    note_offset(group, "converted")
    a.leave(None)
    classic = ClassicMember(group, "c", ["t"])
    for label, step in (("heartbeat", classic.heartbeat), ("sync", classic.sync), ("leave", classic.leave)):
        step(f"{label} in the empty consumer group")
    classic.join("session timeout too short", SessionTimeoutMs=1)
    note_type(group, "still a consumer group")
    classic.join("join")
    classic.sync("sync", {classic: {"t": [0]}})
    note_type(group, "classic again")
    note_offset(group, "classic again")
    classic.leave("leave")
    a.join("join the empty classic group", ["t"])
    note_type(group, "converted again")
    note_offset(group, "converted again")
    a.leave(None)
    worker = ClassicMember(group, "worker", [], ProtocolType="connect")
    worker.join("another protocol type", metadata=b"opaque")
    worker.sync("sync", {worker: b"\x01"}, ProtocolType="connect")
    note_type(group, "another protocol type")
    a.join("join while it has a member", ["t"])
    note_type(group, "not converted")
    worker.leave("leave")
    a.join("join when it is empty", ["t"])
    note_type(group, "converted from another protocol type")


def case_consumer_migration_round_trip(peer):
    topics = Topics(peer, t=6)
    for style in ("eager", "cooperative"):
        # The instance IDs fix the member order for the range assignor.
        group = Group(topics, style)
        c, d = (ClassicMember(group, name, ["t"], instance=name) for name in "cd")
        form_classic_group({c: {"t": [0, 1, 2]}, d: {"t": [3, 4, 5]}})
        group.ask("commit", "OffsetCommit", 8, commit(group.id, topics.name("t"), 5, member=c.id, generation=c.generation))
        a = group.member("a")
        a.join("upgrade", ["t"])
        note_type(group, "upgraded")
        group.ask("commit before rejoining", "OffsetCommit", 8, commit(group.id, topics.name("t"), 6, member=c.id, generation=c.generation))
        for round_number in range(3):
            for member in (d, c):
                if member.heartbeat(f"round {round_number}"):
                    member.rejoin(f"round {round_number}", owned=member.assignment if style == "cooperative" else None)
            a.acknowledge(f"round {round_number}")
            group.describe(f"round {round_number}")
        a.leave("downgrade")
        note_type(group, "downgraded")
        note_offset(group, "downgraded")
        d.heartbeat("told to rejoin")
        d.leave("leave")
        c.join("join")
        c.sync("sync", {c: {"t": [0, 1, 2, 3, 4, 5]}})
        note_type(group, "stable")
        a.join("second upgrade", ["t"])
        c.leave("the last classic member leaves")
        a.acknowledge("receives everything")
        note_type(group, "fully migrated")


def case_consumer_migration_during_rebalance(peer):
    topics = Topics(peer, t=4)
    group, c = classic_group(topics, "preparing", instance="c")
    d = ClassicMember(group, "d", ["t"], instance="d")
    finish = d.start_join()
    wait_for_state(group, "PreparingRebalance")
    (waiting,) = set(describe_classic(group, None)["Members"]) - {c.id}
    group.generated_ids[waiting] = "generated for d"
    group.member("a").join("upgrade", ["t"])
    finish("the waiting join")
    note_type(group, "upgraded")
    c.heartbeat("told to rejoin")
    c.rejoin("rejoin")
    d.id = waiting
    d.rejoin("rejoin")
    group.describe("rejoined")

    group = Group(topics, "completing")
    c = ClassicMember(group, "c", ["t"], instance="c")
    c.join(None)
    group.member("a").join("upgrade", ["t"])
    note_type(group, "upgraded")
    c.sync("late sync", {c: {"t": [0, 1, 2, 3]}})
    c.rejoin("rejoin")
    group.describe("rejoined")

    group, c = classic_group(topics, "completing with an old assignment", instance="c")
    c.join(None, owned=c.assignment)
    group.member("a").join("upgrade", ["t"])
    note_type(group, "upgraded")

    group = Group(topics, "pending member")
    c = ClassicMember(group, "c", ["t"])
    c.join_once("member ID required")
    group.member("a", instance="a").join("upgrade", ["t"])
    c.rejoin("join with the ID")
    group.describe("joined")


def subscription_variants(topics):
    valid = subscription(topics, ["t"], {"t": [0]}, RackId="rack", GenerationId=1)
    for version in range(4):
        yield f"version {version}", subscription(topics, ["t"], {"t": [0]}, version, RackId="rack")
    yield "version 9 with more fields", subscription(topics, ["t"], version=9) + b"more"
    yield "trailing bytes", valid + b"more"
    yield "user data", subscription(topics, ["t"], UserData=b"state")
    yield "empty rack", subscription(topics, ["t"], RackId="")
    yield "no topics", subscription(topics, [])
    yield "duplicate and unknown topics", subscription(topics, ["t", "t", "unknown"], {"unknown": [0]})
    yield "negative version", struct.pack(">h", -1) + valid[2:]
    yield "empty", b""
    yield "only a version", valid[:2]
    yield "truncated", valid[:-3]
    yield "version 3 with the fields of version 0", valid[:2] + subscription(topics, ["t"], version=0)[2:]
    yield "null topics", struct.pack(">hii", 0, -1, -1)
    yield "too many topics", struct.pack(">hi", 0, (1 << 31) - 1)


def assignment_variants(topics):
    valid = assignment(topics, {"t": [0, 1]})
    yield "version 0", assignment(topics, {"t": [0, 1]}, version=0)
    yield "version 9 with more fields", assignment(topics, {"t": [0, 1]}, version=9) + b"more"
    yield "empty user data", assignment(topics, {"t": [0, 1]}, UserData=b"")
    yield "user data", assignment(topics, {"t": [0, 1]}, UserData=b"state")
    yield "no partitions", assignment(topics, {})
    yield "unknown topic", assignment(topics, {"t": [0], "unknown": [0]})
    yield "unknown partition", assignment(topics, {"t": [0, 9]})
    yield "unsubscribed topic", assignment(topics, {"u": [0]})
    yield "empty", b""
    yield "only a version", valid[:2]
    yield "truncated", valid[:-3]
    yield "negative version", struct.pack(">h", -1) + valid[2:]


def case_consumer_migration_embedded_protocol(peer):
    topics = Topics(peer, t=4, u=1)

    def upgrade(suffix, metadata, assigned):
        group = Group(topics, suffix)
        c = ClassicMember(group, "c", ["t"], instance="c")
        c.join(None, metadata=metadata)
        c.sync(None, {c: assigned})
        group.member("a").join("upgrade", ["t"])
        group.listed("afterward")
        group.describe("afterward")
        c.heartbeat("afterward")

    for label, metadata in subscription_variants(topics):
        upgrade(f"subscription, {label}", metadata, {"t": [0, 1]})
        group = Group(topics, f"join, {label}")
        group.stable(["u"], "a")
        c = ClassicMember(group, "c", ["t"], member_id="c")
        c.rejoin("join", metadata=metadata)
        group.describe("afterward")
    for label, assigned in assignment_variants(topics):
        upgrade(f"assignment, {label}", None, assigned)


def case_consumer_migration_rejected(peer):
    """A rejected heartbeat leaves a classic group as it was."""
    group, c = classic_group(Topics(peer, t=4), "rejected", instance="c")
    a = group.member("a")
    for epoch in (c.generation, LEAVE, STATIC_LEAVE):
        a.send(f"epoch {epoch}", MemberEpoch=epoch, InstanceId="c", MemberId=c.id)
    a.join("unsupported assignor", ["t"], ServerAssignor="sticky")
    a.join("invalid regex", ["t"], SubscribedTopicRegex="(")
    note_type(group, "unchanged")
    c.heartbeat("still stable")


def case_consumer_classic_member_versions(peer):
    topics = Topics(peer, t=4, u=1)
    for version in versions("JoinGroup"):
        group = Group(topics, f"join-v{version}")
        group.stable(["u"], "a")
        c = ClassicMember(group, "c", ["t"])
        if c.join_once("first join", version)["ErrorCode"]:
            group.describe("member ID required")
            c.join_once("second join", version)
        c.sync("sync", version=min(version, 5))
        c.heartbeat("heartbeat", min(version, 4))
        c.join("rejoin", version, owned=c.assignment)
        group.describe("joined")
        c.leave("leave", min(version, 5))
        c.leave("leave again", min(version, 5))
        group.describe("left")


def case_consumer_classic_member_errors(peer):
    topics = Topics(peer, t=4)
    group, a, c = mixed_group(topics, "errors", instance="c")
    for label, fields in (
        ("unknown member", {"MemberId": "unknown", "GroupInstanceId": None}),
        ("unknown instance ID", {"GroupInstanceId": "unknown"}),
        ("wrong member ID", {"MemberId": "unknown"}),
        ("instance ID omitted", {"GroupInstanceId": None}),
        ("older generation", {"GenerationId": c.generation - 1}),
        ("newer generation", {"GenerationId": c.generation + 1}),
        ("consumer protocol member", {"MemberId": a.id, "GroupInstanceId": None, "GenerationId": a.epoch}),
    ):
        c.heartbeat(f"heartbeat, {label}", **fields)
        c.sync(f"sync, {label}", **fields)
    for field, value in (("ProtocolType", "connect"), ("ProtocolType", None), ("ProtocolName", "sticky"), ("ProtocolName", None)):
        c.sync(f"sync with {field} {value}", **{field: value})
    c.sync("sync with assignments", {c: {"t": [0]}})
    c.join("unknown instance ID", GroupInstanceId="unknown")
    c.join("wrong member ID", MemberId="unknown")
    for member in (c, ClassicMember(group, "new", ["t"])):
        member.join_once("another protocol type", ProtocolType="connect")
        member.join_once("no protocol type", ProtocolType="")
        member.join_once("no protocols", protocols=())
        member.join_once("no common protocol", protocols=("sticky",))
        member.join_once("session timeout too short", SessionTimeoutMs=1)
        member.join_once("session timeout too long", SessionTimeoutMs=1 << 30)
    group.describe("unchanged")
    d = ClassicMember(group, "d", ["t"], member_id="d")
    d.join("the first protocol is chosen", protocols=("sticky", "range"))
    d.sync("sync with the common protocol")
    d.sync("sync with the first protocol", ProtocolName="sticky")
    c.sync("sync after the target changed")
    a.leave("downgrade")
    note_type(group, "downgraded")


def case_consumer_classic_leave_group(peer):
    """Administrators use LeaveGroup to remove members of either protocol."""
    topics = Topics(peer, t=4)
    for label, identities in (
        ("no members", []),
        ("unknown members", [("unknown", None), ("", None), ("", "unknown"), ("unknown", "a")]),
        ("classic member", [("c", None)]),
        ("classic member twice", [("c", None), ("c", None)]),
        ("consumer member by ID", [("a", None)]),
        ("consumer member by instance ID", [("", "a")]),
        ("both and an unknown member", [("a", "a"), ("unknown", None), ("c", None)]),
    ):
        group, a, c = mixed_group(topics, label)
        members = [{"MemberId": member_id, "GroupInstanceId": instance} for member_id, instance in identities]
        group.ask("leave", "LeaveGroup", 5, {"GroupId": group.id, "Members": members})
        note_type(group, "afterward")
        a.heartbeat("afterward")
        c.heartbeat("afterward")


def case_consumer_migration_static(peer):
    topics = Topics(peer, t=4, u=1)
    group, c = classic_group(topics, "only member", instance="i")
    a = group.member("a", instance="i")
    a.join("replaces the classic member", ["t"], ServerAssignor=None)
    note_type(group, "upgraded")
    c.heartbeat("replaced")
    a.leave(None, STATIC_LEAVE)
    d = ClassicMember(group, "d", ["t"], instance="i")
    d.rejoin("replaces the consumer member")
    d.heartbeat("no rebalance")
    note_type(group, "downgraded")
    a.send("replaced", MemberEpoch=1)

    for label, subscribed in (("same topics", ["t"]), ("other topics", ["t", "u"])):
        group, a, c = mixed_group(topics, f"last consumer member, {label}", instance="c")
        d = ClassicMember(group, "d", subscribed, instance="a")
        d.rejoin("replaces an active member")
        note_type(group, "downgraded")
        c.heartbeat("afterward")
        d.heartbeat("afterward")

    group, a, c = mixed_group(topics, "classic member restarts", instance="c")
    d = ClassicMember(group, "d", ["t"], instance="c")
    d.rejoin("replaces the classic member")
    c.heartbeat("replaced")
    c.join("replaced")
    a.heartbeat("unaffected")
    group.describe("replaced")
    b = group.member("b", instance="c")
    b.join("replaces the classic member", ["t"])
    d.heartbeat("replaced")
    group.describe("no classic members")
    ClassicMember(group, "e", ["t"], instance="c").rejoin("replaces one of two consumer members")
    b.send("replaced")
    note_type(group, "mixed again")
    a.leave("leave temporarily", STATIC_LEAVE)
    note_type(group, "not downgraded")


def case_consumer_migration_same_member_id(peer):
    """A member changes its protocol and keeps its member ID."""
    topics = Topics(peer, t=4)
    group, _, c = mixed_group(topics, "to consumer")
    group.member("c").join("join", ["t"])
    c.heartbeat("classic heartbeat")
    note_type(group, "afterward")

    group = Group(topics, "to classic")
    group.stable(["t"], "a", "b")
    ClassicMember(group, "b", ["t"], member_id="b").rejoin("join")
    note_type(group, "afterward")
