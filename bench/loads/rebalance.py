"""Joins in a large KIP-848 consumer group: their duration, their effect on the other members, and the WAL that they write."""

import time
from typing import TYPE_CHECKING, Any

from group_driver import HEARTBEAT_SECONDS, GroupDriver, group_driver
from group_events import Trial, Window, summarize
from group_wal import wal_bytes, wal_position
from load import Found, Load, Row, listed, milliseconds, short, thousands
from peers import gateway_on_new_database, server_of

if TYPE_CHECKING:
    from run import Bench

#: The lanes that measure WAL, and the divisor of the group's size in each.
SMALL, LARGE = "small group", "large group"
DIVISORS = {SMALL: 10, LARGE: 1}
JOIN_LIMIT = 1.0
#: A paused member would wait for a heartbeat, which takes seconds, while the normal latency is in milliseconds.
PAUSE_LIMIT = 2.0
#: Linear growth with a margin of 20%. Quadratic growth would give 100.
WAL_LIMIT = 12


class Rebalance(Load):
    name = "rebalance"
    #: One round contains many joins.
    most_rounds = 1

    def lanes(self, bench: "Bench") -> list[str]:
        return ["gateway", *(["kafka"] if bench.kafka else []), *DIVISORS]

    def measure(self, bench: "Bench", lane: str, prepared: None) -> dict[str, Any]:
        members = bench.sizes.rebalance_members // DIVISORS.get(lane, 1)
        partitions = members * bench.sizes.rebalance_partitions_per_member
        if lane in DIVISORS:
            measured = measure_wal(bench, members, partitions)
        else:
            measured = measure_joins(bench, lane, members, partitions)
        return {"members": members, "partitions": partitions, **measured}

    def rows(self, found: Found) -> list[Row]:
        return [*join_targets(found), *wal_targets(found)]


def measure_joins(bench: "Bench", lane: str, members: int, partitions: int) -> dict[str, Any]:
    sizes = bench.sizes
    with server_of(bench, lane, "rebalance") as server:
        with group_driver(server.bootstrap, server.topic(partitions), partitions) as group:
            group.call(f"produce {sizes.rebalance_records_per_s}")
            group.add_members(members)
            joins = sizes.rebalance_joins
            trials = [run_trial(group, members, first=index * members // joins) for index in range(joins)]
            group.call("drain")
            return summarize(group.events(), trials)


def run_trial(group: GroupDriver, members: int, first: int) -> Trial:
    """The join starts at about the time of the heartbeat of member `first`."""
    group.spread_heartbeats(members, first)
    group.call("stable")
    time.sleep(HEARTBEAT_SECONDS)
    start = group.call("time")
    group.call("start")
    group.call("first-record")
    end = group.call("stable")
    group.call("stop")
    return Trial(quiet=Window(start - HEARTBEAT_SECONDS, start), join=Window(start, end))


def measure_wal(bench: "Bench", members: int, partitions: int) -> dict[str, float]:
    postgres, idle_seconds = bench.postgres, bench.sizes.rebalance_idle_seconds
    with gateway_on_new_database(bench, "rebalance") as gateway:
        with group_driver(gateway.bootstrap, gateway.topic(partitions), partitions) as group:
            empty = wal_position(postgres)
            group.add_members(members)
            formed = wal_position(postgres)
            time.sleep(idle_seconds)
            idled = wal_position(postgres)
            group.add_members(1)
            joined = wal_position(postgres)
        form, idle, join = (wal_bytes(postgres, "rebalance", *span) for span in ((empty, formed), (formed, idled), (idled, joined)))
    if not form["state"] or not join["state"]:
        raise RuntimeError("the WAL contains no change to the group's tables")
    return {"form_bytes": form["state"] + form["leases"], "join_bytes": join["state"],
            **{f"idle_{category}_bytes_per_s": size / idle_seconds for category, size in idle.items()}}


def join_targets(found: Found) -> list[Row]:
    def spread(lane: str) -> str:
        middle, low, high = (found.median(lane, f"first_record{name}_s") for name in ("", "_min", "_max"))
        return f"{lane} {middle:.3f} s ({low:.3f} to {high:.3f})"

    def latencies(lane: str) -> str:
        join, quiet = (milliseconds(found.median(lane, f"{name}_longest_ms")) for name in ("join", "quiet"))
        return f"{join} during a join, {quiet} without"

    return [
        Row(load="rebalance: first record of a new member", figure=f"≤ {JOIN_LIMIT} × Kafka", unit="×", limit=JOIN_LIMIT, at_least=False,
            value=found.ratio("first_record_s", "gateway", "kafka"),
            behind="; ".join(spread(lane) for lane in ("gateway", "kafka") if lane in found.lanes)),
        Row(load="rebalance: longest latency of unaffected members", figure=f"≤ {PAUSE_LIMIT} × without joins", unit="×",
            limit=PAUSE_LIMIT, at_least=False, value=found.ratio("join_longest_ms", "gateway", "gateway", "quiet_longest_ms"),
            behind=latencies("gateway"), peers=listed(("Kafka", found.lanes.get("kafka"), latencies("kafka")))),
        Row(load="rebalance: revocations at unaffected members", figure="none", unit="revocations", limit=0, at_least=False,
            value=found.median("gateway", "revocations"),
            behind=f"at least {short(found.median('gateway', 'unaffected_members'))} members were unaffected in each join"),
    ]


def wal_targets(found: Found) -> list[Row]:
    return [
        Row(load=f"rebalance: WAL {description}, ten times the members", figure=f"≤ {WAL_LIMIT} ×", unit="×", limit=WAL_LIMIT,
            at_least=False, value=found.ratio(metric, LARGE, SMALL),
            behind="; ".join(f"{lane} {thousands(found.median(lane, metric))} B" for lane in DIVISORS))
        for metric, description in (("form_bytes", "from empty to Stable"), ("join_bytes", "of one join"))
    ]
