"""Classic groups and their committed offsets; the members' own requests are for compat-tests/harness/runner/group*."""

from peer import versions

NUL = "hello\0 world\0"
NOT_YET = (14, 15, 16)


def coordinated(peer, group):
    """The group's name, once its coordinator answers: a Kafka that has just started makes its topic first."""
    for _ in range(300):
        found = peer.call("FindCoordinator", 3, {"Key": group, "KeyType": 0})
        if found["ErrorCode"] == 0:
            beat = peer.call("Heartbeat", 4, {"GroupId": group, "GenerationId": 0, "MemberId": "nobody"})
            if beat["ErrorCode"] not in NOT_YET:
                return group
        peer.pause()
    raise AssertionError(f"no coordinator of {group!r}")


def commit(group, topic, offset=1, partition=0, metadata="", member="", generation=-1, epoch=-1):
    return {
        "GroupId": group,
        "GenerationIdOrMemberEpoch": generation,
        "MemberId": member,
        "GroupInstanceId": None,
        "RetentionTimeMs": -1,
        "Topics": [
            {
                "Name": topic,
                "Partitions": [
                    {
                        "PartitionIndex": partition,
                        "CommittedOffset": offset,
                        "CommittedLeaderEpoch": epoch,
                        "CommittedMetadata": metadata,
                    }
                ],
            }
        ],
    }


def fetch(version, group, topics):
    """`topics`: names to partitions, or None for all."""
    named = topics and [{"Name": name, "PartitionIndexes": indexes} for name, indexes in topics.items()]
    if version >= 8:
        return {"Groups": [{"GroupId": group, "Topics": named}]}
    return {"GroupId": group, "Topics": named}


def case_offset_commit(peer):
    topic = peer.topic("committed", 2)
    for version in versions("OffsetCommit"):
        group = coordinated(peer, peer.name_of(f"commits-v{version}"))

        def ask(label, **fields):
            peer.ask(label, "OffsetCommit", version, commit(group, **{"topic": topic, **fields}))
            peer.ask(f"{label}, read", "OffsetFetch", 7, fetch(7, group, {topic: [0, 1, 2]}))

        ask("plain", offset=3, metadata="note", epoch=0)
        for offset in (0, -1, -2, -5, 1 << 62):
            ask(f"offset {offset}", offset=offset)
        for label, metadata in (("NUL", NUL), ("null", None), ("long", "x" * 4097), ("emoji", "\U0001f600")):
            ask(f"metadata {label}", metadata=metadata)
        ask("unknown partition", partition=7)
        ask("unknown topic", topic=peer.name_of("nowhere"))
        ask("unknown member", member="nobody")
        ask("generation of nobody", generation=3)
        ask("unknown member of a generation", member="nobody", generation=3)
        for other in ("", NUL, "\U0001f600"):
            if other:
                coordinated(peer, other)
            peer.ask(f"group {other!r}", "OffsetCommit", version, commit(other, topic, 9, metadata="m"))
            peer.ask(f"group {other!r}, read", "OffsetFetch", 7, fetch(7, other, {topic: [0]}))


def case_offset_fetch(peer):
    topic = peer.topic("fetched", 3)
    group = coordinated(peer, peer.name_of("fetches"))
    for partition, offset in ((0, 5), (1, -1)):
        peer.call("OffsetCommit", 8, commit(group, topic, offset, partition, metadata="note"))
    for version in versions("OffsetFetch"):
        for label, of, topics in (
            ("some", group, {topic: [2, 0, 1]}),
            ("twice", group, {topic: [0, 0]}),
            ("unknown", group, {topic: [9], peer.name_of("nowhere"): [0]}),
            ("none", group, {}),
            ("all", group, None),
            ("of nobody", peer.name_of("nobody"), {topic: [0]}),
            ("all of nobody", peer.name_of("nobody"), None),
            ("of no name", "", {topic: [0]}),
        ):
            if topics is not None or version >= 2:
                peer.ask(label, "OffsetFetch", version, fetch(version, of, topics))


def join(group, member="", protocol="consumer", session=10000, names=("range",)):
    return {
        "GroupId": group,
        "SessionTimeoutMs": session,
        "RebalanceTimeoutMs": 10000,
        "MemberId": member,
        "ProtocolType": protocol,
        "Protocols": [{"Name": name, "Metadata": b"\0\0\0\0\0\0\xff\xff\xff\xff"} for name in names],
    }


def case_group_refusals(peer):
    """What members hear that are not there, of groups that are not there."""
    group = coordinated(peer, peer.name_of("refuses"))
    for version in versions("JoinGroup"):
        for label, body in (
            ("no group", join("")),
            ("unknown member", join(group, "nobody")),
            ("session too short", join(group, session=1)),
            ("session too long", join(group, session=1 << 30)),
            ("no protocols", join(group, names=())),
            ("no protocol type", join(group, protocol="")),
        ):
            values = peer.call("JoinGroup", version, body)
            # Of a member that is only to ask again.
            values["MemberId"] = bool(values["MemberId"])
            peer.note(f"{label} v{version}", values)
    asked = {"GroupId": group, "GenerationId": 1, "MemberId": "nobody"}
    for version in versions("SyncGroup"):
        peer.ask("sync", "SyncGroup", version, {**asked, "ProtocolType": "consumer", "ProtocolName": "range"})
        peer.ask("sync of no group", "SyncGroup", version, {**asked, "GroupId": ""})
    for version in versions("Heartbeat"):
        peer.ask("heartbeat", "Heartbeat", version, asked)
        peer.ask("heartbeat of no group", "Heartbeat", version, {**asked, "GroupId": ""})
    for version in versions("LeaveGroup"):
        members = {"MemberId": "nobody"} if version < 3 else {"Members": [{"MemberId": "nobody"}]}
        peer.ask("leave", "LeaveGroup", version, {"GroupId": group, **members})
        peer.ask("leave no group", "LeaveGroup", version, {"GroupId": "", **members})


def case_group_admin(peer):
    topic = peer.topic("administered", 2)
    for version in versions("DescribeGroups"):
        group = coordinated(peer, peer.name_of(f"described-v{version}"))
        peer.call("OffsetCommit", 8, commit(group, topic))
        for label, names in (("simple", [group]), ("nobody", [peer.name_of("nobody")]), ("none", []), ("no name", [""])):
            peer.ask(label, "DescribeGroups", version, {"Groups": names, "IncludeAuthorizedOperations": False})
    for version in versions("DeleteGroups"):
        group = coordinated(peer, peer.name_of(f"deleted-v{version}"))
        peer.call("OffsetCommit", 8, commit(group, topic))
        names = [group, peer.name_of("nobody"), ""]
        for label in ("delete", "delete again"):
            values = peer.call("DeleteGroups", version, {"GroupsNames": names})
            values["Results"].sort(key=lambda result: result["GroupId"])
            peer.note(f"{label} v{version}", values)
        peer.ask("deleted, read", "OffsetFetch", 7, fetch(7, group, {topic: [0]}))
    group = coordinated(peer, peer.name_of("offsets-deleted"))
    peer.call("OffsetCommit", 8, commit(group, topic))
    partitions = [{"PartitionIndex": index} for index in (0, 1, 9)]
    topics = [{"Name": topic, "Partitions": partitions}, {"Name": peer.name_of("nowhere"), "Partitions": partitions}]
    for of in (group, peer.name_of("nobody"), ""):
        peer.ask(f"offsets of {of[-8:]!r}", "OffsetDelete", 0, {"GroupId": of, "Topics": topics})
    peer.ask("offsets deleted, read", "OffsetFetch", 7, fetch(7, group, {topic: [0, 1]}))
