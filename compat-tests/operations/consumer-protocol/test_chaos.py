"""Four client libraries share a group while members, gateways and PostgreSQL are killed with SIGKILL."""

import time

from group_test import CONFLUENT, FRANZ_GO, JAVA, PLATFORMATIC, GroupTest, rounds


class Chaos(GroupTest):
    def test_members_gateways_and_postgres_are_killed(self):
        self.deploy(gateways=3)
        clients = self.clients(JAVA, CONFLUENT, FRANZ_GO, PLATFORMATIC)
        faults = [self.kill_member, self.kill_coordinator, self.kill_other_gateway, self.kill_postgres, self.kill_during_rebalance]
        order = self.shuffled(faults, rounds(len(faults)))
        self.victims = iter(self.shuffled(clients, len(order)))
        with self.group() as group:
            for client in clients:
                group.start(client)
            group.wait_stable()
            for fault in order:
                group.watch.note(None, "fault", name=fault.__name__)
                fault(group)
                # The next fault usually strikes a group that has not recovered yet.
                if self.random.random() < 0.3:
                    group.wait_stable()
                else:
                    self.pause()
            group.wait_stable()
            group.wait_commits()
            readers = {group.watch.members[event.member].client for event in group.events("committed")}
            self.assertEqual(readers, set(clients))

    def pause(self):
        time.sleep(self.random.uniform(0, 1.5))

    def victim(self, group):
        client = next(self.victims)
        return next(member for member in group.running if member.client is client)

    def kill_member(self, group):
        member = self.victim(group)
        group.kill(member)
        group.start(member.client)

    def kill_coordinator(self, group):
        self.kill_gateway(group, self.coordinator(group))

    def kill_other_gateway(self, group):
        coordinator = self.coordinator(group)
        self.kill_gateway(group, self.random.choice([node for node in self.nodes if node is not coordinator]))

    def kill_gateway(self, group, node):
        node.kill()
        # The gateway returns either before its lease expires or after another gateway has taken over.
        if self.random.random() < 0.5:
            self.coordinator(group)
        self.start_again(node)

    def kill_postgres(self, _group):
        self.postgres.kill()
        # Shorter or longer than the coordinator lease.
        time.sleep(self.random.uniform(0, 5))
        self.postgres.start()

    def kill_during_rebalance(self, group):
        """Kills the coordinator as soon as a new member has raised the group epoch, and then an old member."""
        member, coordinator = self.victim(group), self.coordinator(group)
        before = group.server.describe(group.group).members.keys()
        group.start(member.client)
        group.wait("a new member", lambda: None if group.server.describe(group.group).members.keys() - before else list(before))
        self.kill_gateway(group, coordinator)
        group.kill(member)
