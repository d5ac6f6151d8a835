"""Session and rebalance timeouts in consumer groups."""

import time

from classic_member import REBALANCE_IN_PROGRESS, ClassicMember, describe_classic, wait_for_state
from consumer_group import STATIC_LEAVE, Group, Topics, until
from peer import EXPIRY_MS


def wait_for_removal(members, started, keep_alive):
    """`started` precedes the requests that started the timers, so no member may be removed within `EXPIRY_MS` of it."""
    removed_after = {}

    def all_removed():
        keep_alive()
        for member in members:
            if member.id not in member.group.describe()["Members"]:
                removed_after.setdefault(member, time.monotonic() - started)
        return len(removed_after) == len(members)

    until("members to time out", all_removed, interval=0.05)
    for member in members:
        # Kafka's timers round to milliseconds.
        assert removed_after[member] * 1000 > EXPIRY_MS - 10, f"{member.name} was removed after {removed_after[member]:.3f} s"


def case_consumer_session_timeout(peer):
    group = Group(Topics(peer, t=4), "session", exact_epochs=False)
    group.configure(heartbeat_interval_ms=500, session_timeout_ms=EXPIRY_MS)
    alive, silent, fenced = (group.member(name) for name in ("alive", "silent", "fenced"))
    away = group.member("away", instance="i")
    members = [alive, silent, fenced, away]
    for member in members:
        member.join(None, ["t"])
    group.converge(*members)
    started = time.monotonic()
    for member in members:
        member.heartbeat(None)
    away.leave(None, STATIC_LEAVE)

    def keep_alive():
        alive.acknowledge(None)
        # A rejected heartbeat does not extend the session.
        peer.call("ConsumerGroupHeartbeat", 1, {"GroupId": group.id, "MemberId": fenced.id, "MemberEpoch": fenced.epoch + 100})

    wait_for_removal([silent, fenced, away], started, keep_alive)
    group.converge(alive)
    group.describe("one member remains")
    silent.send("heartbeat after the timeout")
    away.send("leave after the timeout", MemberEpoch=STATIC_LEAVE)
    silent.join(None, ["t"])
    group.converge(alive, silent)
    group.describe("rejoined")


def case_consumer_rebalance_timeout(peer):
    topics = Topics(peer, t=4)
    # This group comes first so that its timeout has passed by the end of the case.
    prompt = Group(topics, "revokes in time")
    kept = prompt.stable(["t"], "a", "b", RebalanceTimeoutMs=EXPIRY_MS)
    waiting = Group(topics, "only waits")
    waiting.stable(["t"], "a")
    waiting.member("b").join(None, ["t"], RebalanceTimeoutMs=EXPIRY_MS)
    unaware = Group(topics, "not yet told to revoke")
    unaware.stable(["t"], "a", RebalanceTimeoutMs=EXPIRY_MS)
    unaware.member("b").join(None, ["t"])

    group = Group(topics, "never revokes")
    (a,) = group.stable(["t"], "a")
    a.heartbeat(None, RebalanceTimeoutMs=EXPIRY_MS)
    b = group.member("b")
    b.join(None, ["t"])
    started = time.monotonic()
    a.heartbeat("told to revoke")
    # Heartbeats do not extend the rebalance timeout.
    body = {"GroupId": group.id, "MemberId": a.id, "MemberEpoch": a.epoch, "TopicPartitions": topics.encode({"t": [0, 1, 2, 3]})}
    wait_for_removal([a], started, lambda: peer.call("ConsumerGroupHeartbeat", 1, body))
    a.send("heartbeat after the timeout")
    b.heartbeat("receives everything")
    group.describe("afterward")

    for member in kept:
        member.heartbeat("still a member")
    for other in (prompt, waiting, unaware):
        other.describe("no member removed")


def case_consumer_classic_member_timeouts(peer):
    topics = Topics(peer, t=4)
    groups = [Group(topics, suffix) for suffix in ("no heartbeat", "no sync", "no rejoin")]
    owners = [group.stable(["t"], "a")[0] for group in groups]
    silent = ClassicMember(groups[0], "c", ["t"], member_id="c", SessionTimeoutMs=EXPIRY_MS)
    unsynced = ClassicMember(groups[1], "c", ["t"], member_id="c", RebalanceTimeoutMs=EXPIRY_MS)
    stale = ClassicMember(groups[2], "c", ["t"], member_id="c", RebalanceTimeoutMs=EXPIRY_MS)
    started = time.monotonic()
    silent.rejoin(None)
    unsynced.join(None)
    stale.rejoin(None)
    owners[2].heartbeat(None, owned={})
    assert stale.heartbeat("told to rejoin") == REBALANCE_IN_PROGRESS

    def keep_alive():
        unsynced.heartbeat(None)
        stale.heartbeat(None)

    members = [silent, unsynced, stale]
    wait_for_removal(members, started, keep_alive)
    for member, owner in zip(members, owners):
        member.heartbeat("heartbeat after the timeout")
        owner.acknowledge("receives everything")
        member.group.describe("afterward")


def case_consumer_downgrade_after_timeout(peer):
    group = Group(Topics(peer, t=2), "downgrade")
    group.configure(heartbeat_interval_ms=500, session_timeout_ms=EXPIRY_MS)
    classic = ClassicMember(group, "c", ["t"], member_id="c")
    group.member("a").join(None, ["t"])
    classic.rejoin(None)
    wait_for_state(group, "PreparingRebalance")
    group.listed("downgraded")
    classic.heartbeat("told to rejoin")
    classic.join("join")
    classic.sync("sync", {classic: {"t": [0, 1]}})
    describe_classic(group, "stable")
