"""Derives join times, delivery latencies and revocations from the events of a consumer group's members."""

import collections
import math
import statistics
from collections.abc import Sequence
from typing import Any, NamedTuple


class Event(NamedTuple):
    """See members/events.go."""

    kind: str
    member: int
    at: float
    partitions: Sequence[int] = ()
    sent: float = 0


class Window(NamedTuple):
    start: float
    end: float

    def includes(self, moment: float) -> bool:
        return self.start <= moment < self.end


class Trial(NamedTuple):
    """A period without membership changes, followed by one member's join until the group is stable again."""

    quiet: Window
    join: Window


def assignments(events: list[Event], moment: float) -> dict[int, set[int]]:
    owned: dict[int, set[int]] = {}
    for event in events:
        if event.partitions and event.at < moment:
            partitions = owned.setdefault(event.member, set())
            if event.kind == "assigned":
                partitions.update(event.partitions)
            else:
                partitions.difference_update(event.partitions)
    return owned


def unaffected_members(events: list[Event], join: Window) -> set[int]:
    """The members that own the same partitions before and after the join, whatever happened in between."""
    before, after = assignments(events, join.start), assignments(events, join.end)
    return {member for member, partitions in before.items() if partitions and partitions == after[member]}


def latencies_ms(events: list[Event], members: set[int], window: Window) -> list[float]:
    """Records are selected by their send time, so a pause counts even if it outlasts the window."""
    records = (event for event in events if event.kind == "record" and event.member in members)
    return [(record.at - record.sent) * 1000 for record in records if window.includes(record.sent)]


def seconds_to_first_record(events: list[Event], join: Window) -> float:
    (start,) = (event for event in events if event.kind == "started" and join.includes(event.at))
    (first,) = (event for event in events if event.kind == "first-record" and event.member == start.member)
    return first.at - start.at


def busiest_second_percent(events: list[Event], window: Window) -> float:
    """The largest share of the window's heartbeats that falls into one second. It shows how evenly they are spread."""
    counts = collections.Counter(int(e.at - window.start) for e in events if e.kind == "heartbeat" and window.includes(e.at))
    return 100 * max(counts.values()) / sum(counts.values())


def latency_summary(name: str, windows: list[list[float]]) -> dict[str, float]:
    pooled, longest = sorted(latency for window in windows for latency in window), [max(window) for window in windows]
    return {f"{name}_p50_ms": statistics.median(pooled), f"{name}_p99_ms": pooled[math.ceil(len(pooled) * 0.99) - 1],
            f"{name}_longest_ms": statistics.median(longest), f"{name}_max_ms": max(longest)}


def summarize(events: list[Event], trials: list[Trial]) -> dict[str, Any]:
    seconds = [seconds_to_first_record(events, trial.join) for trial in trials]
    lower, middle, upper = statistics.quantiles(seconds, method="inclusive")
    unaffected = [(trial, unaffected_members(events, trial.join)) for trial in trials]
    revocations = [event for event in events if event.kind in ("revoked", "lost")]
    return {
        "first_record_s": middle, "first_record_min_s": min(seconds), "first_record_p25_s": lower, "first_record_p75_s": upper,
        "first_record_max_s": max(seconds), "first_record_samples_s": seconds,
        "busiest_second_percent": max(busiest_second_percent(events, trial.quiet) for trial in trials),
        "unaffected_members": min(len(members) for _, members in unaffected),
        "revocations": sum(event.member in members and trial.join.includes(event.at)
                           for trial, members in unaffected for event in revocations),
        **latency_summary("quiet", [latencies_ms(events, members, trial.quiet) for trial, members in unaffected]),
        **latency_summary("join", [latencies_ms(events, members, trial.join) for trial, members in unaffected]),
    }
