"""A group of real clients under load, and the conditions that the tests wait for."""


from cluster import Cluster
from harness.wait import Failed, wait_for
from harness.runner.scenario import Scenario
from harness.runner.watch import PATIENCE

#: The assignor that makes a member program use the consumer protocol.
UNIFORM = "uniform"
#: Not divisible by three or four, so that the members' shares differ.
PARTITIONS = 10


def protocol(member):
    return "consumer" if member.assignor == UNIFORM else "classic"


class Group(Scenario):
    def __init__(self, bootstrap):
        super().__init__(bootstrap, UNIFORM, PARTITIONS, Cluster)
        self.running = []

    def start(self, client, assignor=UNIFORM):
        member = super().start(client, assignor=assignor)
        self.running.append(member)
        return member

    def close(self, *members):
        for member in members:
            self.running.remove(member)
        super().close(*members)

    def kill(self, member):
        self.running.remove(member)
        super().kill(member)

    def wait(self, what, pending):
        """Polls until `pending` returns nothing. Otherwise it returns the state to report after the deadline."""
        wait_for(lambda: f"{what}: {pending()}", lambda: not pending(), PATIENCE, 0.1, self.check_members)

    def check_members(self):
        self.watch.raise_error()
        for member in self.running:
            if member.process.poll() is not None:
                raise Failed(f"{member.name} exited with status {member.process.returncode}; see {member.log}")

    def wait_stable(self):
        """Waits until the running members and the coordinator agree on a balanced assignment, and all records are read."""
        self.wait("a stable group", self._instability)
        self.wait_read_on()

    def wait_commits(self):
        """Waits until the committed offset of every partition has passed the current end of its log."""
        ends = self.load.ends()
        self.wait(f"commits after {ends}", lambda: {p: offset for p, offset in self.committed().items() if offset <= ends[p]})

    def _owned(self, member):
        # The copy is atomic, and another thread changes the set.
        return sorted(self.watch.owned[member.name].copy())

    def _instability(self):
        owned = sorted(map(self._owned, self.running))
        sizes = [len(partitions) for partitions in owned]
        if sorted(sum(owned, [])) != list(range(self.partitions)) or max(sizes) - min(sizes) > 1:
            return f"the members own {owned}; the coordinator reports {self.server.describe(self.group)}"
        group_type = "consumer" if "consumer" in map(protocol, self.running) else "classic"
        if (listed := self.server.listed(self.group)) != (group_type, "Stable"):
            return f"ListGroups reports {listed}; {self.server.describe(self.group)}"
        if group_type == "classic":
            described = self.server.describe_classic(self.group)
            return None if len(described["Members"]) == len(owned) else f"DescribeGroups reports {described}"
        described = self.server.describe(self.group)
        return None if described and self._is_reconciled(described) else f"the members own {owned}; the coordinator reports {described}"

    def _is_reconciled(self, group):
        members = group.members.values()
        expected = [(protocol(member), self._owned(member)) for member in self.running]
        return (
            (group.state, group.assignment_epoch) == ("Stable", group.epoch)
            and all(member.epoch == group.epoch and member.partitions == member.target for member in members)
            and sorted((member.protocol, member.partitions) for member in members) == sorted(expected)
        )

    def events(self, *kinds, since=0):
        return [event for event in self.watch.events[since:] if event.kind in kinds]
