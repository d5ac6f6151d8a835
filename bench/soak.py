#!/usr/bin/env python3
"""Everything at once for two hours, under retention: nothing may grow, and every record is accounted for.

10,000 records a second of 200 bytes go to a topic that keeps five minutes of them, from two idempotent producers. One
group follows, another lags by half a minute. A small topic with aggressive retention has a Kafka group and one of
pgQueue. Two gateways serve; one of them is stopped with SIGTERM and started again every ten minutes. Both are scraped.

All times are in proportion to `--minutes`: retention is a 24th of it. Samples and logs are in .dev/bench/soak as it goes
on. Ends with `N passed, N failed`; the figures are those of soak_report.py, and half of them where it is shorter than an hour.
"""

import argparse
import contextlib
import json
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import report
import soak_report
from clients import request
from load import require_rate, short
from machine import ROOT, TICKS, WORK, cpu_seconds, cpu_seconds_with_children, facts, resident_bytes
from postgres import SETTINGS, Postgres
from run import stored, write
from harness.wait import Failed, wait_for
from harness.gateway import Gateway
from tools import COMPAT_TESTS, COMPAT_WORK, python, run


DATABASE = "soak"
OUT = WORK / "soak"
#: For each record a second of the small topic, so many of the other.
STREAM_PER_JOB = 500
#: For readers to get what was sent last.
PATIENCE = 120


class Length:
    """Seconds of everything, in proportion."""

    def __init__(self, minutes):
        self.all = minutes * 60
        self.retention = self.all / 24
        #: By now the table has the size that it is to keep.
        self.settled = 3 * self.retention
        self.restart = 2 * self.retention
        self.sample = self.retention / 5
        self.scrape = self.sample / 4
        self.retention_check = max(1, self.retention / 30)
        #: The second group's pause.
        self.lag = self.retention / 10


class Gateways:
    """Two on one database, each with addresses that it keeps."""

    def __init__(self, binary, url, length):
        options = [
            "serve", "--database-url", url, "--time-partition-interval", "1 hour",
            "--log-retention-check-interval-ms", int(length.retention_check * 1000),
            "--aggressive-retention-floor-seconds", int(length.retention / 10),
            "--topic", f"stream:6:retention.ms={int(length.retention * 1000)}", "--topic", "jobs:2",
        ]
        self.gateways = [Gateway(binary, [*map(str, options), "--node-id", node], OUT / f"gateway-{node}.log") for node in "12"]
        self.bootstrap = ",".join(gateway.kafka for gateway in self.gateways)
        #: What went wrong and is no reason to stop.
        self.failures = []

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            for gateway in self.gateways:
                stack.enter_context(gateway)
            self.running = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.running.close()

    def restart(self, index):
        try:
            self.gateways[index].stop()
        except Failed as failure:
            self.failures.append(str(failure))
        self.gateways[index].start()

    def pids(self):
        return [gateway.process.pid for gateway in self.gateways]

    def metrics(self, index):
        """Series → value; none where the gateway did not answer."""
        try:
            text = "\n".join(self.gateways[index].metrics())
        except OSError as failure:
            self.failures.append(f"/metrics of gateway {index + 1}: {failure}")
            return {}
        return {series: float(value) for series, value in re.findall(r"^([^#\s].*) (\S+)$", text, re.M)}


class Client:
    """One process of soak_clients.py."""

    def __init__(self, log, *arguments):
        self.log = log
        environment = {"PYTHONPATH": f"{COMPAT_TESTS}/harness/common:{COMPAT_TESTS}/applications/datahub", "PYTHONDONTWRITEBYTECODE": "1"}
        self.process = subprocess.Popen([COMPAT_WORK / "datahub/venv/bin/python", ROOT / "bench/soak_clients.py", *map(str, arguments)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, env=environment)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGKILL)
        self.process.communicate()

    def ask(self, word="report"):
        return json.loads(request(self.process, word, self.log))


class Soak:
    def __init__(self, postgres, gateways, producers, readers):
        self.postgres, self.gateways = postgres, gateways
        #: Topic → clients.
        self.producers, self.readers = producers, readers
        self.clients = [client for of_topic in (*producers.values(), *readers.values()) for client in of_topic]
        self.started, self.cpu, self.samples = time.monotonic(), (0, {}), []

    def run(self, length):
        done = {"scrape": 0, "sample": 0, "restart": 0}

        def due(what, every):
            number = int((time.monotonic() - self.started) / every)
            is_due = number > done[what]
            done[what] = number
            return is_due

        while time.monotonic() - self.started < length.all:
            time.sleep(0.2)
            if due("sample", length.sample):
                self.sample()
            elif due("scrape", length.scrape):
                for index in range(2):
                    self.gateways.metrics(index)
            if due("restart", length.restart):
                self.gateways.restart(1)

    def sample(self):
        scraped = [self.gateways.metrics(index) for index in range(2)]
        rows, indexes, live, dead, partitions = map(int, self.postgres.sql(DATABASE, """
            SELECT sum(pg_table_size(relid)), sum(pg_indexes_size(relid)), sum(n_live_tup), sum(n_dead_tup), count(*)
            FROM pg_stat_user_tables WHERE relname LIKE 'metadata_queue_message_p%'""")[0])
        sample = {
            "seconds": round(time.monotonic() - self.started, 1),
            "table_bytes": {"rows": rows, "indexes": indexes}, "rows": {"live": live, "dead": dead}, "time_partitions": partitions,
            "resident_mb": [resident_bytes(pid) / 1e6 for pid in self.gateways.pids()],
            "cpu_percent": self.cpu_percent(),
            "lag": lag(scraped),
            "errors": [errors(metrics) for metrics in scraped],
            "producers": {topic: [client.ask() for client in clients] for topic, clients in self.producers.items()},
            "readers": {topic: [client.ask() for client in clients] for topic, clients in self.readers.items()},
        }
        self.samples.append(sample)
        with open(OUT / "samples.jsonl", "a", encoding="utf-8") as out:
            out.write(json.dumps(sample) + "\n")

    def cpu_percent(self):
        """Of one core, since the last sample; empty in the first one."""
        now = {"machine": busy_seconds(), "postgres": cpu_seconds_with_children(self.postgres.pid),
               "clients": sum(cpu_seconds(client.process.pid) for client in self.clients),
               **{pid: cpu_seconds(pid) for pid in self.gateways.pids()}}
        at, (before_at, before) = time.monotonic(), self.cpu
        self.cpu = at, now
        if not before:
            return {}
        # A gateway that was started meanwhile has used what it has used.
        used = {name: 100 * (value - before.get(name, 0)) / (at - before_at) for name, value in now.items()}
        ours = {"postgres": used["postgres"], "clients": used["clients"], "gateways": sum(used[pid] for pid in self.gateways.pids())}
        return {name: round(value, 1) for name, value in {**ours, "others": used["machine"] - sum(ours.values())}.items()}

    def finish(self):
        """Topic → what was sent, and what each reader got until it had all, or for PATIENCE."""
        found = {}
        for topic, producers in self.producers.items():
            sent = [client.ask("stop") for client in producers]
            total = sum(of["records"] for of in sent)
            deadline = time.monotonic() + PATIENCE
            while any(client.ask()["records"] < total for client in self.readers[topic]) and time.monotonic() < deadline:
                time.sleep(0.5)
            found[topic] = {"sent": total, "producers": sent, "readers": [client.ask("stop") for client in self.readers[topic]]}
        return found


def busy_seconds():
    """Processor time of everything on this machine."""
    user, nice, system, _, _, irq, softirq = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / TICKS


def lag(scraped):
    """Group → records."""
    found = {}
    for metrics in scraped:
        for series, value in metrics.items():
            if series.startswith("kafka_consumergroup_lag{"):
                group = re.search(r'consumergroup="([^"]*)"', series).group(1)
                found[group] = found.get(group, 0) + value
    return found


def errors(metrics):
    """Errors in answers since the gateway's start."""
    found = {}
    for series, value in metrics.items():
        if series.startswith("kafka_requests_total{") and 'error="NONE"' not in series:
            name = " ".join(re.search(rf'\b{label}="([^"]*)"', series).group(1) for label in ("api", "error"))
            found[name] = found.get(name, 0) + value
    return found


def main():
    asked = arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    shutil.rmtree(OUT, ignore_errors=True)
    OUT.mkdir(parents=True)
    run(["bash", COMPAT_TESTS / "applications/datahub/run.sh", "build"], ROOT)
    length = Length(asked.minutes)
    with contextlib.ExitStack() as stack:
        postgres = stack.enter_context(Postgres(WORK / "soak-postgres"))
        soak = all_on(stack, postgres, asked, length)
        about = {**facts(asked.gateway), "postgres": postgres.version(), "settings": SETTINGS}
        soak.run(length)
        totals = soak.finish()
    require_rate("the producers", totals["stream"]["sent"] / length.all, asked.rate)
    found = soak_report.found(length, asked.rate, totals, soak.samples)
    if asked.out:
        publish(asked.out, {**about, **found})
    sys.exit(0 if judge(soak_report.rows(found), soak.gateways.failures, 1 if asked.minutes >= 60 else 0.5) else 1)


def judge(rows, failures, least_margin):
    """Prints each figure and the totals; whether all are well."""
    passed = 0
    for row in rows:
        reached = row.margin >= least_margin
        passed += reached
        print(f"{'ok  ' if reached else 'FAIL'} {row.load}: {short(row.value)} {row.unit} ({row.figure}; {row.behind})")
    for failure in failures:
        print(f"FAIL {failure}")
    failed = len(rows) + len(failures) - passed
    print(f"{passed} passed, {failed} failed")
    return not failed


def all_on(stack, postgres, asked, length):
    postgres.create(DATABASE)
    postgres.sql("postgres", f"ALTER SYSTEM SET autovacuum_naptime = {max(1, int(length.sample))}")
    postgres.sql("postgres", "SELECT pg_reload_conf()")
    url = postgres.url(DATABASE)
    gateways = stack.enter_context(Gateways(asked.gateway.resolve(), url, length))
    log = stack.enter_context(open(OUT / "clients.log", "a+b"))

    def client(*arguments):
        return stack.enter_context(Client(log, *arguments))

    bootstrap = gateways.bootstrap
    readers = {
        "stream": [client("follow", bootstrap, "stream", "follows", 0), client("follow", bootstrap, "stream", "lags", length.lag)],
        "jobs": [client("follow", bootstrap, "jobs", "kafka", 0), client("work", url, "jobs", "pgqueue")],
    }
    # Else a group that joins late finds less than was sent.
    wait_for_groups(postgres, sum(map(len, readers.values())))
    # Not before both of its groups are there: until then nobody waits for the other.
    postgres.sql(DATABASE, "UPDATE queue.metadata_queue_topic SET aggressive_retention = true WHERE topic_name = 'jobs'")
    producers = {
        "stream": [client("produce", bootstrap, name, "stream", asked.rate // 2) for name in ("first", "second")],
        "jobs": [client("produce", bootstrap, "jobs", "jobs", asked.rate // STREAM_PER_JOB)],
    }
    return Soak(postgres, gateways, producers, readers)


def wait_for_groups(postgres, count):
    """Until so many are registered, each on its topic."""
    registered = "SELECT count(*) FROM queue.metadata_queue_consumer_registration"
    wait_for("all groups to register", lambda: postgres.number(DATABASE, registered) >= count, interval=0.2)


def publish(out, found):
    """Into the figures of the benchmark; those of its loads stay as they are."""
    results = {**stored(out), "soak": found}
    write(out, results)
    run([python(), ROOT / "bench/plots.py", out], ROOT)
    report.write(out, results)


def arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--gateway", type=Path, default=ROOT / "target/release/pgqueue-gateway", help="the binary to measure")
    parser.add_argument("--minutes", type=float, default=120, help="how long records are produced (default 120)")
    parser.add_argument("--rate", type=int, default=10_000, help="records a second (default 10,000)")
    parser.add_argument("--out", type=Path, help="also write the results, report and plots to this directory")
    return parser.parse_args()


if __name__ == "__main__":
    main()
