"""What the clients observed. Times are Unix times, so that they can be compared with PostgreSQL's log."""

from dataclasses import dataclass, field
from typing import NamedTuple, Optional

#: The producers write to INPUT, and the copier copies each record to the same partition of OUTPUT.
INPUT, OUTPUT = "input", "output"
PARTITIONS = 6
PRODUCERS = ("a", "b")


class Record(NamedTuple):
    """The value is `PRODUCER SEQUENCE` in INPUT, and `TRANSACTION PRODUCER SEQUENCE` in OUTPUT."""

    topic: str
    partition: int
    offset: int
    value: str


class Event(NamedTuple):
    time: float
    record: Record


@dataclass
class Transaction:
    number: int
    size: int
    #: The time at which the commit succeeded.
    committed: Optional[float] = None
    #: If neither this nor `committed` is set, the client does not know the outcome.
    aborted: bool = False


@dataclass
class History:
    #: Events of the idempotent producers.
    acknowledged: list = field(default_factory=list)
    #: Events of the consumer group, which reads both topics with read_committed.
    consumed: list = field(default_factory=list)
    transactions: list = field(default_factory=list)
