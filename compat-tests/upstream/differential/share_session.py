"""Drives a share session with ShareFetch and ShareAcknowledge, and records the responses in a comparable form.

A partition is (suffix, index). An acknowledgment is (first offset, last offset, type...). A list of acknowledgments
applies to the session's first partition, and a dictionary maps partitions to such lists.
"""

import contextlib
import socket

import batch
from cases_configs import settle
from consumer_group import until
from peer import PATIENCE
from share_group import EARLIEST, ShareGroup

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
OPEN, CLOSE = 0, -1
BATCH_OPTIMIZED, RECORD_LIMIT = 0, 1
#: MaxWaitMs when records or an error are expected, and when neither is. Kafka initializes a partition during its first fetch.
LONG_WAIT_MS, SHORT_WAIT_MS = 5000, 100
#: The other fields of a ShareFetch request that renews locks must be zero.
RENEWAL = {"IsRenewAck": True, "MaxWaitMs": 0, "MinBytes": 0, "MaxBytes": 0, "MaxRecords": 0, "BatchSize": 0}


def open_sessions(topics, suffix, *names, configs=None, version=2, partitions=1):
    """Creates an empty topic and a group, both named `suffix`. Returns a session on all partitions for each member."""
    topics.create(suffix, partitions)
    group = ShareGroup(topics, suffix, {**EARLIEST, **(configs or {})})
    sessions = [Session(member, version) for member in group.stable([suffix], *names)]
    for session in sessions:
        session.open(None, MaxWaitMs=SHORT_WAIT_MS)
    return sessions


@contextlib.contextmanager
def visit(group, suffix):
    """A member's unopened session on its own connection. Kafka sees altered offsets only after all members have disconnected."""
    with group.peer.connect() as connection:
        session = Session(*group.stable([suffix], "a"), connection=connection)
        yield session
        connection.socket.shutdown(socket.SHUT_WR)
        assert connection.is_closed(PATIENCE)
    session.member.leave(None)
    settle(group.peer)


class Session:
    """Keyword arguments of the methods override request fields."""

    def __init__(self, member, version=2, connection=None):
        self.member, self.group, self.topics, self.version = member, member.group, member.group.topics, version
        self.connection = connection or self.group.peer
        self.epoch, self.partitions = OPEN, sorted(member.partitions())
        #: Whether to record the partitions of a response that have no records, errors or acknowledgments.
        self.records_idle_partitions = False

    def open(self, label, **fields):
        return self.fetch(label, add=self.partitions, ShareSessionEpoch=OPEN, **fields)

    def fetch(self, label, acks=(), add=(), forget=(), **fields):
        """Returns the delivery count of each acquired offset of the first partition."""
        acks = self.by_partition(acks)
        body = {
            "MaxWaitMs": LONG_WAIT_MS, "MinBytes": 1, "MaxBytes": 1 << 20, "MaxRecords": 500, "BatchSize": 500,
            "Topics": self.encode({**dict.fromkeys(add, ()), **acks}),
            "ForgottenTopicsData": [{"TopicId": self.topics.id(suffix), "Partitions": [index]} for suffix, index in forget],
        }
        partitions = self.call(label, "ShareFetch", {**body, **fields}, acks)["Responses"]
        first = partitions.get("{}-{}".format(*self.partitions[0]), {}) if self.partitions else {}
        return first.get("AcquiredRecords", {})

    def poll(self, label, acks=(), **fields):
        """A fetch that is not expected to return records."""
        return self.fetch(label, acks, **{"MaxWaitMs": SHORT_WAIT_MS, **fields})

    def receive(self, label):
        """Polls until there are records. Kafka does not always wake a waiting fetch when records are released."""
        acquired = until("records", lambda: self.poll(None))
        self.group.note(label and f"{self.member.name}: {label}", acquired)
        return acquired

    def take(self, label, count, **fields):
        return self.fetch(label, MaxRecords=count, BatchSize=count, ShareAcquireMode=RECORD_LIMIT, **fields)

    def acknowledge(self, label, acks=(), **fields):
        acks = self.by_partition(acks)
        return self.call(label, "ShareAcknowledge", {"Topics": self.encode(acks), **fields}, acks)

    def close(self, label, acks=()):
        return self.acknowledge(label, acks, ShareSessionEpoch=CLOSE)

    def by_partition(self, acks):
        return acks if isinstance(acks, dict) else {self.partitions[0]: acks} if acks else {}

    def encode(self, acks):
        topics = {}
        for (suffix, index), batches in acks.items():
            encoded = [{"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": types} for first, last, *types in batches]
            topics.setdefault(suffix, []).append({"PartitionIndex": index, "AcknowledgementBatches": encoded})
        return [{"TopicId": self.topics.id(suffix), "Partitions": partitions} for suffix, partitions in topics.items()]

    def call(self, label, api, body, acks):
        body = {"GroupId": self.group.id, "MemberId": self.member.id, "ShareSessionEpoch": self.epoch, **body}
        response = self.connection.call(api, self.version, body)
        if response["ErrorCode"] == 0:
            self.epoch = body["ShareSessionEpoch"] + 1
        partitions = {}
        for topic in response["Responses"]:
            for partition in topic["Partitions"]:
                key = self.topics.alias(topic["TopicId"]), partition.pop("PartitionIndex")
                has_error = partition["ErrorCode"] or partition.get("AcknowledgeErrorCode")
                assert label is not None or not has_error, response
                if has_error or partition.get("AcquiredRecords") or key in acks or self.records_idle_partitions:
                    partitions["{}-{}".format(*key)] = comparable(partition)
        assert label is not None or response["ErrorCode"] == 0, response
        response["Responses"] = partitions
        self.group.note(label and f"{self.member.name}: {label} v{self.version}", response)
        return response


def comparable(partition):
    """Servers may split the acquired offsets into different ranges, and may return records that were not acquired."""
    if "AcquiredRecords" not in partition:
        return partition
    ranges = partition["AcquiredRecords"]
    counts = [(offset, run["DeliveryCount"]) for run in ranges for offset in range(run["FirstOffset"], run["LastOffset"] + 1)]
    assert counts == sorted(dict(counts).items()), f"the acquired ranges overlap or are out of order: {ranges}"
    partition["AcquiredRecords"] = acquired = dict(counts)
    batches = batch.parse(partition.pop("Records") or b"")
    partition["Delivered"] = [record for part in batches for record in part["records"] if record[0] in acquired]
    return partition
