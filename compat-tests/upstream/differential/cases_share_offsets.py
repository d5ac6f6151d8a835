"""DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets."""

from peer import versions
from share_group import EARLIEST, ShareGroup, ShareTopics
from share_session import ACCEPT, REJECT, RELEASE, open_sessions, visit


def finished_group(topics, count, *types):
    """An empty group that has read the `count` records of a new topic t and acknowledged them with `types`."""
    topics.create("t", 1)
    topics.produce("t", count)
    group = ShareGroup(topics, "finished", EARLIEST)
    with visit(group, "t") as a:
        a.open(None)
        a.close(None, [(0, count - 1, *types)])
    return group


def read_and_leave(group, label, **fields):
    with visit(group, "t") as a:
        a.close(None, [(offset, offset, ACCEPT) for offset in a.open(label, **fields)])


def case_share_offsets_progress(peer):
    topics = ShareTopics(peer)
    (a,) = open_sessions(topics, "t", "a")
    topics.produce("t", 10)
    a.take(None, 8)
    for label, acks in (
        ("after accepting a prefix", [(0, 1, ACCEPT)]),
        ("after finishing later records", [(4, 5, ACCEPT, REJECT)]),
        ("after a release", [(2, 2, RELEASE)]),
        ("after accepting behind the released record", [(3, 3, ACCEPT), (6, 7, ACCEPT)]),
    ):
        a.acknowledge(None, acks)
        a.group.offsets(label)
    a.fetch(None)
    a.acknowledge(None, [(2, 2, ACCEPT), (8, 9, ACCEPT)])
    a.group.offsets("at the end")
    topics.produce("t", 3)
    a.group.offsets("with new records")


def case_share_offsets_describe(peer):
    """Kafka never responds to a request for an unknown partition of an existing topic, so the case has none."""
    topics = ShareTopics(peer, other=1)
    group, missing = ShareGroup(topics, "described"), ShareGroup(topics, "missing")
    topics.produce("other", 3)
    group.alter_offsets(None, {"other": {0: 1}})
    topics.create("unused", 2)
    for version in versions("DescribeShareGroupOffsets"):
        for label, partitions in (
            ("of all partitions", None),
            ("of one partition", {"other": [0]}),
            ("of an unused topic", {"unused": [0, 1]}),
            ("of an unknown topic", {"unknown": [0], "other": [0]}),
        ):
            group.offsets(label, partitions, version)
        missing.offsets("of all partitions", None, version)
        missing.offsets("of one partition", {"other": [0]}, version)
    for label, groups in (
        ("no groups", []),
        ("no topics", [{"GroupId": group.id, "Topics": []}]),
        ("empty group ID", [{"GroupId": "", "Topics": None}]),
        ("two groups", [{"GroupId": group.id, "Topics": None}, {"GroupId": missing.id, "Topics": None}]),
    ):
        peer.ask(label, "DescribeShareGroupOffsets", 1, {"Groups": groups})
    joined = ShareGroup(topics, "joined")
    joined.stable(["other"], "a")
    joined.offsets("before the first fetch")
    joined.offsets("of one partition before the first fetch", {"other": [0]})


def case_share_offsets_alter(peer):
    topics = ShareTopics(peer)
    group = finished_group(topics, 5, ACCEPT)
    for label, offset in (("back", 2), ("to the start", 0), ("to the end", 5)):
        group.alter_offsets(label, {"t": {0: offset}})
        group.offsets(f"after moving {label}")
        read_and_leave(group, f"after moving {label}", MaxWaitMs=100 if offset == 5 else 5000)
    (a,) = group.stable(["t"], "a")
    group.alter_offsets("with a member", {"t": {0: 0}})
    a.leave(None)
    for label, offsets in (
        ("of no topics", {}),
        ("of no partitions", {"t": {}}),
        ("of an unknown topic", {"unknown": {0: 0}, "t": {0: 1}}),
        ("of an unknown partition", {"t": {0: 3, 1: 0}}),
        ("beyond the end", {"t": {0: 100}}),
        ("to -1", {"t": {0: -1}}),
    ):
        group.alter_offsets(label, offsets)
        group.offsets(f"after altering {label}")
    group.alter_offsets("with an empty group ID", {"t": {0: 0}}, GroupId="")
    new = ShareGroup(topics, "new")
    new.alter_offsets("of a new group", {"t": {0: 3}})
    new.listed("afterward")
    new.describe("afterward")
    read_and_leave(new, "starts at the offset")


def case_share_offsets_reset_delivery_counts(peer):
    group = finished_group(ShareTopics(peer), 3, RELEASE, REJECT, ACCEPT)
    group.alter_offsets("to the same offset", {"t": {0: 0}})
    read_and_leave(group, "afterward")


def case_share_offsets_delete(peer):
    topics = ShareTopics(peer, unused=1, kept=1)
    group = finished_group(topics, 3, ACCEPT)
    group.alter_offsets(None, {"kept": {0: 0}})
    (a,) = group.stable(["kept"], "a")
    group.delete_offsets("with a member", "t")
    a.leave(None)
    group.delete_offsets("of no topics")
    group.delete_offsets("of an unknown and an unused topic", "unknown", "unused")
    group.delete_offsets("with an empty group ID", "t", GroupId="")
    ShareGroup(topics, "missing").delete_offsets("of a missing group", "t")
    group.delete_offsets("of one topic", "t")
    group.offsets("afterward")
    group.delete_offsets("again", "t")
    read_and_leave(group, "the reset strategy applies again")
    topics.delete("kept")
    group.note("topics after one was deleted", sorted(group.offsets(None)["Topics"]))
