"""Assembles the benchmark page: the method, a section for each measured load, and the list of runs."""

import statistics
import textwrap

from load import QUICK, Sizes
from report_sections import SECTIONS
from report_tables import MISSING, NOISY, SYSTEMS, Results, Run, hardware, number, table

MAX_NAMED_EXCEPTIONS = 3
INTRODUCTION = [
    "# Benchmark results",
    "<!-- Generated from results.json by bench/report.py. Do not edit. -->",
    """This page compares the gateway with Apache Kafka and plain PostgreSQL, and then shows how the gateway scales. See
    [Performance](../performance.md) for tuning advice and [Benchmarks](../../bench/README.md) to repeat the measurements.""",
    "## Method",
    table(["System", "Configuration", "Flushes to disk before acknowledging"], [
        [SYSTEMS["gateway"], "Default options: one table row per record", "Yes"],
        [SYSTEMS["batches"], "Topics with `pgqueue.storage.format=batches`: one row per record batch", "Yes"],
        [SYSTEMS["kafka"], "One [Apache Kafka](../../compat-tests/harness/apache-kafka/pom.xml) broker with default settings", "No"],
        [SYSTEMS["kafka-flush"], "The same broker, and topics with `flush.messages=1`", "Yes"],
        ["PostgreSQL", "`psql` or `pgbench` on one connection, without the gateway", "Yes"],
    ], align="---"),
    """Clients and servers share one machine and use loopback TCP, without TLS or replication. Unless a section says otherwise, the client
    is librdkafka with `acks=all` and `linger.ms=5`, records are 100 bytes and uncompressed, topics have four partitions, and the gateway
    stores rows.""",
    f"""In each round the systems run one after another. Tables show the median of the rounds to three significant digits, and a ratio is
    the median of the rounds' ratios. [results.json](results.json) has every round. A dagger (†) marks a noisy value, whose highest round
    was more than {NOISY} times its lowest. A dash ({MISSING}) means not measured.""",
]


def page(results: Results) -> str:
    runs = {load: results[load] for load in SECTIONS if load in results}
    blocks = [*INTRODUCTION, comparability(runs)]
    for load, run in runs.items():
        title, content = SECTIONS[load]
        blocks += [f"## {title}", *content(run, QUICK if run.get("sizes") == "quick" else Sizes())]
    return "\n\n".join(wrap(block) for block in [*blocks, *runs_section(runs)] if block) + "\n"


def machine(run: Run) -> tuple[str, str, str]:
    """Hardware, kernel and PostgreSQL version."""
    return hardware(run), run["kernel"], run["postgres"].split()[0]


def settings_of(run: Run) -> str:
    return ", ".join(f"`{name}={value}`" for name, value in sorted(run["settings"].items()))


def comparability(runs: Results) -> str:
    """States whether the sections share one revision and one machine, and names the exceptions if there are only a few."""
    origins = {load: (run["revision"], machine(run)) for load, run in runs.items()}
    common = statistics.mode(origins.values())
    others = [f'"{SECTIONS[load][0]}"' for load, origin in origins.items() if origin != common]
    advice = "Each section comes from a single run. A virtual machine's speed varies, so compare values within a section."
    if not others:
        return f"**All results come from revision {common[0]} on one [type of machine](#runs).** {advice}"
    if len(others) <= MAX_NAMED_EXCEPTIONS:
        names = f"{', '.join(others[:-1])} and {others[-1]}" if len(others) > 1 else others[0]
        return f"**All results except {names} come from revision {common[0]} on one [type of machine](#runs).** {advice}"
    revisions, machines = (len(set(values)) for values in zip(*origins.values()))
    return f"""**The results come from {revisions} revision{'s' * (revisions > 1)} on {machines} machine{'s' * (machines > 1)}, so compare
    values within a section.** Each section comes from a single run. Values from different sections are comparable only if they name the
    same [machine](#runs) and revision."""


def setup(run: Run) -> tuple[str, ...]:
    """The machine, the build and the date. Runs that agree on these share a label."""
    return *machine(run), f"{run['build']} build of {run['revision']}", run["at"].split()[0]


def runs_section(runs: Results) -> list[str]:
    """The command, the peak memory and the setup of each section."""
    labels = {key: chr(ord("A") + index) for index, key in enumerate(dict.fromkeys(map(setup, runs.values())))}
    rows = [[SECTIONS[load][0], f"`{arguments(load, run)}`", labels[setup(run)],
             number(run["resident_mb"]) if "resident_mb" in run else MISSING] for load, run in runs.items()]
    blocks = [
        "## Runs",
        "To repeat a section, run `make bench BENCH='ARGUMENTS'`, or `make soak-load SOAK='ARGUMENTS'` for the soak test.",
        table(["Section", "Arguments", "Setup", "Peak gateway memory (MB)"], rows, align="---"),
        table(["Setup", "Hardware", "Linux", "PostgreSQL", "Gateway", "Date"], [[label, *key] for key, label in labels.items()], "---"),
    ]
    for settings in dict.fromkeys(settings_of(run) for run in runs.values() if run["settings"]):
        users = ", ".join(dict.fromkeys(labels[setup(run)] for run in runs.values() if settings_of(run) == settings))
        blocks.append(f"PostgreSQL settings of {users}, unless a section names others or runs `pgqueue-gateway standalone`: {settings}.")
    return blocks


def arguments(load: str, run: Run) -> str:
    if load == "soak":
        return f"--minutes {run['seconds'] / 60:g}"
    quick = " --quick" if run["sizes"] == "quick" else ""
    return f"--loads {load} --rounds {max(map(len, run['lanes'].values()))}{quick}"


def wrap(block: str) -> str:
    """Wraps a paragraph without breaking its code spans. Tables are left unchanged."""
    if block.startswith("|"):
        return block
    parts = " ".join(block.split()).split("`")
    parts[1::2] = [code.replace(" ", "\0") for code in parts[1::2]]
    return textwrap.fill("`".join(parts), 120, break_long_words=False, break_on_hyphens=False).replace("\0", " ")
