"""Admin APIs: one list of steps, of which every client runs those that its own interface has."""

import contextlib
import json
import os
import signal
import subprocess
import threading
import time
from enum import IntEnum
from typing import Any, NamedTuple

from . import matrix
from .client import Failed
from .server import Refused, Server

#: Clients at a time: they wait most of their time.
JOBS = 4
#: Seconds for all steps of a client.
CLIENT_SECONDS = 300
#: Seconds after which a change must be seen.
SEEN_SECONDS = 60
RECORDS = 10
COMMITTED = 5


class Error(IntEnum):
    """Kafka's codes that come up here, under its names."""

    OFFSET_OUT_OF_RANGE = 1
    UNKNOWN_TOPIC_OR_PARTITION = 3
    INVALID_TOPIC_EXCEPTION = 17
    UNKNOWN_MEMBER_ID = 25
    TOPIC_ALREADY_EXISTS = 36
    INVALID_PARTITIONS = 37
    INVALID_CONFIG = 40
    SECURITY_DISABLED = 54
    NON_EMPTY_GROUP = 68
    GROUP_ID_NOT_FOUND = 69
    ELECTION_NOT_NEEDED = 84
    GROUP_SUBSCRIBED_TO_TOPIC = 86
    RESOURCE_NOT_FOUND = 91


#: Of a group that is not there: the error came with version 6 of DescribeGroups.
NO_GROUP = (Error.GROUP_ID_NOT_FOUND, {"state": "Dead", "members": 0})
#: The offset of a time after the last record: kadm makes the end of it.
NOT_YET = (-1, RECORDS)


class Step(NamedTuple):
    do: str
    expected: Any  # an Error, or the result; a tuple of those where either is right
    arguments: dict

    def is_look(self):
        return self.do.startswith(("list_", "describe_"))


def step(do, expected, **arguments):
    return Step(do, expected, arguments)


def cases(prefix, bootstrap):
    """Lists of steps. What a step is about is there from the start (`prepared`), or made by a step before it in its list.

    A client that lacks a change leaves out the rest of that list, in which one looks at what came of it.
    """
    records, new, unknown = (f"{prefix}-{name}" for name in ("records", "new", "unknown"))
    idle, busy = f"{prefix}-idle", f"{prefix}-busy"
    day = {"retention.ms": "86400000"}
    # Not at once: the records have no keys, and of those only the last stays.
    compact = {"cleanup.policy": "compact", "min.compaction.lag.ms": "86400000"}

    yield [
        step("describe_cluster", [bootstrap]),
        step("describe_log_dirs", [0, 1], topic=records),
    ]
    yield [
        step("create_topic", None, topic=new, partitions=3, configs=day),
        step("create_topic", Error.TOPIC_ALREADY_EXISTS, topic=new, partitions=4, configs={}),
        step("create_topic", Error.INVALID_TOPIC_EXCEPTION, topic=f"{new} one", partitions=1, configs={}),
        step("create_topic", Error.INVALID_PARTITIONS, topic=unknown, partitions=0, configs={}),
        step("create_topic", Error.INVALID_CONFIG, topic=unknown, partitions=1, configs={"retention.ms": "long"}),
        step("create_topic", Error.INVALID_CONFIG, topic=unknown, partitions=1, configs={"retention.moons": "1"}),
        step("list_topics", [new, records]),
        step("describe_topic", 3, topic=new),
        step("describe_topic", Error.UNKNOWN_TOPIC_OR_PARTITION, topic=unknown),
        step("describe_configs", day, topic=new, names=["retention.ms"]),
        step("describe_configs", Error.UNKNOWN_TOPIC_OR_PARTITION, topic=unknown, names=["retention.ms"]),
        step("delete_topic", Error.UNKNOWN_TOPIC_OR_PARTITION, topic=unknown),
        step("delete_topic", None, topic=new),
        step("delete_topic", Error.UNKNOWN_TOPIC_OR_PARTITION, topic=new),
        step("list_topics", [records]),
    ]
    yield [
        step("create_partitions", None, topic=records, partitions=4),
        step("create_partitions", Error.INVALID_PARTITIONS, topic=records, partitions=3),
        step("create_partitions", Error.INVALID_PARTITIONS, topic=records, partitions=4),
        step("create_partitions", Error.UNKNOWN_TOPIC_OR_PARTITION, topic=unknown, partitions=4),
        step("describe_topic", 4, topic=records),
    ]
    # All that a topic has of its own is replaced.
    yield [
        step("alter_configs", None, topic=records, configs=day),
        step("alter_configs", None, topic=records, configs=compact),
        step("alter_configs", Error.INVALID_CONFIG, topic=records, configs={"retention.ms": "long"}),
        step("alter_configs", Error.UNKNOWN_TOPIC_OR_PARTITION, topic=unknown, configs=day),
        step("describe_configs", compact, topic=records, names=[*compact]),
        step("alter_configs", None, topic=records, configs={}),
        step("describe_configs", {"cleanup.policy": "delete"}, topic=records, names=["cleanup.policy"]),
    ]
    yield [
        step("incremental_alter_configs", None, topic=records, set=day, delete=[]),
        step("incremental_alter_configs", None, topic=records, set=compact, delete=[]),
        step("incremental_alter_configs", Error.INVALID_CONFIG, topic=records, set={"retention.ms": "long"}, delete=[]),
        step("incremental_alter_configs", Error.UNKNOWN_TOPIC_OR_PARTITION, topic=unknown, set=day, delete=[]),
        step("describe_configs", {**day, **compact}, topic=records, names=[*day, *compact]),
        step("incremental_alter_configs", None, topic=records, set={}, delete=["cleanup.policy"]),
        step("describe_configs", {**day, "cleanup.policy": "delete"}, topic=records, names=[*day, "cleanup.policy"]),
    ]
    yield [
        step("list_offsets", 0, topic=records, partition=0, at="earliest"),
        step("list_offsets", RECORDS, topic=records, partition=0, at="latest"),
        step("list_offsets", 0, topic=records, partition=0, at=1),
        step("list_offsets", NOT_YET, topic=records, partition=0, at=(int(time.time()) + 86_400) * 1000),
        step("list_offsets", Error.UNKNOWN_TOPIC_OR_PARTITION, topic=unknown, partition=0, at="latest"),
        step("delete_records", 4, topic=records, partition=0, offset=4),
        step("delete_records", Error.OFFSET_OUT_OF_RANGE, topic=records, partition=0, offset=RECORDS + 1),
        step("list_offsets", 4, topic=records, partition=0, at="earliest"),
        step("list_offsets", RECORDS, topic=records, partition=0, at="latest"),
    ]
    yield [
        step("list_groups", [busy, idle]),
        step("describe_group", {"state": "Stable", "members": 1}, group=busy),
        step("describe_group", {"state": "Empty", "members": 0}, group=idle),
        step("describe_group", NO_GROUP, group=unknown),
        step("list_group_offsets", COMMITTED, group=idle, topic=records, partition=0),
        step("list_group_offsets", None, group=idle, topic=records, partition=1),
        step("list_group_offsets", None, group=unknown, topic=records, partition=0),
    ]
    yield [
        step("alter_group_offsets", None, group=idle, topic=records, partition=1, offset=0),
        step("alter_group_offsets", Error.UNKNOWN_MEMBER_ID, group=busy, topic=records, partition=0, offset=9),
        step("alter_group_offsets", Error.UNKNOWN_TOPIC_OR_PARTITION, group=idle, topic=unknown, partition=0, offset=9),
        step("list_group_offsets", 0, group=idle, topic=records, partition=1),
        step("list_group_offsets", None, group=busy, topic=records, partition=0),
    ]
    yield [
        step("delete_group_offsets", None, group=idle, topic=records, partition=0),
        step("delete_group_offsets", Error.GROUP_SUBSCRIBED_TO_TOPIC, group=busy, topic=records, partition=0),
        step("delete_group_offsets", Error.GROUP_ID_NOT_FOUND, group=unknown, topic=records, partition=0),
        step("list_group_offsets", None, group=idle, topic=records, partition=0),
    ]
    yield [
        step("delete_group", None, group=idle),
        step("delete_group", Error.NON_EMPTY_GROUP, group=busy),
        step("delete_group", Error.GROUP_ID_NOT_FOUND, group=idle),
        step("list_groups", [busy]),
    ]
    yield [
        step("elect_leaders", Error.ELECTION_NOT_NEEDED, topic=records, partition=0),
        step("elect_leaders", Error.UNKNOWN_TOPIC_OR_PARTITION, topic=unknown, partition=0),
        step("describe_acls", Error.SECURITY_DISABLED),
        step("describe_user_scram_credentials", Error.RESOURCE_NOT_FOUND, user=unknown),
    ]
    yield [
        step("alter_client_quotas", None, client_id=prefix, set={"producer_byte_rate": 1e9, "consumer_byte_rate": 2e9}, delete=[]),
        step("alter_client_quotas", None, client_id=prefix, set={}, delete=["producer_byte_rate"]),
        step("describe_client_quotas", {"consumer_byte_rate": 2e9}, client_id=prefix),
        step("alter_client_quotas", None, client_id=prefix, set={}, delete=["consumer_byte_rate"]),
        step("describe_client_quotas", {}, client_id=prefix),
    ]


#: Every operation there is.
OPERATIONS = {step.do for case in cases("", "") for step in case}


def run(clients, bootstrap, tally):
    matrix.each(clients, "admin", JOBS, run_client, bootstrap, tally)


def run_client(client, bootstrap, prefix):
    """The faults, and what a line may say about it."""
    started = time.monotonic()
    operations = client.capabilities["admin"]
    steps = list(possible(cases(prefix, bootstrap), operations))
    faults = [f"README.md has no operation {name}" for name in set(operations) - OPERATIONS]
    try:
        with prepared(bootstrap, prefix), Admin(client, bootstrap) as admin:
            for step in steps:
                answer = admin.answer(step, prefix)
                if not fits(step, answer):
                    faults.append(f"{step.do} {json.dumps(step.arguments)}: {answer}, expected {step.expected!r}")
    except (Failed, Refused, OSError) as error:
        faults.append(error)
    return faults, f"{len(steps)} steps, {time.monotonic() - started:.0f} s"


def possible(all_cases, operations):
    """The steps that a client with these operations can do, and learn something from."""
    for case in all_cases:
        for step in case:
            if step.do in operations:
                yield step
            elif not step.is_look():
                break


@contextlib.contextmanager
def prepared(bootstrap, prefix):
    """A topic of two partitions with records in the first, a group that has committed some, and one with a member."""
    topic = f"{prefix}-records"
    with Server(bootstrap) as server:
        server.create_topic(topic, 2)
        server.produce(topic, 0, [b"%d" % i for i in range(RECORDS)])
        server.commit(f"{prefix}-idle", topic, 0, COMMITTED)
        with server.member(f"{prefix}-busy", topic):
            yield


class Admin:
    """The process of the verb `admin`."""

    def __init__(self, client, bootstrap):
        self.log = client.logs / f"{client.name}-admin.log"
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [str(client.script), "admin", bootstrap],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, start_new_session=True,
            )
        self._timer = threading.Timer(CLIENT_SECONDS, self._kill)

    def __enter__(self):
        self._timer.start()
        return self

    def __exit__(self, kind, *_):
        self.process.stdin.close()
        status = self.process.wait()
        self._timer.cancel()
        self._kill()
        self.process.stdout.close()
        if status and kind is None:
            raise Failed(f"it ended with {status}, see {self.log}")

    def _kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)

    def answer(self, step, prefix):
        """Brokers hear of changes a moment later, so a look may be repeated."""
        deadline = time.monotonic() + SEEN_SECONDS
        while True:
            answer = self._ask({"do": step.do, **step.arguments})
            if step.do in ("list_topics", "list_groups") and "result" in answer:
                answer["result"] = sorted(name for name in answer["result"] if name.startswith(prefix))
            if fits(step, answer) or not step.is_look() or time.monotonic() > deadline:
                return answer
            time.sleep(0.2)

    def _ask(self, question):
        try:
            self.process.stdin.write(json.dumps(question).encode() + b"\n")
            self.process.stdin.flush()
            line = self.process.stdout.readline()
            return dict(json.loads(line))
        except (OSError, ValueError) as error:
            raise Failed(f"no answer to {question}, see {self.log}: {error}") from None


def fits(step, answer):
    either = step.expected if isinstance(step.expected, tuple) else (step.expected,)
    return any(
        # A client that refuses bad input by itself has no code to tell.
        answer in ({"error": expected}, {"error": None}) if isinstance(expected, Error) else answer == {"result": expected}
        for expected in either
    )
