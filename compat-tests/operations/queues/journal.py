"""The events of one client process. A request is recorded before it is sent, so SIGKILL can lose only its outcome."""

import itertools
import json
import random
import time
from pathlib import Path

from workload import ACCEPT, REJECT, RELEASE


class Journal:
    """Also makes the client's seeded choices."""

    def __init__(self, directory, name, seed):
        self.directory, self.name = Path(directory), name
        self.file = open(self.directory / f"{name}.events", "ab", buffering=0)
        self.random = random.Random(f"{seed} {name}")
        self.numbers = itertools.count()

    def write(self, event, **fields):
        """Returns the event's ID, which is unique in the history."""
        fields = {"event": event, "id": f"{self.name}/{next(self.numbers)}", **fields}
        self.file.write(json.dumps(fields).encode() + b"\n")
        return fields["id"]

    def attempt(self, deliveries, action, client, seconds=0):
        """`seconds` is the delay of a release or the duration of an extension."""
        return self.write("attempt", deliveries=deliveries, action=action, client=client, seconds=seconds, asked=time.time())

    def outcome(self, attempt, outcome):
        self.write("outcome", attempt=attempt, outcome=outcome, done=time.time())

    def is_draining(self):
        """At the end of the test, producers stop and workers accept everything."""
        return (self.directory / "drain").exists()

    def chance(self, probability):
        return not self.is_draining() and self.random.random() < probability

    def choose_action(self, record):
        """One record in a hundred is always released, so that it reaches the delivery limit."""
        if self.is_draining():
            return ACCEPT
        return RELEASE if record.endswith("07") else self.random.choices((ACCEPT, RELEASE, REJECT), (75, 20, 5))[0]


def read_events(directory):
    # The last line of a running or killed client can be incomplete.
    return [json.loads(line) for path in sorted(Path(directory).glob("*.events")) for line in path.read_text().split("\n")[:-1]]
