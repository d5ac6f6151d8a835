"""ShareGroupHeartbeat: membership, epochs, assignments and conflicts with the other group types."""

import collections
import time

from cases_groups import commit, fetch
from cases_transactions import Producer
from classic_member import ClassicMember, describe_classic, form_classic_group
from consumer_group import Group, until
from peer import EXPIRY_MS
from share_group import ShareGroup, ShareTopics


def case_share_invalid_heartbeats(peer):
    topics = ShareTopics(peer)
    for label, subscribed, fields in (
        ("empty group ID", ["t"], {"GroupId": ""}),
        ("blank group ID", ["t"], {"GroupId": " "}),
        ("empty member ID", ["t"], {"MemberId": ""}),
        ("blank member ID", ["t"], {"MemberId": " "}),
        ("member ID of 36 characters", ["t"], {"MemberId": "m" * 36}),
        ("member ID of 37 characters", ["t"], {"MemberId": "m" * 37}),
        ("empty rack", ["t"], {"RackId": ""}),
        ("null subscription", None, {}),
        ("empty subscription", [], {}),
        ("invalid topic name", ["a b"], {}),
        ("duplicate topic", ["t", "t"], {}),
        ("epoch 1", ["t"], {"MemberEpoch": 1}),
        ("epoch -1", None, {"MemberEpoch": -1}),
        ("epoch -2", None, {"MemberEpoch": -2}),
    ):
        group = ShareGroup(topics, label)
        group.member("a").heartbeat("first heartbeat", subscribed, **fields)
        group.describe("afterward")


def case_share_membership(peer):
    group = ShareGroup(ShareTopics(peer, t=2, u=1), "members")
    (a,) = group.stable(["t"], "a")
    group.describe("one member")
    a.heartbeat("unchanged")
    a.heartbeat("repeats the subscription", ["t"])
    a.heartbeat(None, RackId="rack")
    group.converge(a)
    group.describe("with a rack")
    a.heartbeat("future epoch", MemberEpoch=a.epoch + 1)
    group.describe("after a future epoch")
    a.join("joins again", ["t"])
    group.member("unknown").heartbeat("heartbeat", MemberEpoch=a.epoch)
    group.member("unknown").leave("leave")
    for subscription in (["t", "u"], ["u", "missing"], []):
        previous = a.epoch
        a.heartbeat(None, subscription)
        group.converge(a)
        group.describe(f"subscribed to {subscription}")
    a.heartbeat("previous epoch", MemberEpoch=previous)
    a.heartbeat("old epoch", MemberEpoch=previous - 1)
    a.leave("leave")
    a.leave("leave again")
    group.describe("empty")


def case_share_assignment(peer):
    """The assignor may choose any partitions, so the case compares how many each member and each partition has."""
    topics = ShareTopics(peer, one=1, three=3, four=4)
    for subscription in (["one"], ["three"], ["four"], ["one", "three"]):
        group, members = ShareGroup(topics, "+".join(subscription)), []
        for name in "abcdef":
            members.append(group.member(name))
            members[-1].join(None, subscription)
            group.converge(*members)
            readers = collections.Counter(partition for member in members for partition in member.partitions())
            shape = {"partitions": sorted(len(member.partitions()) for member in members), "readers": sorted(readers.values())}
            group.note(f"{len(members)} members", shape)
    group = ShareGroup(topics, "different subscriptions")
    a, b = group.member("a"), group.member("b")
    a.join(None, ["one"])
    b.join(None, ["three"])
    group.converge(a, b)
    group.describe("two members")


def case_share_topic_changes(peer):
    topics = ShareTopics(peer, t=1)
    group = ShareGroup(topics, "changes")
    (a,) = group.stable(["t", "later"], "a")
    for label, change in (
        ("created", lambda: topics.create("later", 1)),
        ("grown", lambda: topics.grow("t", 3)),
        ("deleted", lambda: topics.delete("t")),
        ("recreated", lambda: topics.create("t", 2)),
    ):
        change()
        group.converge(a)
        group.describe(label)


def case_share_group_size(peer):
    """The limit comes from broker.properties."""
    group = ShareGroup(ShareTopics(peer), "full")
    members = group.stable(["missing"], *"abcdefgh")
    group.member("i").join("ninth member", ["missing"])
    members[0].join("existing member", ["missing"])
    members[1].leave(None)
    group.member("i").join("after a member left", ["missing"])


def case_share_session_timeout(peer):
    group = ShareGroup(ShareTopics(peer, t=2), "timeout", {"share.session.timeout.ms": EXPIRY_MS})
    a, b = group.stable(["t"], "a", "b")
    started = time.monotonic()
    b.heartbeat(None)
    until("b to expire", lambda: a.heartbeat(None) and len(group.describe()["Members"]) == 1, interval=0.1)
    group.note("not before the timeout", time.monotonic() - started >= EXPIRY_MS / 1000)
    group.converge(a)
    group.describe("without b")
    b.heartbeat("expired")


def case_share_joins_other_group_types(peer):
    topics = ShareTopics(peer, t=1)
    others = {suffix: Group(topics, suffix) for suffix in ("consumer", "empty consumer", "classic", "empty classic", "offsets only")}
    others["consumer"].stable(["t"], "c")
    others["empty consumer"].stable(["t"], "c")[0].leave(None)
    for suffix in ("classic", "empty classic"):
        classic = ClassicMember(others[suffix], "c", ["t"])
        form_classic_group({classic: {"t": [0]}})
    classic.leave(None)
    peer.call("OffsetCommit", 9, commit(others["offsets only"].id, topics.name("t")))
    for suffix in others:
        group = ShareGroup(topics, suffix)
        group.member("a").join("join", ["missing"])
        group.member("a").heartbeat("heartbeat", MemberEpoch=1)
        group.member("a").leave("leave")
        group.describe("group")
        group.offsets("of all partitions")
        group.alter_offsets("t", {"t": {0: 0}})
        group.delete_offsets("t", "t")
        group.listed("afterward")


def case_share_rejects_other_group_types(peer):
    topics = ShareTopics(peer, t=1)
    name = topics.name("t")
    for suffix in ("stable", "empty"):
        (a,) = ShareGroup(topics, suffix).stable(["t"], "a")
        if suffix == "empty":
            a.leave(None)
        group = Group(topics, suffix)
        group.member("c").join("consumer join", ["t"])
        group.member("a").leave("consumer leave")
        group.describe("as a consumer group")
        for version in (5, 6):
            describe_classic(group, "group", version)
        join = {"SessionTimeoutMs": 10_000, "ProtocolType": "consumer", "Protocols": [{"Name": "range", "Metadata": b""}]}
        member = {"GroupId": group.id, "MemberId": "a", "GenerationId": 1}
        for label, api, version, body in (
            ("classic join", "JoinGroup", 3, {"GroupId": group.id, **join}),
            ("classic sync", "SyncGroup", 3, member),
            ("classic heartbeat", "Heartbeat", 4, member),
            ("classic leave", "LeaveGroup", 2, {"GroupId": group.id, "MemberId": "a"}),
            ("commit", "OffsetCommit", 9, commit(group.id, name)),
            ("old commit", "OffsetCommit", 8, commit(group.id, name)),
            ("member's commit", "OffsetCommit", 9, commit(group.id, name, member="a", generation=1)),
            ("fetch offsets", "OffsetFetch", 9, fetch(9, group.id, {name: [0]})),
            ("delete offsets", "OffsetDelete", 0, {"GroupId": group.id, "Topics": [{"Name": name, "Partitions": [{"PartitionIndex": 0}]}]}),
        ):
            group.ask(label, api, version, body)
        producer = Producer(peer, suffix)
        producer.add_group(3, group.id)
        group.note("transactional commit", producer.commit_offset(3, group.id, name))
        producer.end(3, False)
        group.listed("afterward")
