"""Static members of consumer groups."""

from consumer_group import LEAVE, STATIC_LEAVE, Group, Topics
from peer import versions


def static_pair(group, topics=("t",)):
    members = [group.member("a", instance="i"), group.member("b", instance="j")]
    for member in members:
        member.join(None, topics)
    group.converge(*members)
    return members


def case_consumer_static_replacement(peer):
    topics = Topics(peer, t=4, u=2)
    for version in versions("ConsumerGroupHeartbeat"):
        group = Group(topics, f"replaced-v{version}", version)
        a, b = static_pair(group)
        epoch = a.epoch
        a.leave("leave temporarily", STATIC_LEAVE)
        a.leave("leave temporarily again", STATIC_LEAVE)
        group.describe("away")
        a.send("old epoch while away", MemberEpoch=epoch)
        b.heartbeat("unaffected")
        second = group.member("second", instance="i", member_id="" if version == 0 else None)
        second.join("replace", ["t"], RackId="rack")
        b.heartbeat("unaffected")
        group.describe("replaced")
        for old in (epoch, LEAVE, STATIC_LEAVE):
            a.send(f"replaced member with epoch {old}", MemberEpoch=old)
        a.send("replaced member without instance ID", MemberEpoch=epoch, InstanceId=None)
        second.leave(None, STATIC_LEAVE)
        second.join("return with the same member ID", ["t"])
        second.leave(None, STATIC_LEAVE)
        third = group.member("third", instance="i")
        third.join("replace with other topics", ["u"])
        group.converge(third, b)
        group.describe("other topics")
        third.leave("leave permanently")
        group.describe("left")
        b.heartbeat("takes over")
        b.leave(None, STATIC_LEAVE)
        group.describe("only member away")
        b.leave("leave permanently while away")
        group.describe("empty")


def case_consumer_static_errors(peer):
    topics = Topics(peer, t=4)
    for version in versions("ConsumerGroupHeartbeat"):
        group = Group(topics, f"errors-v{version}", version)
        a, b = static_pair(group)
        rival = group.member("rival", instance="i")
        rival.join("unreleased instance ID", ["t"])
        a.join("rejoin with the own unreleased instance ID", ["t"])
        for epoch in (a.epoch, LEAVE, STATIC_LEAVE):
            rival.send(f"unknown member with epoch {epoch}", MemberEpoch=epoch)
            b.send(f"instance ID of another member with epoch {epoch}", MemberEpoch=epoch, InstanceId="i")
            a.send(f"unknown instance ID with epoch {epoch}", MemberEpoch=epoch, InstanceId="unknown")
        a.send("future epoch", MemberEpoch=a.epoch + 1)
        a.heartbeat("instance ID omitted", InstanceId=None)
        group.describe("unchanged")
        a.leave(None, STATIC_LEAVE)
        rival.join("invalid replacement", ["t"], ServerAssignor="sticky")
        if version >= 1:
            rival.join("replacement with an invalid regex", ["t"], SubscribedTopicRegex="(")
        group.describe("not replaced")
        b.leave("leave without instance ID", InstanceId=None)
        group.member("successor", instance="j").join("the instance ID is free", ["t"])
        group.describe("at the end")


def case_consumer_static_during_rebalance(peer):
    topics = Topics(peer, t=6)
    group = Group(topics, "target changes while away")
    a, b = static_pair(group)
    a.leave(None, STATIC_LEAVE)
    c = group.member("c", instance="h")
    c.join("join", ["t"])
    for _ in range(2):
        b.acknowledge("rebalance")
        c.acknowledge("waits for the absent member")
    group.describe("away")
    second = group.member("second", instance="i")
    second.join("replace", ["t"])
    group.converge(second, b, c)
    group.describe("stable")

    group = Group(topics, "leaves while revoking")
    a, b = group.member("a", instance="i"), group.member("b", instance="j")
    a.join(None, ["t"])
    b.join(None, ["t"])
    a.heartbeat("told to revoke")
    a.leave("leave temporarily", STATIC_LEAVE)
    b.heartbeat("receives the revoked partitions")
    group.describe("away")
    group.member("second", instance="i").join("replace", ["t"])
    group.describe("replaced")

    group = Group(topics, "leaves while waiting")
    a, b = group.member("a", instance="i"), group.member("b", instance="j")
    a.join(None, ["t"])
    b.join(None, ["t"])
    b.leave("leave temporarily", STATIC_LEAVE)
    a.heartbeat("told to revoke")
    a.acknowledge("revoked")
    group.describe("away")
    group.member("second", instance="j").join("replace", ["t"])
    group.describe("replaced")


def case_consumer_static_identity_changes(peer):
    topics = Topics(peer, t=4)
    group = Group(topics, "dynamic becomes static")
    a, _ = group.stable(["t"], "a", "b")
    a.instance = "i"
    a.join("rejoin with an instance ID", ["t"])
    group.describe("static")
    a.join("rejoin without the instance ID", ["t"], InstanceId=None)
    group.describe("still static")
    a.leave("leave temporarily", STATIC_LEAVE)
    a.join("return without the instance ID", ["t"], InstanceId=None)
    group.describe("returned")
