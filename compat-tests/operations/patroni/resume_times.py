"""How soon the clients resume after a promotion."""

import itertools
import statistics
from typing import NamedTuple

from history import INPUT, PARTITIONS, PRODUCERS

#: Seconds from the promotion. A miss is reported but fails nothing, because it depends on the machine.
TARGET = 3.0


class Round(NamedTuple):
    """`promotion` is in seconds from the fault, and the later fields are in seconds from the promotion."""

    fault: str
    #: The new primary logged that it is ready to accept connections, which means that it accepts writes.
    promotion: float
    #: It logged that it has a synchronous standby. No commit completes before that.
    standby: float
    #: Each producer has received an acknowledgment for every partition.
    produce: float
    #: The group has received, from every input partition, a record that was acknowledged after the promotion.
    consume: float
    #: The copier has committed a transaction.
    transaction: float

    def __str__(self):
        return f"{self.fault}: " + ", ".join(f"{name} {seconds:.2f} s" for name, seconds in zip(self._fields[1:], self[1:]))


def resumed(history, since):
    """The seconds from `since` until producing, consuming and transactions resumed, or None if one of them has not yet."""
    acknowledged = events_since(history.acknowledged, since)
    produced = first_times(acknowledged, lambda record: (record.partition, record.value.split()[0]))
    new = {event.record for event in acknowledged}
    deliveries = [event for event in events_since(history.consumed, since) if event.record.topic == INPUT and event.record in new]
    consumed = first_times(deliveries, lambda record: record.partition)
    committed = [each.committed for each in history.transactions if each.committed and each.committed > since]
    if len(produced) < len(PRODUCERS) * PARTITIONS or len(consumed) < PARTITIONS or not committed:
        return None
    return max(produced) - since, max(consumed) - since, committed[0] - since


def events_since(events, since):
    """Latest first."""
    return list(itertools.takewhile(lambda event: event.time > since, reversed(events)))


def first_times(latest_first, key):
    return list({key(event.record): event.time for event in latest_first}.values())


def summary(rounds):
    """A table of the median and maximum for each fault, and the number of rounds that met the target."""
    lines = ["Seconds, median / maximum. Promotion is measured from the fault, and the other columns from the promotion.",
             f"{'fault':24}{'rounds':>6}" + "".join(f"{name:>14}" for name in Round._fields[1:])]
    for fault in [*sorted({each.fault for each in rounds}), "all"]:
        selected = [each[1:] for each in rounds if fault in (each.fault, "all")]
        cells = (f"{statistics.median(column):.1f} / {max(column):.1f}" for column in zip(*selected))
        lines.append(f"{fault:24}{len(selected):6}" + "".join(f"{cell:>14}" for cell in cells))
    for name in ("produce", "consume", "transaction"):
        in_time = sum(getattr(each, name) <= TARGET for each in rounds)
        without_wait = sum(getattr(each, name) - each.standby <= TARGET for each in rounds)
        lines.append(f"{name}: within {TARGET:g} s of the promotion in {in_time} of {len(rounds)} rounds, "
                     f"and of the synchronous standby in {without_wait}")
    return "\n".join(lines)
