"""The names and settings that the test, its clients and the checker share. Durations are in seconds."""

GROUP = "workers"
#: Each topic has the name of its storage format.
TOPICS = ("rows", "batches")
DEAD_LETTER_TOPIC = "dlq.jobs"
PARTITIONS = 2
DELIVERY_LIMIT = 4
LOCK = 1.0
BACKOFF = 0.1
DEFAULT_PRIORITY = 5

ACCEPT, RELEASE, REJECT, EXTEND = "accept", "release", "reject", "extend"
#: An attempt with an UNKNOWN outcome may or may not have taken effect.
CONFIRMED, STALE, ROLLED_BACK, UNKNOWN = "confirmed", "stale", "rolled back", "unknown"
ISOLATION_LEVELS = ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
