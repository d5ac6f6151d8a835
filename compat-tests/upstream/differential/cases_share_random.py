"""Seeded random sequences of fetches and acknowledgments by two members on one partition.

Every fetch has room for all released records, because Kafka's limit on a fetch depends on the batches that contain them.
"""

import os
import random

from share_group import ShareTopics
from share_session import ACCEPT, REJECT, RELEASE, SHORT_WAIT_MS, open_sessions

SEQUENCES = 2 if "CI" in os.environ else 8
STEPS = 40
#: At this delivery limit, Kafka does not return fewer records to a fetch that includes redeliveries.
CONFIGS = {"share.delivery.count.limit": 2}


def run_sequence(topics, seed, keeps_batches):
    chance, suffix = random.Random(seed), f"seed-{seed}"
    held = {session: set() for session in open_sessions(topics, suffix, "a", "b", configs=CONFIGS)}
    if keeps_batches:
        topics.keep_batches(suffix)
    last_acquired = released = 0
    for _ in range(STEPS):
        session = chance.choice(list(held))
        step = chance.choice(("fetch", "fetch", "acknowledge", "acknowledge", "any range"))
        if step == "fetch":
            size = chance.randint(1, 6)
            topics.produce(suffix, size, batch_size=size)
            acquired = session.take("fetch", released + chance.randint(1, 8))
            held[session].update(acquired)
            last_acquired, released = max(last_acquired, *acquired), 0
            continue
        if step == "acknowledge":
            offsets = sorted(chance.sample(sorted(held[session]), chance.randint(0, len(held[session]))))
            acks = [(offset, offset, chance.choice((ACCEPT, RELEASE, RELEASE, REJECT))) for offset in offsets]
        else:
            first = chance.randint(0, last_acquired)
            offsets = range(first, min(first + chance.randint(0, 2), last_acquired) + 1)
            acks = [(first, offsets[-1], ACCEPT)]
        partitions = session.acknowledge(f"acknowledge {acks}", acks)["Responses"]
        if not any(partition["ErrorCode"] for partition in partitions.values()):
            held[session].difference_update(offsets)
            released += sum(kind == RELEASE for _, _, kind in acks)
    session.take("the rest", 500, MaxWaitMs=SHORT_WAIT_MS)


def case_share_random(peer):
    topics = ShareTopics(peer)
    for seed in range(SEQUENCES):
        run_sequence(topics, seed, keeps_batches=seed % 2)
