"""Share sessions: epochs, their partitions, and the ways in which they end."""

from cases_groups import commit, fetch
from consumer_group import Group, until
from peer import EXPIRY_MS, versions
from share_group import ShareGroup, ShareTopics
from share_session import ACCEPT, CLOSE, OPEN, REJECT, Session, open_sessions


def case_share_session_epochs(peer):
    topics = ShareTopics(peer)
    for version in versions("ShareFetch"):
        (a,) = open_sessions(topics, f"epochs-v{version}", "a", version=version)
        a.poll("next epoch")
        a.acknowledge("acknowledgment of nothing")
        for label, epoch in (("repeated", a.epoch - 1), ("skipped", a.epoch + 1), ("negative", -2)):
            a.poll(f"fetch, {label} epoch", ShareSessionEpoch=epoch)
            a.acknowledge(f"acknowledge, {label} epoch", ShareSessionEpoch=epoch)
        a.acknowledge("acknowledge, epoch 0", ShareSessionEpoch=OPEN)
        a.poll("epoch 0 with acknowledgments", [(0, 0, ACCEPT)], ShareSessionEpoch=OPEN)
        a.poll("the session survives the errors")
        a.open("open again", MaxWaitMs=0)
        a.poll("epoch 1 again")
        a.close("close")
        for epoch in (1, CLOSE):
            a.poll(f"fetch without a session, epoch {epoch}", ShareSessionEpoch=epoch)
            a.acknowledge(f"acknowledge without a session, epoch {epoch}", ShareSessionEpoch=epoch)


def case_share_session_identity(peer):
    topics = ShareTopics(peer)
    (a,) = open_sessions(topics, "t", "a")
    for label, fields in (
        ("null group", {"GroupId": None}),
        ("empty group", {"GroupId": ""}),
        ("missing group", {"GroupId": peer.name_of("missing")}),
        ("null member", {"MemberId": None}),
        ("empty member", {"MemberId": ""}),
        ("member ID of 36 characters", {"MemberId": "m" * 36}),
        ("member ID of 37 characters", {"MemberId": "m" * 37}),
    ):
        other = Session(a.member)
        other.acknowledge(f"acknowledge, {label}", ShareSessionEpoch=1, **fields)
        other.poll(f"open without partitions, {label}", **fields)
        other.acknowledge(f"close, {label}", ShareSessionEpoch=CLOSE, **fields)
    topics.produce("t", 1)
    stranger = Session(a.group.member("stranger"))
    stranger.partitions = a.partitions
    stranger.open("fetches without having joined")


def case_share_fetch_without_a_share_group(peer):
    topics = ShareTopics(peer, t=1)
    topics.produce("t", 3)
    name = topics.name("t")
    missing, offsets_only, consumer = (ShareGroup(topics, suffix) for suffix in ("missing", "offsets only", "consumer"))
    for group in (offsets_only, consumer):
        peer.call("OffsetCommit", 9, commit(group.id, name))
    Group(topics, "consumer").stable(["t"], "c")
    for group in (missing, offsets_only, consumer):
        session = Session(group.member("a"))
        session.partitions = [("t", 0)]
        session.open("fetch")
        session.close("accept", [(1, 2, ACCEPT)])
        group.offsets("afterward")
        group.ask("committed offset", "OffsetFetch", 9, fetch(9, group.id, {name: [0]}))
        group.listed("afterward")


def case_share_session_partitions(peer):
    topics = ShareTopics(peer)
    (a,) = open_sessions(topics, "t", "a", partitions=2)
    first, second = a.partitions
    a.records_idle_partitions = True
    a.open("full response", MaxWaitMs=100)
    a.poll("incremental response")
    a.records_idle_partitions = False
    a.poll("forget", forget=[second])
    topics.produce("t", 2, partition=1)
    a.poll("a forgotten partition is not read")
    a.fetch("add", add=[second])
    a.poll("acknowledge and forget", {second: [(0, 0, ACCEPT)]}, forget=[second])
    a.acknowledge("acknowledge a forgotten partition", {second: [(1, 1, ACCEPT)]})
    a.poll("forget unknown partitions", forget=[("t", 7), ("unknown", 0)])
    for label, partition in (("unknown partition", ("t", 2)), ("negative partition", ("t", -1)), ("unknown topic", ("unknown", 0))):
        a.poll(f"add {label}", add=[partition])
        a.poll(f"{label} is still in the session")
        a.poll(f"acknowledge {label} in a fetch", {partition: [(0, 0, ACCEPT)]})
        a.poll(f"forget {label}", forget=[partition])
        a.acknowledge(f"acknowledge {label}", {partition: [(0, 0, ACCEPT)]})
    a.poll("no partitions", forget=[first])


def case_share_session_close(peer):
    topics = ShareTopics(peer)
    acks = [(0, 0, ACCEPT), (2, 2, REJECT)]
    for suffix, end in (
        ("acknowledge", lambda a: a.close("close", acks)),
        ("fetch", lambda a: a.poll("close", acks, ShareSessionEpoch=CLOSE)),
        ("fetch-with-changes", lambda a: a.poll("close", add=a.partitions, forget=[("unknown", 0)], ShareSessionEpoch=CLOSE)),
    ):
        a, b = open_sessions(topics, suffix, "a", "b")
        topics.produce(suffix, 4)
        a.fetch(None)
        end(a)
        b.receive("receives the rest")


def case_share_session_keeps_records(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b")
    topics.produce("t", 2)
    a.fetch(None)
    a.open("a new session", MaxWaitMs=100)
    b.poll("after a's new session")
    a.acknowledge("in the new session", [(0, 0, ACCEPT)])
    a.member.leave(None)
    b.poll("after a left the group")
    a.acknowledge("after leaving", [(1, 1, ACCEPT)])


def case_share_expired_member_keeps_records(peer):
    topics = ShareTopics(peer)
    (a,) = open_sessions(topics, "t", "a", configs={"share.session.timeout.ms": EXPIRY_MS})
    topics.produce("t", 1)
    a.fetch(None)
    until("a to expire", lambda: not a.group.describe()["Members"], interval=0.1)
    Session(*a.group.stable(["t"], "b")).open("after a expired", MaxWaitMs=300)
    a.acknowledge("after expiring", [(0, 0, ACCEPT)])


def case_share_session_disconnect(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b")
    a.close(None)
    topics.produce("t", 2)
    with peer.connect() as connection:
        a.connection = connection
        a.open("on its own connection")
    b.receive("after a disconnected")
    a.connection = peer
    a.acknowledge("on another connection", [(0, 1, ACCEPT)])


def case_share_topic_deleted(peer):
    topics = ShareTopics(peer)
    (a,) = open_sessions(topics, "t", "a")
    topics.produce("t", 2)
    a.fetch(None)
    topics.delete("t")
    a.acknowledge("acknowledge", [(0, 0, ACCEPT)])
    a.open("new session", MaxWaitMs=100)
    topics.create("t", 1)
    topics.produce("t", 1)
    a.group.converge(a.member)
    Session(a.member).open("recreated topic")
