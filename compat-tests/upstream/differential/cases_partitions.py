"""Partitions of topics that are there: more of them, their records, leaders, replicas, producers and sizes."""

import batch
from peer import fetch, fetch_partition, list_offsets, versions

CREATE = "CreatePartitions"
REASSIGN = "AlterPartitionReassignments"


def case_create_partitions(peer):
    for version in versions(CREATE):
        name = peer.topic(f"v{version}", 2)

        def grow(label, *topics, validate=False):
            asked = [{"Name": n, "Count": count, "Assignments": assigned} for n, count, assigned in topics]
            body = {"Topics": asked, "TimeoutMs": 15000, "ValidateOnly": validate}
            peer.ask(label, CREATE, version, body)

        def assigned(*brokers):
            return [{"BrokerIds": list(ids)} for ids in brokers]

        grow("none")
        grow("unknown", (peer.name_of("unknown"), 3, None))
        grow("bad name", ("a b", 3, None))
        grow("twice", (name, 3, None), (name, 4, None))
        for count in (2, 1, 0, -1):
            grow(f"to {count}", (name, count, None))
        for label, count, brokers in (
            ("none", 3, []),
            ("too few", 4, [[1]]),
            ("too many", 3, [[1], [1]]),
            ("no broker", 3, [[]]),
            ("broker twice", 3, [[1, 1]]),
            ("unknown broker", 3, [[77]]),
            ("uneven", 4, [[1], [1, 2]]),
        ):
            grow(f"assigned {label}", (name, count, assigned(*brokers)), validate=True)
        grow("validate", (name, 3, None), validate=True)
        peer.ask("nothing changed", "Metadata", 9, {"Topics": [{"Name": name}]})
        grow("good and bad", (name, 3, None), (peer.name_of("unknown"), 3, None))
        peer.wait_for(name, 3)
        grow("assigned", (name, 4, assigned([1])))
        peer.wait_for(name, 4)
        peer.ask("more", "Metadata", 9, {"Topics": [{"Name": name}]})
        peer.ask("a new one is empty", "ListOffsets", 5, list_offsets(name, -1, partition=3))


def case_delete_records(peer):
    compacted = peer.topic("compacted", cleanup_policy="compact")
    both = peer.topic("both", cleanup_policy="compact,delete")
    for version in versions("DeleteRecords"):
        name = peer.topic(f"v{version}", 2)
        peer.produce(name, batch.batch(5, base_time=peer.start))

        def delete(label, *partitions, topic=name):
            asked = [{"PartitionIndex": partition, "Offset": offset} for partition, offset in partitions]
            body = {"Topics": [{"Name": topic, "Partitions": asked}], "TimeoutMs": 15000}
            peer.ask(label, "DeleteRecords", version, body)

        for offset in (6, -2, 0, 3, 1):
            delete(f"before {offset}", (0, offset))
        delete("several", (0, 4), (1, 0), (2, 0))
        delete("twice", (0, 4), (0, 4))
        delete("unknown", (0, 0), topic=peer.name_of("unknown"))
        delete("compacted", (0, 0), topic=compacted)
        delete("compacted and deleted", (0, 0), topic=both)
        peer.ask("start", "ListOffsets", 5, list_offsets(name, -2))
        peer.ask("before the start", "Fetch", 11, fetch(name, fetch_partition(offset=2)))
        delete("all", (0, -1))
        peer.ask("end", "ListOffsets", 5, list_offsets(name, -1))
        peer.ask("by time", "ListOffsets", 5, list_offsets(name, 0))


def case_elect_leaders(peer):
    name = peer.topic("t", 2)
    for version in versions("ElectLeaders"):
        for kind in (0, 1, 2, -1) if version else (0,):

            def elect(label, *partitions, topic=name):
                body = {"TopicPartitions": [{"Topic": topic, "Partitions": list(partitions)}], "TimeoutMs": 15000}
                if version:
                    body["ElectionType"] = kind
                peer.ask(f"type {kind} {label}", "ElectLeaders", version, body)

            elect("two", 0, 1)
            elect("unknown partition", 0, 2)
            elect("unknown topic", 0, topic=peer.name_of("unknown"))
        values = peer.call("ElectLeaders", version, {"TopicPartitions": None, "TimeoutMs": 15000})
        elected = [row for topic in values.pop("ReplicaElectionResults") for row in topic["PartitionResult"]]
        peer.note(f"all v{version}", {**values, "elected": elected})


def case_reassignments(peer):
    name = peer.topic("t", 2)
    for version in versions(REASSIGN):

        def reassign(label, partition, replicas, topic=name, **more):
            partitions = [{"PartitionIndex": partition, "Replicas": replicas}]
            body = {"TimeoutMs": 15000, "Topics": [{"Name": topic, "Partitions": partitions}], **more}
            peer.ask(label, REASSIGN, version, body)

        reassign("to where it is", 0, [1])
        reassign("cancel", 0, None)
        reassign("nowhere", 0, [])
        reassign("unknown broker", 0, [77])
        reassign("one known", 0, [1, 77])
        reassign("twice", 0, [1, 1])
        reassign("unknown partition", 2, [1])
        reassign("unknown topic", 0, [1], topic=peer.name_of("unknown"))
        if version:
            reassign("another factor", 0, [1, 77], AllowReplicationFactorChange=False)
            reassign("the same factor", 0, [1], AllowReplicationFactorChange=False)
    for version in versions("ListPartitionReassignments"):
        for label, topics in (
            ("all", None),
            ("none", []),
            ("one", [{"Name": name, "PartitionIndexes": [0, 2]}]),
            ("unknown", [{"Name": peer.name_of("unknown"), "PartitionIndexes": [0]}]),
        ):
            peer.ask(label, "ListPartitionReassignments", version, {"TimeoutMs": 15000, "Topics": topics})


def case_describe_producers(peer):
    name = peer.topic("t", 2)
    peer.produce(name, batch.batch(2, base_time=peer.start))
    pid, epoch = peer.producer_id()
    for sequence in (0, 3):
        records = batch.batch(3, base_time=peer.start, pid=pid, pid_epoch=epoch, sequence=sequence)
        peer.produce(name, records)
    for version in versions("DescribeProducers"):
        for label, topic, partitions in (
            ("one", name, [0]),
            ("none", name, [1]),
            ("unknown partition", name, [0, 2]),
            ("unknown topic", peer.name_of("unknown"), [0]),
            ("bad name", "a b", [0]),
        ):
            body = {"Topics": [{"Name": topic, "PartitionIndexes": partitions}]}
            peer.ask(label, "DescribeProducers", version, body)


def case_transactions(peer):
    unknown = peer.name_of("unknown")
    # Kafka's coordinator is there when somebody has looked for it.
    for _ in range(300):
        peer.call("FindCoordinator", 4, {"KeyType": 1, "CoordinatorKeys": [unknown]})
        described = peer.call("DescribeTransactions", 0, {"TransactionalIds": [unknown]})
        if described["TransactionStates"][0]["ErrorCode"] not in (14, 15, 16):
            break
        peer.pause()
    for version in versions("ListTransactions"):
        # Other cases may have left transactions behind: only those of nobody are asked for.
        for label, body in (
            ("of nobody", {}),
            ("in a state", {"StateFilters": ["Ongoing", "PrepareEpochFence", "Dead"]}),
            ("in no state", {"StateFilters": ["Ongoing", "ongoing", "Lost", ""]}),
            *((("longer", {"DurationFilter": 1000}),) if version >= 1 else ()),
            *(
                (("like", {"TransactionalIdPattern": "a.*"}), ("like nothing", {"TransactionalIdPattern": "a("}))
                if version >= 2
                else ()
            ),
        ):
            peer.ask(label, "ListTransactions", version, {"ProducerIdFilters": [1 << 40], **body})
    for version in versions("DescribeTransactions"):
        for label, ids in (("none", []), ("unknown", [unknown]), ("empty", [""]), ("twice", [unknown, unknown])):
            peer.ask(label, "DescribeTransactions", version, {"TransactionalIds": ids})


def case_alter_replica_log_dirs(peer):
    name = peer.topic("t", 2)
    own = peer.call("DescribeLogDirs", 4, {"Topics": None})["Results"][0]["LogDir"]
    for version in versions("AlterReplicaLogDirs"):
        for label, path, topic, partitions in (
            ("where it is", own, name, [0, 1]),
            ("elsewhere", "/nowhere", name, [0]),
            ("unknown partition", own, name, [2]),
            ("unknown topic", own, peer.name_of("unknown"), [0]),
            ("none", own, name, []),
        ):
            topics = [{"Name": topic, "Partitions": partitions}]
            peer.ask(label, "AlterReplicaLogDirs", version, {"Dirs": [{"Path": path, "Topics": topics}]})


def case_describe_log_dirs(peer):
    name = peer.topic("t", 2)
    peer.produce(name, batch.batch(5, base_time=peer.start))
    for version in versions("DescribeLogDirs"):
        for label, topics in (
            ("one topic", [{"Topic": name, "Partitions": [0, 1]}]),
            ("one partition", [{"Topic": name, "Partitions": [1]}]),
            ("unknown partition", [{"Topic": name, "Partitions": [2]}]),
            ("unknown topic", [{"Topic": peer.name_of("unknown"), "Partitions": [0]}]),
            ("none", []),
            ("all", None),
        ):
            values = peer.call("DescribeLogDirs", version, {"Topics": topics})
            for directory in values["Results"]:
                # Its name, its disk and what a record takes there are each server's own.
                for own in ("LogDir", "TotalBytes", "UsableBytes"):
                    directory.pop(own, None)
                directory["Topics"] = [topic for topic in directory["Topics"] if topic["Name"] == name]
                for partition in (p for topic in directory["Topics"] for p in topic["Partitions"]):
                    partition["PartitionSize"] = partition["PartitionSize"] > 0
            peer.note(f"{label} v{version}", values)
