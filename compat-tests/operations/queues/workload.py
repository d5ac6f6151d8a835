"""The names and settings that the test, its clients and the checker share. Durations are in seconds."""

import json
from typing import NamedTuple, Optional

GROUP, ORDERED_GROUP = "workers", "ordered"
ORDERED_TOPIC, EXPIRING_TOPIC = "keyed", "expiring"
#: The first two have the name of their storage format.
TOPICS = ("rows", "batches", ORDERED_TOPIC)
#: The topics of each group's share consumers.
SUBSCRIPTIONS = {GROUP: TOPICS[:2], ORDERED_GROUP: (ORDERED_TOPIC,)}
#: The group of each topic. Only SQL uses EXPIRING_TOPIC, because a share consumer's acknowledgment below the log start proves nothing.
GROUPS = {EXPIRING_TOPIC: GROUP, **{topic: group for group, topics in SUBSCRIPTIONS.items() for topic in topics}}
KEYS = (None, None, None, *(f"key-{number}" for number in range(12)))
DEAD_LETTER_TOPIC = "dlq.jobs"
PARTITIONS = 2
DELIVERY_LIMIT = 4
LOCK = 1.0
BACKOFF = 0.1
DEFAULT_PRIORITY = 5
UNIQUE_FOR = 2.0
#: The age limit of EXPIRING_TOPIC.
RETENTION = 2.0
#: Ticks that are later than this become one job.
MAX_CATCH_UP = 60
#: Kafka timestamps are rounded down to milliseconds.
RESOLUTION = 0.001

ACCEPT, RELEASE, REJECT, EXTEND = "accept", "release", "reject", "extend"
#: An attempt with an UNKNOWN outcome may or may not have taken effect.
CONFIRMED, STALE, ROLLED_BACK, UNKNOWN = "confirmed", "stale", "rolled back", "unknown"
ISOLATION_LEVELS = ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
CANCEL, RESCHEDULE = "cancel", "reschedule"
#: The state of a record for which `enqueue` returned the ID of an earlier job.
DUPLICATE = "duplicate"


class Schedule(NamedTuple):
    period: int
    topic: str
    key: Optional[str]

    def arguments(self, value):
        return f"*/{self.period} * * * * *", self.topic, json.dumps(value), self.key


SCHEDULES = {"each second": Schedule(1, "rows", None), "keyed": Schedule(2, ORDERED_TOPIC, KEYS[-1])}
SCHEDULE_CALL = "SELECT queue.metadata_queue_schedule(%s, %s, %s, %s, key => %s)"
#: The start of the value of a schedule's jobs.
TICK = "tick"


def record_id(value, position):
    """A record's value is its ID, as a JSON string if it is a job. The jobs of a schedule differ only in their position."""
    value = value.strip('"')
    return "/".join(map(str, (TICK, *position))) if value.startswith(TICK) else value
