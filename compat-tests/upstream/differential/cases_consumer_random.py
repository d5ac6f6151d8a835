"""Seeded sequences of valid and invalid requests to one consumer group. Every response must equal Kafka's."""

import itertools
import os
import random

from cases_consumer_offsets import Offsets
from classic_member import ClassicMember
from consumer_group import LEAVE, REBALANCE_TIMEOUT_MS, STATIC_LEAVE, Group, Topics

SEQUENCES = 4 if "CI" in os.environ else 20
STEPS = 150
PARTITIONS = {"t": 5, "u": 3, "v": 1}


class Sequence:
    def __init__(self, topics, seed):
        self.random = random.Random(seed)
        self.group = Group(topics, f"seed {seed}")
        self.offsets = Offsets(self.group)
        self.restarts = itertools.count()
        # This member selects the range assignor and prevents a downgrade.
        self.group.member("anchor").join(None, [])
        self.members = [self.group.member(name, instance=instance) for name, instance in zip("abcd", (None, None, "i", "j"))]
        self.classic = [ClassicMember(self.group, name, ["t"], member_id=name) for name in ("bb", "e")] if seed % 2 else []

    def subscription(self):
        return self.random.sample(list(PARTITIONS), self.random.randint(0, len(PARTITIONS)))

    def step(self):
        member = self.random.choice(self.members + self.classic)
        if member in self.classic:
            self.classic_step(member)
        elif member.epoch <= 0:
            self.join(member)
        else:
            self.consumer_step(member)

    def join(self, member):
        if member.instance and self.random.random() < 0.5:
            member.id = f"{member.name}{next(self.restarts)}"
        member.join("join", self.subscription())

    def consumer_step(self, member):
        """A rejoin omits the instance ID, because the gateway accepts it where Kafka does not (see deliberate.py)."""
        actions = {
            lambda: member.acknowledge("acknowledge"): 8,
            lambda: member.heartbeat("minimal"): 3,
            lambda: member.send("response lost", owned=member.assignment): 1,
            lambda: member.acknowledge("full", topics=self.subscription(), RebalanceTimeoutMs=REBALANCE_TIMEOUT_MS): 1,
            lambda: member.heartbeat("subscribe", self.subscription()): 1,
            lambda: member.heartbeat("owns nothing", owned={}): 1,
            lambda: member.acknowledge("other epoch", MemberEpoch=max(1, member.epoch + self.random.randint(-3, 1))): 1,
            lambda: member.join("rejoin", self.subscription(), InstanceId=None): 1,
            lambda: member.leave("leave", self.random.choice((LEAVE, STATIC_LEAVE)) if member.instance else LEAVE): 1,
            lambda: self.commit(member.id, member.epoch): 3,
        }
        self.random.choices(list(actions), list(actions.values()))[0]()

    def classic_step(self, member):
        def subscribe():
            member.topics = self.subscription()
            member.join("subscribe", owned=member.assignment)

        actions = {
            lambda: member.heartbeat("heartbeat"): 4,
            lambda: member.rejoin("eager"): 2,
            lambda: member.rejoin("cooperative", owned=member.assignment): 4,
            lambda: member.sync("sync"): 1,
            subscribe: 1,
            lambda: member.leave("leave"): 1,
            lambda: self.commit(member.id, member.generation): 2,
        }
        self.random.choices(list(actions), list(actions.values()))[0]()

    def commit(self, member_id, epoch):
        topic = self.random.choice(list(PARTITIONS))
        partitions = {topic: [self.random.randrange(PARTITIONS[topic])]}
        epoch -= self.random.randint(0, 3)
        self.offsets.commit(f"{member_id}: commit {partitions} with epoch {epoch}", member_id, epoch, partitions)


def case_consumer_random(peer):
    topics = Topics(peer, **PARTITIONS)
    for seed in range(SEQUENCES):
        sequence = Sequence(topics, seed)
        for _ in range(STEPS):
            sequence.step()
            sequence.group.describe("after the step")
        sequence.offsets.fetch("at the end")
