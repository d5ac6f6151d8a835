"""Fetch, ListOffsets, OffsetForLeaderEpoch."""

import time

from batch import batch, parse, record
from peer import EXPIRY_MS, fetch, fetch_partition, list_offsets, produce, versions


def filled(peer, suffix, count=6, partitions=1, size=20):
    """A topic whose partition 0 holds `count` batches of one record."""
    name = peer.topic(suffix, partitions)
    for index in range(count):
        for partition in range(partitions):
            peer.produce(
                name,
                batch(
                    [record(value=b"%d.%d " % (partition, index) + b"x" * size)], base_time=peer.start + index
                ),
                partition,
            )
    return name


def case_fetch(peer):
    name = filled(peer, "filled", 6, 3)
    empty = peer.topic("empty", 2)
    for version in versions("Fetch"):

        def ask(label, body):
            peer.ask(label, "Fetch", version, body)

        for offset in (0, 3, 5, 6, 7, -1, -2, 2**62):
            ask(f"offset {offset}", fetch(name, fetch_partition(offset)))
        ask("empty", fetch(empty))
        ask("empty beyond", fetch(empty, fetch_partition(1)))
        ask("unknown partition", fetch(name, fetch_partition(partition=3)))
        ask("negative partition", fetch(name, fetch_partition(partition=-1)))
        ask("unknown topic", fetch(peer.name_of("none")))
        ask("empty name", fetch(""))
        ask("bad name", fetch("a b"))
        ask("no topics", {**fetch(name), "Topics": []})
        ask("no partitions", {**fetch(name), "Topics": [{"Topic": name, "Partitions": []}]})
        ask("backwards", fetch(name, *(fetch_partition(partition=p) for p in (2, 0, 1))))
        ask(
            "good and bad",
            fetch(name, fetch_partition(99), fetch_partition(partition=7), fetch_partition(partition=2)),
        )
        two = fetch(name)
        two["Topics"] += fetch(empty)["Topics"]
        ask("two topics", two)
        for isolation in (0, 1, 2, -1):
            ask(f"isolation {isolation}", fetch(name, isolation=isolation))
        ask("replica 1", {**fetch(name), "ReplicaId": 1} if version < 15 else fetch(name))
        ask("replica -2", {**fetch(name), "ReplicaId": -2})
        ask("wait -1", fetch(empty, wait=-1, least=1))
        ask("error does not wait", fetch(name, fetch_partition(99), wait=5000, least=10**6))
        if version >= 9:
            for epoch in (-1, 0, 5, -2, 2**31 - 1):
                ask(f"leader epoch {epoch}", fetch(name, fetch_partition(epoch=epoch)))
                ask(f"leader epoch {epoch} at end", fetch(name, fetch_partition(6, epoch=epoch)))
        if version >= 12:
            for epoch in (-1, 0, 5, -2):
                for offset in (0, 6, 7):
                    ask(
                        f"last epoch {epoch} at {offset}",
                        fetch(name, fetch_partition(offset, last_epoch=epoch)),
                    )


def case_fetch_sizes(peer):
    name = filled(peer, "sizes", 6, 2, 1000)
    for version in versions("Fetch"):
        for most in (0, 1, 1000, 1100, 2500, 5000, 2**31 - 1):
            for partition_most in (0, 1, 1100, 2500, 2**31 - 1):
                values = peer.call(
                    "Fetch",
                    version,
                    fetch(
                        name,
                        fetch_partition(most=partition_most),
                        fetch_partition(partition=1, most=partition_most),
                        most=most,
                    ),
                )
                rows = values["Responses"][0]["Partitions"] if values["Responses"] else []
                peer.note(
                    f"most {most} of partition {partition_most} v{version}",
                    [
                        (
                            row["PartitionIndex"],
                            row["ErrorCode"],
                            bool(row["Records"]) and len(parse(row["Records"])) > 0,
                        )
                        for row in rows
                    ],
                )
                for row in rows:
                    # The size itself depends on the batches, which may differ: only that it is kept.
                    size = len(row["Records"] or b"")
                    limit = max(min(most, partition_most), 1200)
                    peer.note(
                        f"most {most} of partition {partition_most} partition {row['PartitionIndex']} within v{version}",
                        size <= limit or size,
                    )


def timed(peer, label, version, body, least_ms=0):
    """A fetch that is not expected to wait has a MaxWaitMs of EXPIRY_MS, so it must return before that."""
    began = time.monotonic()
    peer.ask(label, "Fetch", version, body)
    took = (time.monotonic() - began) * 1000
    limit = EXPIRY_MS - 100
    peer.note(f"{label} took between {least_ms} and {limit} ms v{version}", least_ms <= took <= limit or took)


def case_fetch_waits(peer):
    name = filled(peer, "waits")
    for version in (4, 7, 11, 12, 18):
        at_end = fetch_partition(6)
        timed(peer, "nothing to read", version, fetch(name, at_end, wait=300, least=1), 275)
        timed(peer, "at least 0", version, fetch(name, at_end, wait=EXPIRY_MS, least=0))
        timed(peer, "at least -1", version, fetch(name, at_end, wait=EXPIRY_MS, least=-1))
        timed(peer, "enough", version, fetch(name, wait=EXPIRY_MS, least=10))
        timed(peer, "not enough", version, fetch(name, wait=300, least=10**6), 275)
        timed(peer, "more than most", version, fetch(name, wait=400, least=10**6, most=300))
        timed(peer, "partition limit below least", version, fetch(name, fetch_partition(most=100), wait=400, least=5000))
        timed(peer, "out of range", version, fetch(name, fetch_partition(77), wait=EXPIRY_MS, least=1))
        timed(peer, "unknown partition", version, fetch(name, at_end, fetch_partition(partition=5), wait=EXPIRY_MS, least=1))
        timed(peer, "unknown topic", version, fetch(peer.name_of("none"), wait=EXPIRY_MS, least=1))
        timed(peer, "no topics", version, {**fetch(name, wait=EXPIRY_MS, least=1), "Topics": []})
    woken = peer.topic("woken", 2)
    for version in (4, 12):
        for least in (1, 400):
            start = peer.call("ListOffsets", 4, list_offsets(woken, -1))["Topics"][0]["Partitions"][0][
                "Offset"
            ]
            with peer.connect() as waiting:
                waiting.request(
                    "Fetch",
                    version,
                    fetch(
                        woken, fetch_partition(start), fetch_partition(partition=1), wait=15_000, least=least
                    ),
                )
                began = time.monotonic()
                time.sleep(0.3)
                peer.produce(woken, batch([record(value=b"w" * 50)], base_time=peer.start))
                if least == 400:
                    time.sleep(0.3)
                    peer.produce(woken, batch([record(value=b"w" * 400)], base_time=peer.start))
                _, values = waiting.answer("Fetch", version)
                took = (time.monotonic() - began) * 1000
                peer.note(f"woken at {least} v{version}", values)
                peer.note(f"woken at {least} in time v{version}", 290 < took < 14_000 or took)


def case_fetch_deleted_while_parked(peer):
    name = peer.topic("deleted")
    with peer.connect() as waiting:
        waiting.request("Fetch", 11, fetch(name, wait=15_000, least=1))
        time.sleep(0.3)
        began = time.monotonic()
        peer.call("DeleteTopics", 5, {"TopicNames": [name], "TimeoutMs": 5000})
        _, values = waiting.answer("Fetch", 11)
        peer.note("answered", values)
        peer.note("soon", time.monotonic() - began < 14)


class Session:
    """Asks in one fetch session after the other; ids of sessions differ, so notes say only whether there is one."""

    def __init__(self, peer, version):
        self.peer, self.version, self.id = peer, version, 0

    def ask(self, label, epoch, body, session=None):
        body = {**body, "SessionId": self.id if session is None else session, "SessionEpoch": epoch}
        values = self.peer.call("Fetch", self.version, body)
        if epoch == 0:
            self.id = values["SessionId"]
        values["SessionId"] = "none" if values["SessionId"] == 0 else "this" if values["SessionId"] == self.id else "other"
        self.peer.note(f"{label} v{self.version}", values)


def forget(body, name, *partitions):
    return {**body, "ForgottenTopicsData": [{"Topic": name, "Partitions": list(partitions)}]}


def case_fetch_sessions(peer):
    for version in range(7, 19):
        name = filled(peer, f"sessions-{version}", 2, 3)
        session = Session(peer, version)
        one = fetch(name)
        nothing = {**one, "Topics": []}
        session.ask("none", -1, one)
        session.ask("unknown", 1, one, session=5)
        session.ask("unknown close", -1, one, session=5)
        session.ask("epoch without id", 1, one)
        session.ask("negative id", 1, one, session=-1)
        session.ask("minimal epoch", -(2**31), one)
        session.ask("epoch 0 of an unknown", 0, one, session=5)
        session.ask("forgotten at the start", 0, forget(one, name, 0))

        three = fetch(name, fetch_partition(2), fetch_partition(partition=1), fetch_partition(2, 2))
        session.ask("new", 0, three)
        session.ask("again", 1, nothing)
        session.ask("a repeat", 1, nothing)
        session.ask("further", 2, fetch(name, fetch_partition(2, 1)))
        peer.produce(name, batch([record(value=b"new")], base_time=peer.start), 2)
        session.ask("one record", 3, nothing)
        session.ask("forgotten", 4, forget(nothing, name, 2, 7))
        session.ask("unknown partition", 5, fetch(name, fetch_partition(partition=9)))
        session.ask("still unknown", 6, nothing)
        session.ask("out of range", 7, forget(fetch(name, fetch_partition(99)), name, 9))
        session.ask("back in range", 8, fetch(name, fetch_partition(2)))
        session.ask("nothing more", 9, nothing)
        session.ask("another topic", 10, fetch(peer.name_of("none")))
        session.ask("all forgotten", 11, forget(nothing, name, 0, 1))
        session.ask("closed", -1, nothing)
        session.ask("after the end", 12, nothing)
        other = 12 if version >= 13 else 13
        session.ask("new again", 0, three)
        session.version = other
        session.ask(f"as version {other} of {version}", 1, nothing)
        session.version = version
        session.ask("empty", 0, nothing)


def case_fetch_remade(peer):
    """A topic that is deleted and made again, in a session and without."""
    for version in (12, 13, 18):
        name = filled(peer, f"remade-{version}", 2)
        session = Session(peer, version)
        session.ask("new", 0, fetch(name, fetch_partition(2)))
        nothing = {**fetch(name), "Topics": []}
        peer.call("DeleteTopics", 5, {"TopicNames": [name], "TimeoutMs": 5000})
        settled(peer, version, name, 100 if version >= 13 else 3)
        peer.ask("deleted", "Fetch", version, fetch(name))
        session.ask("deleted in a session", 1, nothing)
        peer.ask("deleted, written", "Produce", 13, produce(name, batch(base_time=peer.start)))
        old = peer.ids[name]
        peer.topic(f"remade-{version}")
        session.ask("made again, in a session", 2, nothing)
        peer.ask("made again", "Fetch", version, fetch(name))
        peer.ids[name] = old
        peer.ask("made again, by the old id", "Fetch", 13, fetch(name))
        peer.ask("made again, written by the old id", "Produce", 13, produce(name, batch(base_time=peer.start)))


def settled(peer, version, name, code):
    """Kafka tells what the controller has told it."""
    for _ in range(200):
        topics = peer.call("Fetch", version, fetch(name))["Responses"]
        if topics[0]["Partitions"][0]["ErrorCode"] == code:
            break
        time.sleep(0.02)


def case_list_offsets(peer):
    name = filled(peer, "offsets", 6, 2)
    empty = peer.topic("empty")
    append = peer.topic("append", message_timestamp_type="LogAppendTime")
    peer.produce(append, batch(3, base_time=1000))
    for version in versions("ListOffsets"):

        def ask(label, *args, **more):
            peer.ask(label, "ListOffsets", version, list_offsets(*args, **more))

        stamps = [-1, -2, -3, -4, -5, -6, -7, -100, 0, 1, 2**63 - 1, -(2**63)]
        for stamp in stamps:
            ask(f"time {stamp}", name, stamp)
            ask(f"empty time {stamp}", empty, stamp)
        for delta in (-1, 0, 1, 5, 6):
            ask(f"time of record {delta}", name, peer.start + delta)
        values = peer.call("ListOffsets", version, list_offsets(append, 2000))["Topics"][0]["Partitions"][0]
        peer.note(
            f"append before v{version}",
            (values["ErrorCode"], values["Offset"], values["Timestamp"] > peer.start),
        )
        for isolation in (0, 1, 2):
            ask(f"isolation {isolation}", name, -1, isolation=isolation)
            ask(f"isolation {isolation} earliest", name, -2, isolation=isolation)
        ask("unknown topic", peer.name_of("none"), -1)
        ask("bad name", "a b", -1)
        ask("unknown partition", name, -1, partition=5)
        ask("negative partition", name, -1, partition=-1)
        if version >= 4:
            for epoch in (-1, 0, 1, 5, -2):
                ask(f"epoch {epoch}", name, -1, epoch=epoch)
                ask(f"epoch {epoch} by time", name, 0, epoch=epoch)
                ask(f"epoch {epoch} by late time", name, 2**62, epoch=epoch)
        for replica in (-2, 1, -3, 7):
            peer.ask(
                f"replica {replica}", "ListOffsets", version, {**list_offsets(name, -1), "ReplicaId": replica}
            )
        both = list_offsets(name, -1)
        both["Topics"][0]["Partitions"] += list_offsets(name, -2)["Topics"][0]["Partitions"]
        rows = peer.call("ListOffsets", version, both)["Topics"][0]["Partitions"]
        peer.note(f"partition twice v{version}", {row["ErrorCode"] for row in rows})
        both = list_offsets(name, -1, partition=1)
        both["Topics"][0]["Partitions"] += list_offsets(name, -2)["Topics"][0]["Partitions"]
        both["Topics"] += list_offsets(peer.name_of("none"), -1)["Topics"]
        both["Topics"] += list_offsets(empty, -1)["Topics"]
        peer.ask("several", "ListOffsets", version, both)
        peer.ask("none", "ListOffsets", version, {**both, "Topics": []})
    # Times out of order, within a batch and from batch to batch.
    odd = peer.topic("odd")
    for stamps in ((50, 20, 40), (10, 30, 30), (60, 5, 7)):
        peer.produce(
            odd,
            batch(
                [record(i, s - stamps[0]) for i, s in enumerate(stamps)],
                base_time=peer.start + stamps[0],
                max_time=peer.start + max(stamps),
            ),
        )
    for version in (1, 7, 8):
        for stamp in (1, 5, 8, 15, 25, 40, 45, 50, 55, 60, 61):
            peer.ask(f"odd time {stamp}", "ListOffsets", version, list_offsets(odd, peer.start + stamp))
        peer.ask("odd max", "ListOffsets", version, list_offsets(odd, -3))
    none = peer.topic("none-timed")
    peer.produce(none, batch(2, base_time=-1))
    for stamp in (0, -1, -2, -3, 5):
        peer.ask(f"records without time {stamp}", "ListOffsets", 7, list_offsets(none, stamp))
    zero = peer.topic("zero-timed")
    peer.produce(zero, batch(2, base_time=0))
    for stamp in (0, -1, -2, -3, 5):
        peer.ask(f"records of time 0 {stamp}", "ListOffsets", 7, list_offsets(zero, stamp))


def case_offset_for_leader_epoch(peer):
    name = filled(peer, "epochs", 4, 2)
    empty = peer.topic("empty")
    for version in versions("OffsetForLeaderEpoch"):
        for topic in (name, empty, peer.name_of("none"), "a b"):
            for partition in (0, 3):
                for current in (-1, 0, 5, -2):
                    for epoch in (-1, 0, 1, 5, -2):
                        body = {
                            "Topics": [
                                {
                                    "Topic": topic,
                                    "Partitions": [
                                        {
                                            "Partition": partition,
                                            "CurrentLeaderEpoch": current,
                                            "LeaderEpoch": epoch,
                                        }
                                    ],
                                }
                            ]
                        }
                        if version >= 3:
                            body["ReplicaId"] = -1
                        values = peer.call("OffsetForLeaderEpoch", version, body)
                        label = topic.rpartition("-")[2]
                        peer.note(
                            f"{label} partition {partition} current {current} epoch {epoch} v{version}",
                            values,
                        )
        peer.ask("none", "OffsetForLeaderEpoch", version, {"Topics": []})
