"""Scrapes a gateway with a real Prometheus, and asks it every expression of the alerts and of the dashboard."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
COMPAT = HERE.parents[1]
DOCKER = COMPAT.parent / "docker"
ALERTS = DOCKER / "prometheus" / "alerts.yaml"
DASHBOARD = DOCKER / "grafana" / "dashboard.json"
WORK = Path(os.environ["COMPAT_WORK"]).resolve()
sys.path.insert(0, str(COMPAT))

from harness.wait import TIMEOUT, Failed, wait_for  # noqa: E402
from harness.gateway import dev_gateway  # noqa: E402
from harness.ports import free_address  # noqa: E402
from harness.process import Process, responds  # noqa: E402

JOB = "pgqueue-gateway"
#: What Grafana puts in.
VARIABLES = {"$job": JOB, "$__rate_interval": "1m"}
#: Made by Prometheus itself.
BUILT_IN = {"up"}

CONFIG = """\
global: {{scrape_interval: 1s, evaluation_interval: 1s}}
rule_files: [{alerts}]
scrape_configs:
  - job_name: {job}
    static_configs: [{{targets: ["{target}"]}}]
"""


def main(binary):
    folder = WORK / "metrics"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    with dev_gateway(binary, folder / "gateway.log") as (gateway, url):
        http = gateway.http
        use(gateway.kafka)
        receive_one(url)
        with waiting_consumer(gateway.kafka), open_transaction(gateway.kafka), prometheus(folder, http) as server:
            use(gateway.kafka)
            run = Checks(f"http://{http}/metrics", server)
            run.all()
    print(f"{run.passed} passed, {len(run.failures)} failed")
    return 1 if run.failures or not run.passed else 0


def use(bootstrap):
    """Clients write, a group reads all, and more is written."""
    produce = ["kcat", "-P", "-b", bootstrap, "-t", "lines", "-l", str(Path(__file__).resolve())]
    consume = ["kcat", "-b", bootstrap, "-X", "auto.offset.reset=earliest", "-e", "-q", "-G", "readers", "lines"]
    for command in (produce, consume, produce):
        subprocess.run(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, timeout=TIMEOUT, check=True
        )


def receive_one(url):
    """Makes the topic a queue, so that the queue panels have data."""
    receive = "SELECT queue.metadata_queue_receive('workers', 'lines')"
    subprocess.run(["psql", "-Xq", "-c", receive, url], stdout=subprocess.DEVNULL, timeout=TIMEOUT, check=True)


@contextlib.contextmanager
def waiting_consumer(bootstrap):
    """A client that stays connected."""
    silent = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    process = subprocess.Popen(["kcat", "-C", "-b", bootstrap, "-t", "lines", "-o", "end"], **silent)
    try:
        yield
    finally:
        process.terminate()
        process.wait(TIMEOUT)


@contextlib.contextmanager
def open_transaction(bootstrap: str) -> Iterator[None]:
    """A producer that commits only when its input ends."""
    options = ["-X", "transactional.id=open", "-X", "transaction.timeout.ms=900000"]
    command = ["kcat", "-P", "-b", bootstrap, "-t", "blocked", "-p", "0", *options]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0) as process:
        assert process.stdin
        process.stdin.write(b"record\n" * 1000)
        try:
            yield
        finally:
            process.kill()


@contextlib.contextmanager
def prometheus(folder, target):
    """One that scrapes `target` every second and has the alerts; its address."""
    config, address = folder / "prometheus.yaml", free_address()
    config.write_text(CONFIG.format(alerts=json.dumps(str(ALERTS)), job=JOB, target=target), encoding="utf-8")
    command = ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={folder / 'data'}", f"--web.listen-address={address}"]
    with Process("Prometheus", command, folder / "prometheus.log", lambda: responds(f"http://{address}/-/ready")):
        yield f"http://{address}"


class Checks:
    def __init__(self, metrics, server):
        self.metrics, self.server = metrics, server
        self.names = set()
        self.passed, self.failures = 0, []

    def all(self):
        self.check("metrics format", self.text)
        self.check("alert rules", lambda: promtool("check", "rules", ALERTS))
        self.check("alert rule tests", lambda: promtool("test", "rules", HERE / "alerts.test.yaml"))
        alerts = [(rule["name"], rule["query"]) for group in self.ask("rules")["groups"] for rule in group["rules"]]
        for name, expression in alerts:
            self.check(f"alert {name}", lambda e=expression: self.expression(e, needs_data=False))
        blocked = dict(alerts)["TransactionBlocksConsumers"].replace("offset 5m", "offset 3s")
        self.check("an open transaction matches its alert", lambda: self.expression(blocked, needs_data=True))
        dashboard = json.loads(DASHBOARD.read_text(encoding="utf-8"))
        for title, expression in shown(dashboard):
            self.check(f"panel {title}: {expression}", lambda e=expression: self.expression(e, needs_data=True))
        for variable in dashboard["templating"]["list"]:
            if variable["type"] == "query":
                self.check(f"variable {variable['name']}", lambda v=variable: self.known(v["definition"]))
        if not alerts or not shown(dashboard):
            self.failures.append("no alerts, or no panels")

    def check(self, name, run):
        try:
            run()
            self.passed += 1
        except Failed as error:
            self.failures.append(name)
            print(f"failed: {name}: {error}", flush=True)

    def text(self):
        with urllib.request.urlopen(self.metrics, timeout=TIMEOUT) as answer:
            text = answer.read()
        for name, kind in re.findall(r"^# TYPE (\S+) (\S+)$", text.decode(), re.MULTILINE):
            parts = ("_bucket", "_sum", "_count") if kind == "histogram" else ("",)
            self.names.update(name + part for part in parts)
        promtool("check", "metrics", text=text)

    def expression(self, expression, needs_data):
        """It names metrics that there are, and Prometheus can work it out."""
        for variable, value in VARIABLES.items():
            expression = expression.replace(variable, value)
        self.known(expression)
        wait_for("data", lambda: self.ask("query", query=expression)["result"] or not needs_data, interval=0.5)

    def known(self, expression):
        named = metrics_of(expression)
        if not named or named - self.names - BUILT_IN:
            raise Failed(f"no such metrics: {sorted(named - self.names - BUILT_IN) or expression}")

    def ask(self, what, **parameters):
        try:
            url = f"{self.server}/api/v1/{what}?{urllib.parse.urlencode(parameters)}"
            with urllib.request.urlopen(url, timeout=TIMEOUT) as answer:
                return json.load(answer)["data"]
        except urllib.error.HTTPError as error:
            raise Failed(json.load(error)["error"]) from error


def promtool(*arguments, text=None):
    done = subprocess.run(["promtool", *map(str, arguments)], input=text, capture_output=True, timeout=TIMEOUT, check=False)
    said = (done.stdout + done.stderr).decode().strip()
    # It complains of the style of names with status 3.
    if done.returncode != 0:
        raise Failed(said)


def metrics_of(expression):
    """The names in an expression that are neither functions, operators nor labels."""
    bare = re.sub(r'"(?:[^"\\]|\\.)*"|\{[^}]*\}|\[[^\]]*\]', " ", expression)
    bare = re.sub(r"\b(by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)", " ", bare)
    bare = re.sub(r"(\blabel_values\([^,]*),[^)]*\)", r"\1)", bare)
    words = re.findall(r"(?<![\w.:])([a-zA-Z_:][\w:]*)\b(?!\s*\()", bare)
    return set(words) - {"and", "or", "unless", "offset", "bool", "by", "without"}


def shown(dashboard):
    """Title and expression of everything that a panel shows."""
    panels = [inner for panel in dashboard["panels"] for inner in (panel, *panel.get("panels", ()))]
    return [(panel["title"], target["expr"]) for panel in panels for target in panel.get("targets", ())]


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
