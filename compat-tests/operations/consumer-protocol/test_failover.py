"""A coordinator failover causes no rebalance.

@platformatic/kafka 1.35 does not take part, because it never looks up the coordinator again.
"""

import time

from deployment import Node
from group_test import CONFLUENT, FRANZ_GO, JAVA, SESSION_TIMEOUT, GroupTest, rounds


class Failover(GroupTest):
    def test_the_coordinator_is_killed_or_stopped(self):
        self.deploy(gateways=2)
        with self.group() as group:
            for client in self.clients(JAVA, CONFLUENT, FRANZ_GO):
                group.start(client)
            group.wait_stable()
            before, since = group.server.describe(group.group), len(group.watch.events)

            def assert_unchanged():
                self.assertEqual(group.server.describe(group.group), before)
                # Some clients report an empty assignment when they reconnect.
                changes = group.events("assigned", "revoked", "lost", since=since)
                self.assertEqual([event for event in changes if event.fields["partitions"]], [])

            for end in self.shuffled([Node.kill, Node.stop], rounds(2)):
                node = self.coordinator(group)
                group.watch.note(None, "fault", name=end.__name__)
                end(node)
                self.assertIsNot(self.coordinator(group), node)
                # A member whose heartbeats the new coordinator does not accept is removed only after its session timeout.
                expired = time.monotonic() + SESSION_TIMEOUT + 1
                group.wait_commits()
                while time.monotonic() < expired:
                    assert_unchanged()
                    time.sleep(0.5)
                self.start_again(node)
                group.wait_commits()
                assert_unchanged()
