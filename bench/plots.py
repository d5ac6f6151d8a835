"""Draws the plots of docs/bench from results.json: plots.py DIRECTORY. Run in the environment of requirements.txt."""

import json
import statistics
import sys
from pathlib import Path

import matplotlib
from report_tables import SYSTEMS, overloaded

matplotlib.use("Agg")
import matplotlib.pyplot as plt  # noqa: E402
from matplotlib.ticker import FuncFormatter  # noqa: E402

COLORS = {"gateway": "#1f5fbf", "floor": "#555555", "kafka": "#d9822b", "kafka-flush": "#b23b3b", "batches": "#2b8a57"}
NAMES = {**SYSTEMS, "floor": "PostgreSQL, COPY of rows"}
THOUSANDS = FuncFormatter(lambda value, _: f"{value:,.0f}")


def main():
    out = Path(sys.argv[1])
    results = json.loads((out / "results.json").read_text(encoding="utf-8"))
    plt.rcParams.update({
        "figure.figsize": (8, 4.2), "figure.dpi": 120, "figure.facecolor": "white", "axes.grid": True, "grid.alpha": 0.25,
        "axes.spines.top": False, "axes.spines.right": False, "font.size": 10, "axes.titlesize": 11, "legend.frameon": False,
    })
    for name, draw, needed in (("throughput", throughput, "produce-100"), ("latency", latency, "end-to-end"),
                               ("table-size", table_size, "many-rows"), ("growth", growth, "many-partitions"),
                               ("memory", memory, "memory"), ("soak", soak, "soak")):
        if needed in results:
            figure = draw(results)
            figure.tight_layout()
            figure.savefig(out / f"{name}.png")
            plt.close(figure)


def throughput(results):
    figure, axes = plt.subplots()
    lanes = results["produce-100"]["lanes"]
    for lane, name in NAMES.items():
        rates = [measured["records_per_s"] for measured in lanes.get(lane, [])]
        if rates:
            axes.barh(name, statistics.median(rates), color=COLORS[lane], height=0.6)
            axes.plot(rates, [name] * len(rates), "o", color="black", markerfacecolor="white", markersize=4)
    axes.invert_yaxis()
    axes.set(xlabel="Records/s (bar: median; dots: individual rounds)", title="Produce throughput, one producer, 100-byte records")
    axes.xaxis.set_major_formatter(THOUSANDS)
    axes.locator_params(axis="x", nbins=6)
    return figure


def latency(results):
    figure, axes = plt.subplots()
    for lane, rounds in results["end-to-end"]["lanes"].items():
        rate = statistics.median(measured["sent_per_s"] for measured in rounds)
        if overloaded(results["end-to-end"], lane):
            # How long its queue grew is no latency.
            axes.plot([], [], color=COLORS[lane], label=f"{NAMES[lane]}: overloaded at {rate:,.0f} records/s (not shown)")
            continue
        shares = rounds[0]["percentiles"]
        medians = [statistics.median(measured["at_percentile_ms"][at] for measured in rounds) for at in range(len(shares))]
        # The distance from 100 % on a logarithmic axis, so that the tail has room.
        places = [(100 / (100 - share), value) for share, value in zip(shares, medians) if share < 100]
        axes.plot(*zip(*places), color=COLORS[lane], marker="o", markersize=3, label=NAMES[lane])
    axes.set_xscale("log")
    axes.set_yscale("log")
    axes.set_xticks([1, 2, 10, 100, 1000], ["min", "p50", "p90", "p99", "p99.9"])
    axes.minorticks_off()
    axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _: f"{value:g}"))
    axes.set(xlabel="Percentile", ylabel="Latency (ms)", title="End-to-end latency at up to 1,000 records/s")
    axes.legend()
    return figure


def table_size(results):
    figure, axes = plt.subplots()
    stages = results["many-rows"]["extra"]["by_rows"]
    rows = [stage["rows"] / 1e6 for stage in stages]
    for name, label, color in (("produced_per_s", "Produce", "#1f5fbf"), ("consumed_per_s", "Consume", "#2b8a57")):
        axes.plot(rows, [stage[name] for stage in stages], marker="o", color=color, label=label)
    axes.set(xlabel="Existing rows (millions)", ylabel="Records/s", ylim=(0, None), title="Throughput by message table size, 14 time partitions")
    axes.yaxis.set_major_formatter(THOUSANDS)
    axes.legend()
    return figure


def growth(results):
    figure, axes = plt.subplots(2, 2, figsize=(8, 6.4), sharex="col")
    for column, (load, what) in enumerate((("many-partitions", "partitions"), ("many-groups", "groups"))):
        lanes = results.get(load, {}).get("lanes", {})
        sizes = sorted(lanes, key=int)
        places = [int(size) for size in sizes]
        above, below = axes[0][column], axes[1][column]
        if not sizes:
            above.set_axis_off()
            below.set_axis_off()
            continue
        for name, label, color in (("produced_per_s", "Produce", "#1f5fbf"), ("consumed_per_s", "Consume", "#2b8a57"),
                                   ("spread_per_s", "Produce to a watched topic", "#8a5bb5")):
            if name in lanes[sizes[0]][0]:
                above.plot(places, [median(lanes[size], name) for size in sizes], marker="o", color=color, label=label)
        for name, label, color in (("cpu_percent", "CPU (% of a core)", "#b23b3b"), ("statements_per_s", "SQL statements/s", "#d9822b")):
            below.plot(places, [median(lanes[size], name) for size in sizes], marker="o", color=color, label=label)
        above.set(ylabel="Records/s", ylim=(0, None), title=f"Scaling with {what}")
        below.set(xlabel=f"Number of {what}", ylabel="Idle cost", ylim=(0, None), xscale="log")
        above.yaxis.set_major_formatter(THOUSANDS)
        above.legend()
        below.legend()
    return figure


def median(rounds, name):
    return statistics.median(measured[name] for measured in rounds)


def memory(results):
    figure, axes = plt.subplots()
    course = results["memory"]["lanes"]["gateway"][0]["course_mb"]
    axes.plot(course, color=COLORS["gateway"])
    axes.set(xlabel="Time (s)", ylabel="Resident memory (MB)", ylim=(0, None), title="Gateway memory with one producer and one consumer at full speed")
    return figure


def soak(results):
    """What must stay flat, each on an axis of its own."""
    course = results["soak"]["course"]
    minutes = [seconds / 60 for seconds in course["seconds"]]
    figure, axes = plt.subplots(2, 2, figsize=(8, 6.4), sharex=True)
    for place, title, unit, lines in (
            (axes[0][0], "Message table size, with indexes", "MB", {"table_mb": None}),
            (axes[0][1], "Message table rows", "Rows (millions)", {"live_rows": "Live", "dead_rows": "Dead"}),
            (axes[1][0], "Gateway memory", "Resident memory (MB)", {"resident_mb": "Not restarted", "resident_restarted_mb": "Restarted periodically"}),
            (axes[1][1], "End-to-end latency", "Latency (ms)", {"p99_ms": "p99", "p50_ms": "Median"})):
        for (name, label), color in zip(lines.items(), ("#1f5fbf", "#d9822b")):
            scale = 1e-6 if name.endswith("_rows") else 1
            place.plot(minutes, [None if value is None else value * scale for value in course[name]], color=color, label=label)
        place.set(title=title, ylabel=unit, ylim=(0, None), xlim=(0, None))
        if len(lines) > 1:
            place.legend()
    axes[1][1].set_yscale("log")
    axes[1][1].autoscale(axis="y")
    for place in axes[1]:
        place.set_xlabel("Time (minutes)")
    return figure


if __name__ == "__main__":
    main()
