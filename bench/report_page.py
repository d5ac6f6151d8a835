"""Assembles the benchmark page: the method, a section for each measured load, and the machines."""

import textwrap

from load import QUICK, Sizes
from report_sections import SECTIONS
from report_tables import MISSING, NOISY, SYSTEMS, Results, Run, hardware, number, table

INTRODUCTION = [
    "# Benchmark results",
    "<!-- Generated from results.json by bench/report.py. Do not edit. -->",
    """This page compares the gateway with Apache Kafka and plain PostgreSQL, and then shows how the gateway scales. See
    [Performance](../performance.md) for tuning advice and [Benchmarks](../../bench/README.md) to repeat the measurements.""",
    "## Method",
    table(["System", "Configuration", "Flushes to disk before acknowledging"], [
        [SYSTEMS["gateway"], "Default options: one table row per record", "Yes"],
        [SYSTEMS["batches"], "Topics with `pgqueue.storage.format=batches`: one row per record batch", "Yes"],
        [SYSTEMS["kafka"], "One [Apache Kafka](../../compat-tests/apache-kafka/pom.xml) broker with default settings", "No"],
        [SYSTEMS["kafka-flush"], "The same broker, and topics with `flush.messages=1`", "Yes"],
        ["PostgreSQL", "`psql` or `pgbench` on one connection, without the gateway", "Yes"],
    ], align="---"),
    """Clients and servers share one machine and use loopback TCP, without TLS or replication. Unless a section says otherwise, the client
    is librdkafka with `acks=all` and `linger.ms=5`, records are 100 bytes and uncompressed, topics have four partitions, and the gateway
    stores rows.""",
    f"""In each round the systems run one after another. Tables show the median of the rounds to three significant digits, and
    [results.json](results.json) has every round. A dagger (†) marks a noisy value, whose highest round was more than {NOISY} times its
    lowest. A dash ({MISSING}) means not measured.""",
    """**Compare values within a section.** Each section comes from a single run. Values from different sections are comparable only if
    they name the same [machine](#machines) and revision.""",
]


def page(results: Results) -> str:
    runs = {load: results[load] for load in SECTIONS if load in results}
    labels = {key: chr(ord("A") + index) for index, key in enumerate(dict.fromkeys(map(machine, runs.values())))}
    blocks = list(INTRODUCTION)
    for load, run in runs.items():
        title, content = SECTIONS[load]
        method, *figures = content(run, QUICK if run.get("sizes") == "quick" else Sizes())
        blocks += [f"## {title}", method, *figures, provenance(load, run, labels[machine(run)])]
    blocks += ["## Machines", table(["Machine", "Hardware", "Linux", "PostgreSQL"],
                                    [[label, *key[:3]] for key, label in labels.items()], align="---")]
    for settings in dict.fromkeys(key[3] for key in labels):
        users = ", ".join(label for key, label in labels.items() if key[3] == settings)
        blocks.append(f"PostgreSQL settings on {users}: {settings or 'as set by `pgqueue-gateway standalone`'}.")
    return "\n\n".join(wrap(block) for block in blocks if block) + "\n"


def machine(run: Run) -> tuple[str, str, str, str]:
    """Hardware, kernel, PostgreSQL version and PostgreSQL settings. Runs that agree on these share a label."""
    settings = ", ".join(f"`{name}={value}`" for name, value in sorted(run["settings"].items()))
    return hardware(run), run["kernel"], run["postgres"].split()[0], settings


def provenance(load: str, run: Run, label: str) -> str:
    text = f"Measured on machine {label}, with {hardware(run)}, on {run['at'].split()[0]}"
    text += f" ({run['build']} build of revision {run['revision']})."
    if load == "soak":
        return f"{text} Command: `make soak-load`."
    rounds = max(map(len, run["lanes"].values()))
    quick = " --quick" if run["sizes"] == "quick" else ""
    if "resident_mb" in run:
        text += f" Peak gateway memory: {number(run['resident_mb'])} MB."
    return f"{text} Command: `make bench BENCH='--loads {load} --rounds {rounds}{quick}'`."


def wrap(block: str) -> str:
    """Wraps a paragraph without breaking its code spans. Tables are left unchanged."""
    if block.startswith("|"):
        return block
    parts = " ".join(block.split()).split("`")
    parts[1::2] = [code.replace(" ", "\0") for code in parts[1::2]]
    return textwrap.fill("`".join(parts), 120, break_long_words=False, break_on_hyphens=False).replace("\0", " ")
