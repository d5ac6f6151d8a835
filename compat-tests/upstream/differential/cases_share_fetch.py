"""ShareFetch: which records are acquired, within which limits, and from which start offset."""

import time
from concurrent.futures import ThreadPoolExecutor

import batch
from cases_transactions import Producer
from consumer_group import until
from peer import list_offsets, versions
from share_group import ShareGroup, ShareTopics
from share_session import ACCEPT, LONG_WAIT_MS, RELEASE, Session, open_sessions

HOUR_MS = 3_600_000


def case_share_fetch_records(peer):
    topics = ShareTopics(peer)
    for version in versions("ShareFetch"):
        for storage in ("rows", "batches"):
            suffix = f"{storage}-v{version}"
            a, b = open_sessions(topics, suffix, "a", "b", version=version)
            if storage == "batches":
                topics.keep_batches(suffix)
            records = [batch.record(0, key=None, value=None), batch.record(1, 5, b"", b"", [(b"h", b"1"), (b"h", None)])]
            topics.append(suffix, batch.batch(records, max_time=batch.START + 5))
            topics.produce(suffix, 3, batch_size=3, compress="gzip")
            a.fetch("all records")
            a.poll("in flight")
            b.poll("in flight")
            topics.produce(suffix, 1)
            b.fetch("a later record")


def case_share_fetch_limits(peer):
    topics = ShareTopics(peer)
    (a,) = open_sessions(topics, "t", "a")
    topics.produce("t", 20)
    a.fetch("three records", MaxRecords=3)
    a.fetch("batch size below the limit", MaxRecords=4, BatchSize=2)
    a.take("record limit", 2)
    a.fetch("one byte", MaxBytes=1)
    a.poll("no bytes", MaxBytes=0, MinBytes=0)
    a.poll("no records", MaxRecords=0)
    a.poll("negative record limit", MaxRecords=-1)
    a.poll("unknown mode", ShareAcquireMode=2, MaxRecords=1)
    a.open("without a wait", MaxWaitMs=0, MinBytes=0, MaxRecords=1)
    a.poll("fewer bytes than the minimum", MinBytes=1 << 19)


def case_share_fetch_batches(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b")
    topics.keep_batches("t")
    topics.produce("t", 10, batch_size=10)
    a.fetch("whole batch", MaxRecords=3)
    topics.produce("t", 10, batch_size=10)
    a.take("part of a batch", 3)
    b.take("next part", 4)
    a.fetch("rest of the batch")
    a.acknowledge(None, [(2, 3, RELEASE), (11, 11, RELEASE)])
    b.fetch("released parts of two batches")


def case_share_fetch_partitions(peer):
    """The servers may divide the limit differently among the partitions."""
    topics = ShareTopics(peer)
    (a,) = open_sessions(topics, "t", "a", partitions=3)
    for partition in range(3):
        topics.produce("t", 4, partition)
    sizes, offsets = [], set()
    while len(offsets) < 12 and len(sizes) < 12:
        body = {"MaxWaitMs": LONG_WAIT_MS, "MinBytes": 1, "MaxRecords": 5, "BatchSize": 5, "ShareAcquireMode": 1}
        partitions = a.call(None, "ShareFetch", body, {})["Responses"]
        acquired = [(name, offset) for name, partition in partitions.items() for offset in partition["AcquiredRecords"]]
        sizes.append(len(acquired))
        offsets.update(acquired)
    a.group.note("acquired", {"offsets": sorted(offsets), "total": sum(sizes), "within the limit": max(sizes) <= 5})


def case_share_fetch_waits(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b")
    started = time.monotonic()
    a.fetch("empty", MaxWaitMs=400)
    a.group.note("waited", time.monotonic() - started >= 0.39)
    with peer.connect() as connection, ThreadPoolExecutor(1) as pool:
        b.connection = connection
        started = time.monotonic()
        waiting = pool.submit(b.fetch, None, MaxWaitMs=15_000)
        time.sleep(0.2)
        topics.produce("t", 1)
        a.group.note("woken by a record", [waiting.result(), time.monotonic() - started < 14])


def case_share_max_record_locks(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b", configs={"share.partition.max.record.locks": 100})
    topics.produce("t", 160, batch_size=20)
    a.take("up to the limit", 500)
    b.poll("at the limit")
    a.acknowledge(None, [(0, 19, ACCEPT)])
    b.take("after the first records were accepted", 500)
    a.acknowledge(None, [(20, 24, RELEASE)])
    b.take("released records", 500)
    a.acknowledge(None, [(80, 99, ACCEPT)])
    b.take("after later records were accepted", 500, MaxWaitMs=100)


def case_share_offset_reset(peer):
    topics = ShareTopics(peer, t=1)
    for age_hours in (5, 3, 1):
        topics.produce("t", 2, base_time=peer.start - age_hours * HOUR_MS)
    topics.delete_records("t", 1)
    sessions = []
    for strategy in (None, "latest", "earliest", "by_duration:PT2H", "by_duration:P1D", "by_duration:PT1M"):
        group = ShareGroup(topics, strategy or "default", strategy and {"share.auto.offset.reset": strategy})
        sessions.append(Session(*group.stable(["t"], "a")))
        sessions[-1].open("first fetch")
    topics.produce("t", 1, base_time=peer.start)
    for session in sessions:
        session.fetch("a new record")


def case_share_delete_records(peer):
    topics = ShareTopics(peer)
    a, b = open_sessions(topics, "t", "a", "b")
    topics.produce("t", 10)
    a.take(None, 4)
    a.acknowledge(None, [(0, 1, RELEASE)])
    topics.delete_records("t", 6)
    b.receive("after the deletion")
    a.acknowledge("accept a deleted record", [(2, 2, ACCEPT)])
    a.acknowledge("release a deleted record", [(3, 3, RELEASE)])
    b.poll("deleted records do not return")
    b.acknowledge("accept the rest", [(6, 9, ACCEPT)])


def case_share_isolation(peer):
    """Markers take offsets only in Kafka, so the case identifies records by their timestamps."""
    topics = ShareTopics(peer, t=1)
    name = topics.name("t")
    producers = [Producer(peer, suffix) for suffix in ("committed", "aborted", "open")]
    for number, producer in enumerate(producers):
        assert producer.add(3, [(name, [0])]) == [0]
        peer.start += 1
        assert producer.send(name) == 0
        assert number == 2 or producer.end(3, number == 0) == 0
    topics.produce("t", 1, base_time=peer.start + 1)

    def last_stable_offset():
        return peer.call("ListOffsets", 5, list_offsets(name, -1, isolation=1))["Topics"][0]["Partitions"][0]["Offset"]

    def drain(label, session, expected):
        """Reads until `expected` records have arrived and a fetch returns nothing. The keys of markers are not b"k"."""
        body = {"MaxWaitMs": 500, "MinBytes": 1, "MaxRecords": 500, "BatchSize": 500, "Topics": session.encode({("t", 0): ()})}
        times = []

        def is_drained():
            partitions = session.call(None, "ShareFetch", body, {})["Responses"]
            if partitions:
                times.extend(record[1] - peer.start for record in partitions["t-0"]["Delivered"] if record[2] == b"k")
            return not partitions and len(times) >= expected

        until(f"{expected} records", is_drained)
        session.group.note(label, times)

    until("the markers", lambda: last_stable_offset() >= 4)
    sessions = []
    for level, expected in (("read_committed", 2), ("read_uncommitted", 7)):
        group = ShareGroup(topics, level, {"share.auto.offset.reset": "earliest", "share.isolation.level": level})
        session = Session(*group.stable(["t"], "a"))
        drain("with an open transaction", session, expected)
        sessions.append(session)
    blocked_at = last_stable_offset()
    assert producers[2].end(3, True) == 0
    until("the commit", lambda: last_stable_offset() > blocked_at + 2)
    for session, expected in zip(sessions, (3, 0), strict=True):
        drain("after the commit", session, expected)
