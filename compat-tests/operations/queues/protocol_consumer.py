"""A share consumer that sends its own requests, for what confluent-kafka lacks: renewals, record limits and exact request times.

It does not join a group. It reads one group's partitions of one leader, and takes a new member ID after any error.
"""

import contextlib
import itertools
import time
from typing import NamedTuple

import batch
from peer import Closed, Connection
from workload import ACCEPT, BACKOFF, CONFIRMED, EXTEND, LOCK, REJECT, RELEASE, STALE, SUBSCRIPTIONS, record_id

GAP = "gap"
TYPES = {GAP: 0, ACCEPT: 1, RELEASE: 2, REJECT: 3, EXTEND: 4}
INVALID_RECORD_STATE = 121
#: UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT, COORDINATOR_NOT_AVAILABLE, KAFKA_STORAGE_ERROR,
#: UNKNOWN_TOPIC_ID, SHARE_SESSION_NOT_FOUND and INVALID_SHARE_SESSION_EPOCH.
RETRIABLE = {3, 6, 7, 15, 56, 100, 122, 123}
CONTROL_BATCH = 0x20


class Retry(Exception):
    pass


class Held(NamedTuple):
    """An acquired offset. It has no record and no delivery if it is a gap."""

    partition: tuple
    offset: int
    record: str = ""
    delivery: str = ""


def check(code):
    if code in RETRIABLE:
        raise Retry
    assert not code, f"error code {code}"


def run(journal, bootstrap, _database_url):
    for number in itertools.count():
        with contextlib.suppress(Retry, Closed, OSError):
            group = journal.random.choice(list(SUBSCRIPTIONS))
            address, names, partitions = choose_leader(journal.random, bootstrap, SUBSCRIPTIONS[group])
            with Connection(address) as connection:
                Session(journal, connection, group, f"{journal.name}-{number}", names).work(partitions)
        time.sleep(0.1)


def choose_leader(random, bootstrap, topics):
    """Returns a leader's address, the topic names by ID, and the leader's partitions."""
    host, port = random.choice(bootstrap.split(",")).split(":")
    with Connection((host, int(port))) as connection:
        metadata = connection.call("Metadata", 12, {"Topics": [{"Name": topic} for topic in topics]})
    leaders = {(topic["TopicId"], partition["PartitionIndex"]): partition["LeaderId"]
               for topic in metadata["Topics"] for partition in topic["Partitions"]}
    brokers = [broker for broker in metadata["Brokers"] if broker["NodeId"] in leaders.values()]
    if not brokers:
        raise Retry
    broker = random.choice(brokers)
    names = {topic["TopicId"]: topic["Name"] for topic in metadata["Topics"]}
    return (broker["Host"], broker["Port"]), names, [partition for partition, leader in leaders.items() if leader == broker["NodeId"]]


class Session:
    def __init__(self, journal, connection, group, member, names):
        self.journal, self.random, self.connection, self.member, self.names = journal, journal.random, connection, member, names
        self.group, self.epoch = group, 0

    def work(self, partitions):
        held = self.fetch(dict.fromkeys(partitions, ()))
        # The session ends by closing the connection, usually with records in flight.
        for _ in range(self.random.randint(10, 60)):
            if held and self.journal.chance(0.15):
                self.acknowledge({item: EXTEND for item in held if item.record and self.random.random() < 0.7})
            time.sleep(LOCK * self.random.uniform(0.9, 1.4) if held and self.journal.chance(0.03) else self.random.uniform(0, 0.05))
            actions = {item: self.journal.choose_action(item.record) if item.record else GAP for item in held}
            if self.random.random() < 0.5:
                self.acknowledge({item: actions.pop(item) for item in held if self.random.random() < 0.6})
            held = self.fetch(self.record_attempts(actions))

    def record_attempts(self, actions):
        """Returns the offset, the action and the attempt of each acknowledgment, by partition."""
        acknowledgments = {}
        for item, action in sorted(actions.items()):
            attempt = item.delivery and self.journal.attempt([item.delivery], action, "protocol", BACKOFF if action == RELEASE else 0)
            acknowledgments.setdefault(item.partition, []).append((item.offset, action, attempt))
        return acknowledgments

    def call(self, api, acknowledgments, error_field, **fields):
        """Records the acknowledgments' outcomes, and returns the response of each partition."""
        topics = {}
        for (topic, index), entries in acknowledgments.items():
            batches = [{"FirstOffset": offset, "LastOffset": offset, "AcknowledgeTypes": [TYPES[action]]} for offset, action, _ in entries]
            topics.setdefault(topic, []).append({"PartitionIndex": index, "AcknowledgementBatches": batches})
        response = self.connection.call(api, 2, {
            "GroupId": self.group, "MemberId": self.member, "ShareSessionEpoch": self.epoch, **fields,
            "Topics": [{"TopicId": topic, "Partitions": partitions} for topic, partitions in topics.items()]})
        self.epoch += 1
        check(response["ErrorCode"])
        partitions = {(topic["TopicId"], data["PartitionIndex"]): data for topic in response["Responses"] for data in topic["Partitions"]}
        for partition, entries in acknowledgments.items():
            if code := entries and partitions[partition][error_field]:
                check(0 if code == INVALID_RECORD_STATE else code)
            for _, _, attempt in entries:
                if attempt:
                    self.journal.outcome(attempt, STALE if code else CONFIRMED)
        return partitions

    def acknowledge(self, actions):
        if actions:
            self.call("ShareAcknowledge", self.record_attempts(actions), "ErrorCode", IsRenewAck=EXTEND in actions.values())

    def fetch(self, acknowledgments):
        asked, limit, held = time.time(), self.random.choice((1, 5, 50)), []
        partitions = self.call("ShareFetch", acknowledgments, "AcknowledgeErrorCode", MaxWaitMs=100, MinBytes=1, MaxBytes=1 << 20,
                               MaxRecords=limit, BatchSize=limit, ShareAcquireMode=self.random.randrange(2))
        received = time.time()
        for (topic, index), data in partitions.items():
            check(data["ErrorCode"])
            values = {offset: record_id(value.decode(), (self.names[topic], index, offset))
                      for part in batch.parse(data["Records"] or b"") if not part["attributes"] & CONTROL_BATCH
                      for offset, _, _, value, _ in part["records"]}
            for acquired in data["AcquiredRecords"]:
                for offset in range(acquired["FirstOffset"], acquired["LastOffset"] + 1):
                    delivery = offset in values and self.journal.write(
                        "delivery", record=values[offset], position=[self.names[topic], index, offset], count=acquired["DeliveryCount"],
                        asked=asked, received=received)
                    held.append(Held((topic, index), offset, values.get(offset, ""), delivery or ""))
        return held
