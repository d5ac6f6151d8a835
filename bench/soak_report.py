"""What the soak has found: its figures beside those to reach, and the course for the plot."""

import statistics

from load import Row, short


def found(length, rate, totals, samples):
    """What results.json keeps; `samples` and `totals` as soak.py takes them."""
    def column(value):
        return [value(sample) for sample in samples]

    return {
        "settled_seconds": length.settled, "seconds": length.all, "retention_seconds": length.retention, "rate": rate, "totals": totals,
        "course": {
            "seconds": column(lambda sample: sample["seconds"]),
            "table_mb": column(lambda sample: round(sum(sample["table_bytes"].values()) / 1e6)),
            "live_rows": column(lambda sample: sample["rows"]["live"]),
            "dead_rows": column(lambda sample: sample["rows"]["dead"]),
            "resident_mb": column(lambda sample: round(sample["resident_mb"][0])),
            "resident_restarted_mb": column(lambda sample: round(sample["resident_mb"][1])),
            "p50_ms": column(lambda sample: sample["readers"]["stream"][0].get("p50_ms")),
            "p99_ms": column(lambda sample: sample["readers"]["stream"][0].get("p99_ms")),
            **{f"{name}_cpu_percent": column(lambda sample, name=name: sample["cpu_percent"].get(name))
               for name in ("postgres", "gateways", "clients", "others")},
        },
    }


def rows(soak):
    """Ratios are of medians, over the time that it takes until the table has its size."""
    def ratio(what, name, unit, limit):
        before, after = early(soak, name), late(soak, name)
        return Row(load=f"{what}, at the end over that after {soak['settled_seconds'] / 60:g} min", figure=f"≤ {limit} ×", limit=limit,
                   at_least=False, value=after / before, unit="×",
                   behind=f"{short(after)} {unit}, before {short(before)}, at most {short(max(filter(None, soak['course'][name])))}")

    readers = [(of["sent"], reader) for of in soak["totals"].values() for reader in of["readers"]]
    wrong = sum(sent - reader["records"] + 2 * reader["doubled"] for sent, reader in readers)
    return [
        Row(load="records lost, doubled or out of order", figure="none", limit=0, at_least=False, value=wrong, unit="records",
            behind=f"{sum(sent for sent, _ in readers):,} read by {len(readers)} groups"),
        ratio("size of message with its indexes", "table_mb", "MB", 1.2),
        Row(load="dead rows for each live one, at the end", figure="≤ 1", limit=1, at_least=False, value=late(soak, "dead_rows") / late(soak, "live_rows"),
            unit="rows", behind=f"{late(soak, 'dead_rows'):,.0f} beside {late(soak, 'live_rows'):,.0f}"),
        ratio("memory of the gateway that stays", "resident_mb", "MB", 1.2),
        ratio("time from the call to produce to a group's consumer, p50", "p50_ms", "ms", 1.5),
    ]


def early(soak, name):
    return between(soak, name, soak["settled_seconds"], 2 * soak["settled_seconds"])


def late(soak, name):
    return between(soak, name, soak["seconds"] - soak["settled_seconds"], soak["seconds"])


def between(soak, name, first, last):
    course = soak["course"]
    return statistics.median(value for at, value in zip(course["seconds"], course[name]) if value is not None and first <= at <= last)
