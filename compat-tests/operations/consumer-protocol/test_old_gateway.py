"""During a rolling upgrade, a gateway without the consumer protocol must not damage a group that uses it.

The members of that group are single requests, because client libraries stop when their coordinator lacks the protocol.
"""

import os
import time

from cases_groups import commit, join
from cluster import Cluster, error_codes, partitions_of
from group_test import CONFLUENT, FRANZ_GO, GroupTest
from harness.wait import wait_for

SESSION_TIMEOUT = 20
TOPIC, PARTITIONS = "upgraded", 4
INCONSISTENT_GROUP_PROTOCOL, UNKNOWN_MEMBER_ID, NON_EMPTY_GROUP, GROUP_SUBSCRIBED_TO_TOPIC = 23, 25, 68, 86


class Member:
    def __init__(self, cluster, group, member_id):
        self.cluster, self.group, self.id = cluster, group, member_id
        self.epoch, self.assignment = 0, {"TopicPartitions": []}

    def heartbeat(self):
        body = {"GroupId": self.group, "MemberId": self.id, "MemberEpoch": self.epoch, "RebalanceTimeoutMs": 60_000,
                "SubscribedTopicNames": [TOPIC], **self.assignment}
        response = self.cluster.call(self.group, "ConsumerGroupHeartbeat", 1, body)
        assert not error_codes(response), response
        self.epoch, self.assignment = response["MemberEpoch"], response["Assignment"] or self.assignment

    def commit(self, offset):
        for partition in partitions_of(self.assignment):
            body = commit(self.group, TOPIC, offset + partition, partition, member=self.id, generation=self.epoch)
            response = self.cluster.call(self.group, "OffsetCommit", 9, body)
            assert not error_codes(response), response

    def leave(self):
        self.epoch = -1
        self.heartbeat()


class OldGateway(GroupTest):
    def setUp(self):
        super().setUp()
        self.deploy("--topic", f"{TOPIC}:{PARTITIONS}", gateways=2, session_timeout=SESSION_TIMEOUT)
        self.new, self.old = self.nodes
        self.old.stop()
        self.old.binary = os.environ["OLD_GATEWAY"]
        self.old.arguments = ["serve", "--database-url", self.url, "--node-id", "2", "--coordinator-lease-ms", "3000",
                              "--offsets-retention-check-interval-ms", "200"]
        self.cluster = Cluster(self.bootstrap)

    def hand_over(self, source, target):
        self.start_again(target)
        source.stop()

    def stable_members(self, group, count):
        members = [Member(self.cluster, group, f"member-{number}") for number in range(count)]

        def is_stable():
            for member in members:
                member.heartbeat()
            return self.cluster.describe(group).state == "Stable"

        wait_for("a stable group", is_stable)
        for member in members:
            member.commit(10)
        self.assertEqual(self.offsets(group), {partition: 10 + partition for partition in range(PARTITIONS)})
        return members

    def offsets(self, group):
        return self.cluster.committed(group, TOPIC, PARTITIONS)

    def lease_owners(self, group):
        return self.postgres.sql("SELECT partition_id, lock_owner FROM {}_kafka_partition_lease "
                                 "WHERE consumer_group = %s AND locked_until > now() ORDER BY 1", group)

    def test_a_group_with_members_is_unchanged(self):
        members = self.stable_members("g", 2)
        before, offsets, owners = self.cluster.describe("g"), self.offsets("g"), self.lease_owners("g")
        self.assertEqual(len(owners), PARTITIONS)

        self.hand_over(self.new, self.old)
        self.assertEqual(self.cluster.coordinator("g"), self.old.kafka)
        expired = time.monotonic() + SESSION_TIMEOUT + 1
        self.assert_requests_are_rejected("g")
        self.expire_offsets()
        # The placeholder must outlast the sessions of the members that it replaces.
        time.sleep(max(0, expired - time.monotonic()))
        self.assert_requests_are_rejected("g")
        self.assertEqual(self.offsets("g"), offsets)

        self.hand_over(self.old, self.new)
        self.assertEqual((self.cluster.describe("g"), self.offsets("g")), (before, offsets))
        for member in members:
            member.heartbeat()
            member.commit(20)
        self.assertEqual(self.cluster.describe("g"), before)
        wait_for("the partition leases", lambda: self.lease_owners("g") == owners)

    def assert_requests_are_rejected(self, group):
        def errors(api, version, body):
            return error_codes(self.cluster.call(group, api, version, body))

        self.assertEqual(len(self.cluster.describe_classic(group)["Members"]), 1)
        self.assertEqual(errors("JoinGroup", 2, join(group)), {INCONSISTENT_GROUP_PROTOCOL})
        self.assertEqual(errors("JoinGroup", 9, join(group)), {INCONSISTENT_GROUP_PROTOCOL})
        self.assertEqual(errors("JoinGroup", 9, {**join(group), "GroupInstanceId": "static"}), {INCONSISTENT_GROUP_PROTOCOL})
        self.assertEqual(errors("DeleteGroups", 2, {"GroupsNames": [group]}), {NON_EMPTY_GROUP})
        topics = [{"Name": TOPIC, "Partitions": [{"PartitionIndex": 0}]}]
        self.assertIn(errors("OffsetDelete", 0, {"GroupId": group, "Topics": topics}), ({NON_EMPTY_GROUP}, {GROUP_SUBSCRIBED_TO_TOPIC}))
        self.assertEqual(errors("OffsetCommit", 8, commit(group, TOPIC)), {UNKNOWN_MEMBER_ID})

    def expire_offsets(self):
        """Makes all offsets a year old. The offset of a group without members shows that the gateway has applied retention."""
        self.assertFalse(error_codes(self.cluster.call("control", "OffsetCommit", 8, commit("control", TOPIC))))
        self.assertEqual(self.offsets("control")[0], 1)
        self.postgres.sql("""
            UPDATE {}_consumer_offset SET kafka_committed_at = kafka_committed_at - interval '1 year';
            UPDATE {}_consumer_registration SET last_heartbeat_at = last_heartbeat_at - interval '1 year',
                kafka_heartbeat_at = kafka_heartbeat_at - interval '1 year';
            UPDATE {}_kafka_group SET updated_at = updated_at - interval '1 year'""")
        wait_for("the offset of the control group to expire", lambda: self.offsets("control")[0] == -1)

    def test_an_empty_group_keeps_its_offsets(self):
        (member,) = self.stable_members("g", 1)
        member.leave()
        offsets = self.offsets("g")
        self.hand_over(self.new, self.old)
        self.assertEqual(self.offsets("g"), offsets)
        self.hand_over(self.old, self.new)
        self.assertEqual((self.cluster.listed("g"), self.offsets("g")), (("consumer", "Empty"), offsets))
        self.stable_members("g", 2)

    def test_removing_the_placeholder_empties_the_group(self):
        """An administrator who removes all members through the old gateway removes the placeholder."""
        self.stable_members("g", 2)
        offsets = self.offsets("g")
        self.hand_over(self.new, self.old)
        members = [{"MemberId": member["MemberId"]} for member in self.cluster.describe_classic("g")["Members"]]
        self.assertFalse(error_codes(self.cluster.call("g", "LeaveGroup", 4, {"GroupId": "g", "Members": members})))
        self.hand_over(self.old, self.new)
        self.assertEqual((self.cluster.listed("g"), self.offsets("g")), (("classic", "Empty"), offsets))
        # The rows of the removed members must not come back when the group is loaded again.
        self.stable_members("g", 1)
        self.new.stop()
        self.start_again(self.new)
        self.assertEqual(list(self.cluster.describe("g").members), ["member-0"])

    def test_a_classic_group_rebalances_on_both_gateways(self):
        """The group has had the type `consumer`, so the old gateway also reads the state that a downgrade writes."""
        confluent, franz_go = self.clients(CONFLUENT, FRANZ_GO)
        with self.group() as group:
            first, upgraded = group.start(confluent, "range"), group.start(franz_go)
            group.wait_stable()
            group.close(upgraded)
            group.wait_stable()

            self.hand_over(self.new, self.old)
            group.wait_owners(first, group.start(franz_go, "range"))
            group.wait_commits()

            self.hand_over(self.old, self.new)
            group.wait_stable()
            group.close(first)
            group.wait_stable()
            group.wait_commits()
