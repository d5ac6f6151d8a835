"""What transactional producers are told, in each state of their transaction. Ids and epochs differ between two servers, and
markers take offsets in Kafka's log alone; so mostly codes are compared."""

import batch
from peer import EXPIRY_MS, list_offsets, produce, versions

# Still loading, or the last step is not complete.
NOT_YET = (14, 15, 16, 51)


class Producer:
    def __init__(self, peer, suffix, timeout=60000):
        self.peer, self.name = peer, peer.name_of(suffix)
        self.id, self.epoch, self.sequence = -1, -1, 0
        for kind in (0, 1):  # Kafka makes the topics of coordinators when they are first asked for
            peer.call("FindCoordinator", 1, {"Key": self.name, "KeyType": kind})
        self.begin(timeout)

    def patiently(self, api, version, body):
        """Asks again while the server is not ready."""
        for _ in range(300):
            values = self.peer.call(api, version, body)
            code = values.get("ErrorCode", 0)
            topics = values.get("ResultsByTopicV3AndBelow") or values.get("Topics") or []
            codes = [p.get("PartitionErrorCode", p.get("ErrorCode")) for t in topics for p in inner(t)]
            if code not in NOT_YET and not set(codes) & set(NOT_YET):
                return sorted(codes) or code
            self.peer.pause()
        raise AssertionError(f"{api} is never ready: {values}")

    def begin(self, timeout=60000, version=4, **identity):
        for _ in range(300):
            body = {"TransactionalId": self.name, "TransactionTimeoutMs": timeout, "ProducerId": -1, "ProducerEpoch": -1}
            made = self.peer.call("InitProducerId", version, {**body, **identity})
            if made["ErrorCode"] not in NOT_YET:
                break
            self.peer.pause()
        if made["ErrorCode"] == 0:
            self.id, self.epoch, self.sequence = made["ProducerId"], made["ProducerEpoch"], 0
        return made["ErrorCode"]

    def identity(self, epoch=0, other=0):
        return {"TransactionalId": self.name, "ProducerId": self.id + other, "ProducerEpoch": self.epoch + epoch}

    def add(self, version, topics, **changed):
        topics = [{"Name": name, "Partitions": partitions} for name, partitions in topics]
        identity = {f"V3AndBelow{key}": value for key, value in self.identity(**changed).items()}
        return self.patiently("AddPartitionsToTxn", version, {**identity, "V3AndBelowTopics": topics})

    def add_group(self, version, group, **changed):
        return self.patiently("AddOffsetsToTxn", version, {**self.identity(**changed), "GroupId": group})

    def commit_offset(self, version, group, topic, partition=0, member="", generation=-1, **changed):
        offsets = [{"PartitionIndex": partition, "CommittedOffset": 5, "CommittedMetadata": "m"}]
        member = {"MemberId": member, "GenerationId": generation} if version >= 3 else {}
        topics = [{"Name": topic, "Partitions": offsets}]
        body = {**self.identity(**changed), **member, "GroupId": group, "Topics": topics}
        return self.patiently("TxnOffsetCommit", version, body)

    def send(self, topic, partition=0, version=9, epoch=0):
        records = batch.batch(
            2, base_time=self.peer.start, attributes=0x10, pid=self.id, pid_epoch=self.epoch + epoch, sequence=self.sequence
        )
        body = produce(topic, records, partition, transactional_id=self.name)
        code = self.peer.call("Produce", version, body)["Responses"][0]["PartitionResponses"][0]["ErrorCode"]
        if code == 0:
            self.sequence += 2
        return code

    def end(self, version, commits, **changed):
        return self.patiently("EndTxn", version, {**self.identity(**changed), "Committed": commits})

    def renew(self, commits, epoch=0):
        """EndTxn 5: the code, and how far the epoch is now from the one that was asked with."""
        asked = {**self.identity(epoch), "Committed": commits}
        for _ in range(300):
            values = self.peer.call("EndTxn", 5, asked)
            if values["ErrorCode"] not in NOT_YET:
                break
            self.peer.pause()
        if values["ErrorCode"]:
            return values["ErrorCode"]
        self.id, self.epoch, self.sequence = values["ProducerId"], values["ProducerEpoch"], 0
        return 0, self.epoch - asked["ProducerEpoch"]


def inner(topic):
    return topic.get("ResultsByPartition") or topic.get("Partitions") or []


def described(peer, producer):
    return peer.call("DescribeTransactions", 0, {"TransactionalIds": [producer.name]})["TransactionStates"][0]


def ends(peer, topic):
    """Whether readers of committed records are told an earlier end than others."""
    told = [peer.call("ListOffsets", 5, list_offsets(topic, -1, isolation=level)) for level in (0, 1)]
    everything, committed = (values["Topics"][0]["Partitions"][0]["Offset"] for values in told)
    return committed < everything


def case_transaction_states(peer):
    topic = peer.topic("t", 2)
    for version in versions("EndTxn"):
        producer = Producer(peer, f"states-{version}")
        note = lambda label, value: peer.note(f"{label} v{version}", value)  # noqa: E731
        for label, changed in (("", {}), (" of another id", {"other": 7}), (" of another epoch", {"epoch": 1})):
            for commits in (True, False):
                note(f"end of nothing {commits}{label}", producer.end(version, commits, **changed))
        for commits in (True, False):
            producer.add(3, [(topic, [0])])
            note(f"sent {commits}", producer.send(topic))
            note(f"open {commits}", ends(peer, topic))
            for label, changed in (("another id", {"other": 7}), ("an old epoch", {"epoch": -1}), ("a new epoch", {"epoch": 1})):
                note(f"end of {label} {commits}", producer.end(version, commits, **changed))
            note(f"end {commits}", producer.end(version, commits))
            note(f"again {commits}", producer.end(version, commits))
            note(f"the other way {commits}", producer.end(version, not commits))
            note(f"closed {commits}", ends(peer, topic))
        unknown = {"TransactionalId": peer.name_of("nobody"), "ProducerId": 1, "ProducerEpoch": 0, "Committed": True}
        note("unknown", producer.patiently("EndTxn", version, unknown))
        note("without an id", producer.patiently("EndTxn", version, {**unknown, "TransactionalId": ""}))


def case_transaction_epochs(peer):
    """Of producers that get a new epoch with each end (KIP-890), and that ask again as older ones do."""
    topic = peer.topic("t", 2)
    group = peer.name_of("group")
    for commits in (True, False):
        for repeats in (True, False):
            producer = Producer(peer, f"epochs-{commits}-{repeats}")
            note = lambda label, value: peer.note(f"{label} {commits} {repeats}", value)  # noqa: E731
            note("commit of nothing", producer.renew(True))
            note("abort of nothing", producer.renew(False))
            note("sent", [producer.send(topic, version=12) for _ in range(2)])
            note("offset", producer.commit_offset(5, group, topic))
            note("open", ends(peer, topic))
            note("an old epoch", producer.renew(commits, epoch=-1))
            note("a new epoch", producer.renew(commits, epoch=1))
            note("end", producer.renew(commits))
            while ends(peer, topic):  # Kafka's markers come later
                peer.pause()
            note("as before, an older client", producer.end(4, repeats, epoch=-1))
            note("an older client", producer.end(4, repeats))
            note("as before", producer.renew(repeats, epoch=-1))
            note("again", producer.renew(repeats))
            note("a late record", producer.send(topic, version=12, epoch=-1))


def case_transaction_timeouts(peer):
    """Of producers whose transaction the server has aborted meanwhile, older ones and those with KIP-890."""
    topic = peer.topic("t", 2)
    steps = {
        "older commit": lambda producer: producer.end(4, True),
        "older abort": lambda producer: producer.end(4, False),
        "commit": lambda producer: producer.renew(True),
        "abort": lambda producer: producer.renew(False),
        "record": lambda producer: producer.send(topic, version=12),
        "begins again": lambda producer: producer.begin(ProducerId=producer.id, ProducerEpoch=producer.epoch),
    }
    late = {}
    for old in (True, False):
        for label in steps:
            producer = late[label, old] = Producer(peer, f"late-{len(late)}", timeout=EXPIRY_MS)
            if old:
                producer.add(3, [(topic, [0])])
            peer.note(f"sent {label} {old}", producer.send(topic, version=9 if old else 12))
    for (label, old), producer in late.items():
        while (told := described(peer, producer))["TransactionState"] != "CompleteAbort":
            peer.pause()
        peer.note(f"epoch {label} {old}", told["ProducerEpoch"] - producer.epoch)
        peer.note(f"has begun {label} {old}", told["TransactionStartTimeMs"] > 0)
        peer.note(f"{label} {old}", steps[label](producer))
        peer.note(f"record after {label} {old}", producer.send(topic, version=12))
        peer.note(f"commit after {label} {old}", producer.renew(True))


def case_transaction_members(peer):
    topic = peer.topic("t", 2)
    missing = peer.name_of("missing")
    producer = Producer(peer, "members")
    producer.begin()  # an epoch has gone before
    peer.note("not added", producer.send(topic))
    for version in versions("AddPartitionsToTxn"):
        for label, topics in (
            ("one", [(topic, [0])]),
            ("again", [(topic, [0])]),
            ("all", [(topic, [0, 1])]),
            ("one too many", [(topic, [0, 2])]),
            ("missing", [(missing, [0]), (topic, [0])]),
            ("none", []),
        ):
            peer.note(f"{label} v{version}", producer.add(version, topics))
        for label, changed in (("another id", {"other": 7}), ("old", {"epoch": -1}), ("new", {"epoch": 1})):
            peer.note(f"{label} v{version}", producer.add(version, [(topic, [0])], **changed))
    peer.note("of an old epoch", producer.send(topic, epoch=-1))
    peer.note("of this epoch", producer.send(topic))
    for version in versions("AddOffsetsToTxn"):
        for label, changed in (("group", {}), ("group of another id", {"other": 7}), ("group, old", {"epoch": -1})):
            peer.note(f"{label} v{version}", producer.add_group(version, peer.name_of("group"), **changed))
    for version in versions("TxnOffsetCommit"):
        group = peer.name_of(f"group-{version}")
        producer.add_group(3, group)
        for label, name, partition in (("offset", topic, 0), ("no partition", topic, 2), ("no topic", missing, 0)):
            peer.note(f"{label} v{version}", producer.commit_offset(version, group, name, partition))
        if version >= 3:
            peer.note(f"no member v{version}", producer.commit_offset(version, group, topic, 0, "somebody", 1))
        asked = {"Groups": [{"GroupId": group, "Topics": [{"Name": topic, "PartitionIndexes": [0, 1]}]}]}
        peer.ask(f"offset before v{version}", "OffsetFetch", 8, asked)
        peer.ask(f"stable offset before v{version}", "OffsetFetch", 8, {**asked, "RequireStable": True})
    peer.note("end", producer.end(3, True))
    for version in versions("TxnOffsetCommit"):
        asked = {"GroupId": peer.name_of(f"group-{version}"), "Topics": [{"Name": topic, "PartitionIndexes": [0, 1]}]}
        for _ in range(300):
            found = peer.call("OffsetFetch", 8, {"Groups": [asked], "RequireStable": True})["Groups"][0]
            if found["Topics"][0]["Partitions"][0]["ErrorCode"] != 88:
                break
            peer.pause()
        peer.note(f"offset after v{version}", found["Topics"])


def case_transactional_producers(peer):
    topic = peer.topic("t")
    for version in versions("InitProducerId"):
        producer = Producer(peer, f"begin-{version}")
        old = {"ProducerId": producer.id, "ProducerEpoch": producer.epoch}
        for label, timeout in (("no time", 0), ("below", -1), ("longest", 900000), ("too long", 900001)):
            peer.note(f"{label} v{version}", producer.begin(timeout, version))
        peer.note(f"epochs v{version}", producer.epoch - old["ProducerEpoch"])
        peer.note(f"fenced v{version}", producer.end(1, True, epoch=-1))
        if version >= 3:
            peer.note(f"as before v{version}", producer.begin(60000, version, **old))
            now = {"ProducerId": producer.id, "ProducerEpoch": producer.epoch}
            peer.note(f"goes on v{version}", producer.begin(60000, version, **now))
            peer.note(f"again v{version}", producer.begin(60000, version, **now))
            peer.note(f"same epoch v{version}", producer.epoch - now["ProducerEpoch"])
            peer.note(f"stranger v{version}", producer.begin(60000, version, ProducerId=1 << 40, ProducerEpoch=0))
        producer.add(3, [(topic, [0])])
        peer.note(f"sent v{version}", producer.send(topic))
        peer.note(f"over an open one v{version}", producer.begin(60000, version))
        peer.note(f"nothing is open v{version}", ends(peer, topic))
    told = described(peer, producer)
    peer.note("described", {key: told[key] for key in ("ErrorCode", "TransactionState", "TransactionTimeoutMs", "Topics")})


def case_offsets_by_time_in_a_transaction(peer):
    """Readers of committed records hear of none that they cannot read yet."""
    topic = peer.topic("t")
    for after in (1000, 10):
        peer.produce(topic, batch.batch(1, base_time=peer.start + after))
    producer = Producer(peer, "p")
    producer.add(3, [(topic, [0])])
    records = batch.batch(1, base_time=peer.start + 2000, attributes=0x10, pid=producer.id, pid_epoch=producer.epoch, sequence=0)
    peer.call("Produce", 9, produce(topic, records, transactional_id=producer.name))
    peer.produce(topic, batch.batch(1, base_time=peer.start + 3000))
    for level in (0, 1):
        for after in (0, 500, 1500, 2500, 9000):
            peer.ask(f"{after} ms, level {level}", "ListOffsets", 5, list_offsets(topic, peer.start + after, isolation=level))
        peer.ask(f"largest, level {level}", "ListOffsets", 7, list_offsets(topic, -3, isolation=level))
