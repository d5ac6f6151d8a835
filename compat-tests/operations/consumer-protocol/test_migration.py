"""A classic group is rolled to the consumer protocol and back, one member at a time, under load."""

import math

from group import UNIFORM
from group_test import CONFLUENT, FRANZ_GO, JAVA, GroupTest, rounds


def prevents_upgrade(member):
    """As the leader, librdkafka's cooperative assignor adds user data to assignments. Apache Kafka does not convert such a group."""
    return (member.client.name, member.assignor) == (CONFLUENT, "cooperative-sticky")


class Migration(GroupTest):
    def test_eager_members(self):
        self.migrate("range")

    def test_cooperative_members(self):
        self.migrate("cooperative-sticky")

    def migrate(self, classic_assignor):
        self.deploy(gateways=2)
        clients = self.clients(JAVA, CONFLUENT, FRANZ_GO)
        with self.group() as group:
            for client in clients:
                group.start(client, classic_assignor)
            group.wait_stable()
            for _ in range(math.ceil(rounds(1) / (2 * len(clients)))):
                self.roll(group, UNIFORM)
                self.roll(group, classic_assignor)
            self.assertEqual(group.events("lost"), [], "a member was fenced")

    def roll(self, group, assignor):
        """Replaces every member. `wait_stable` checks the type of the group and the protocol of each member."""
        members = self.random.sample(group.running, len(group.running))
        # Another gateway must load the group while it has both kinds of member, or directly after its conversion.
        restart_after = self.random.choice(members)
        members.sort(key=lambda member: not prevents_upgrade(member))
        for member in members:
            if prevents_upgrade(member) or self.random.random() < 0.5:
                group.close(member)
                group.wait_stable()
                group.start(member.client, assignor)
            else:
                group.start(member.client, assignor)
                group.wait_stable()
                group.close(member)
            group.wait_stable()
            if member is restart_after:
                self.restart_coordinator(group)
            group.wait_commits()

    def restart_coordinator(self, group):
        node = self.coordinator(group)
        node.stop()
        self.start_again(node)
        group.wait_stable()
