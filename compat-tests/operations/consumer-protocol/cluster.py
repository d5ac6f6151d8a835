"""The tests' own requests to a cluster whose gateways can fail at any time."""

import functools
import time
from typing import NamedTuple

from cases_groups import fetch
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from deployment import QUIET
from peer import Closed, Connection
from harness.wait import Failed
from harness.runner.watch import PATIENCE

#: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR
RETRIABLE = {14, 15, 16}
GROUP_ID_NOT_FOUND = 69
#: The values of MemberType in ConsumerGroupDescribe.
PROTOCOLS = {0: "classic", 1: "consumer"}


class MemberState(NamedTuple):
    protocol: str
    epoch: int
    partitions: list
    target: list


class GroupState(NamedTuple):
    state: str
    epoch: int
    assignment_epoch: int
    #: MemberState by member ID.
    members: dict


def error_codes(response):
    """The error codes other than NONE anywhere in a response."""
    if isinstance(response, dict):
        return {response.get("ErrorCode", 0)} - {0} | error_codes(list(response.values()))
    return set().union(*map(error_codes, response)) if isinstance(response, list) else set()


def partitions_of(assignment):
    return sorted(partition for topic in assignment["TopicPartitions"] for partition in topic["Partitions"])


def send(address, api, version, body):
    host, port = address.rsplit(":", 1)
    with Connection((host, int(port))) as connection:
        return connection.call(api, version, body)


class Cluster:
    """Replaces runner.server.Server, which supports only a single broker that stays up."""

    def __init__(self, bootstrap):
        self.addresses = bootstrap.split(",")
        self.config = {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 500, "logger": QUIET}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.__dict__.pop("producer", None)

    @functools.cached_property
    def producer(self):
        return Producer({**self.config, "enable.idempotence": True})

    def create_topic(self, topic, partitions):
        admin = AdminClient(self.config)
        admin.create_topics([NewTopic(topic, partitions)])[topic].result(PATIENCE)

    def produce(self, topic, partition, values):
        """Returns the offset of the first value once all values are acknowledged."""
        reports = []
        for value in values:
            self.producer.produce(topic, value, partition=partition, on_delivery=lambda *report: reports.append(report))
        self.producer.flush(PATIENCE)
        assert [error for error, _ in reports] == [None] * len(values), reports
        return reports[0][1].offset()

    def committed(self, group, topic, partitions):
        """The offset of every partition. It is -1 if none is committed, so that a lost offset counts as moving back."""
        response = self.call(group, "OffsetFetch", 7, fetch(7, group, {topic: range(partitions)}))
        assert not error_codes(response), response
        return {partition["PartitionIndex"]: partition["CommittedOffset"] for partition in response["Topics"][0]["Partitions"]}

    def describe(self, group):
        """The GroupState, or None unless the group has the type `consumer`."""
        (found,) = self.call(group, "ConsumerGroupDescribe", 1, {"GroupIds": [group]})["Groups"]
        if found["ErrorCode"] == GROUP_ID_NOT_FOUND:
            return None
        assert not found["ErrorCode"], found
        members = {
            member["MemberId"]: MemberState(PROTOCOLS[member["MemberType"]], member["MemberEpoch"],
                                            partitions_of(member["Assignment"]), partitions_of(member["TargetAssignment"]))
            for member in found["Members"]
        }
        return GroupState(found["GroupState"], found["GroupEpoch"], found["AssignmentEpoch"], members)

    def describe_classic(self, group):
        return self.call(group, "DescribeGroups", 5, {"Groups": [group]})["Groups"][0]

    def listed(self, group):
        """The type and state in the coordinator's ListGroups response, or None if the group is missing."""
        groups = self.call(group, "ListGroups", 5, {})["Groups"]
        return next(((found["GroupType"], found["GroupState"]) for found in groups if found["GroupId"] == group), None)

    def call(self, group, api, version, body):
        return self.call_coordinator(group, api, version, body)[1]

    def coordinator(self, group):
        """The address of the gateway that has loaded the group."""
        return self.call_coordinator(group, "DescribeGroups", 5, {"Groups": [group]})[0]

    def call_coordinator(self, group, api, version, body):
        """Retries until the group's coordinator responds, and returns its address and the response."""
        deadline = time.monotonic() + PATIENCE
        while True:
            try:
                last = send(self.addresses[0], "FindCoordinator", 3, {"Key": group})
                if not last["ErrorCode"]:
                    address = f"{last['Host']}:{last['Port']}"
                    last = send(address, api, version, body)
                    if not error_codes(last) & RETRIABLE:
                        return address, last
            except (Closed, OSError) as error:
                last = error
            if time.monotonic() > deadline:
                raise Failed(f"{api} for {group} did not succeed within {PATIENCE} s: {last!r}")
            self.addresses.append(self.addresses.pop(0))
            time.sleep(0.1)
