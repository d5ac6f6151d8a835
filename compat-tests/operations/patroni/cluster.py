"""etcd and three Patroni nodes with the configuration of examples/patroni, each on its own host."""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import time
import urllib.request
from datetime import datetime, timezone
from pathlib import Path

from harness.postgres import find_programs
from harness.wait import TIMEOUT, wait_for

CONFIGURATION = Path(__file__).resolve().parents[3] / "examples/patroni/patroni.yaml"
#: A tmpfs that run.sh mounts for this run.
STATE = Path("/run/cluster")
#: Where the Python environment with Patroni is mounted.
VENV = STATE / "venv"
#: `loop_wait` in the configuration, in seconds.
LOOP_WAIT = 1
#: Ignores the proxy variables of the environment.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def start_process(command, log, environment=None):
    with open(log, "ab") as output:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=environment, cwd=STATE)


def signal_all(process_ids, number):
    for process_id in process_ids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(process_id, number)


def kill_all(process_ids):
    """Stops all processes before it kills them, so that none can react to the death of another."""
    for number in (signal.SIGSTOP, signal.SIGKILL):
        signal_all(process_ids, number)


class Node:
    """Patroni and the PostgreSQL server that it manages. Both write to `log`."""

    def __init__(self, host, etcd, logs):
        self.host, self.name, self.etcd = host, host.name, etcd
        self.home, self.log = STATE / host.name, logs / f"{host.name}.log"
        self.home.mkdir()
        shutil.chown(self.home, "postgres")

    def start(self):
        binaries = find_programs()
        environment = {
            "PATH": f"{VENV}/bin:{binaries}:/usr/local/bin:/usr/bin:/bin", "HOME": str(self.home), "LANG": "C.UTF-8", "TZ": "UTC",
            "PATRONI_NAME": self.name,
            "PATRONI_ETCD3_HOSTS": f"{self.etcd.address}:2379",
            "PATRONI_RESTAPI_CONNECT_ADDRESS": f"{self.host.address}:8008",
            "PATRONI_POSTGRESQL_CONNECT_ADDRESS": f"{self.host.address}:5432",
            "PATRONI_POSTGRESQL_DATA_DIR": str(self.home / "data"),
        }
        as_postgres = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
        self.patroni = start_process(self.host.command(*as_postgres, "patroni", STATE / CONFIGURATION.name), self.log, environment)

    def kill(self):
        while process_ids := self.host.process_ids():
            kill_all(process_ids)
        self.patroni.wait()

    def kill_postgres(self):
        kill_all([process_id for process_id in self.host.process_ids() if process_id != self.patroni.pid])

    def freeze(self):
        """Stops PostgreSQL first, so that Patroni is stopped at the worst point of its loop: it has read that it is the
        leader, waits for a query, and will update the leader key next."""
        stopped = {self.patroni.pid}
        while running := set(self.host.process_ids()) - stopped:
            signal_all(running, signal.SIGSTOP)
            stopped |= running
        time.sleep(2 * LOOP_WAIT)
        signal_all(self.host.process_ids(), signal.SIGSTOP)

    def resume(self):
        signal_all(self.host.process_ids(), signal.SIGCONT)

    def request(self, path, body=None, timeout=TIMEOUT):
        """The response of Patroni's REST API. A request with a body is a POST."""
        with HTTP.open(f"http://{self.host.address}:8008{path}", body and json.dumps(body).encode(), timeout) as response:
            return response.read()

    def status(self):
        try:
            return json.loads(self.request("/patroni", timeout=2))
        except OSError:
            return {}

    def log_times(self, pattern, after):
        """The Unix times of PostgreSQL's matching log messages after the time `after`."""
        with open(self.log, "rb") as log:
            # Patroni logs every second, so the whole file would be too much to search repeatedly.
            log.seek(max(0, self.log.stat().st_size - 200_000))
            log.readline()  # It may start in the middle of a timestamp.
            text = log.read().decode(errors="replace")
        stamps = re.findall(rf"^(\S+ \S+) UTC \[\d+\] LOG:  {pattern}", text, re.MULTILINE)
        times = (datetime.fromisoformat(stamp).replace(tzinfo=timezone.utc).timestamp() for stamp in stamps)
        return [logged for logged in times if logged > after]


class Cluster:
    def __init__(self, network, logs):
        STATE.mkdir()
        STATE.chmod(0o755)
        # The postgres user may have no access to the repository.
        Path(shutil.copy(CONFIGURATION, STATE)).chmod(0o644)
        VENV.mkdir()
        subprocess.run(["mount", "--bind", os.environ["PATRONI_VENV"], VENV], check=True)
        self.network, self.logs = network, logs
        self.etcd = network.add_host("etcd")
        self.nodes = [Node(network.add_host(f"postgres-{number}"), self.etcd, logs) for number in (1, 2, 3)]
        hosts = ",".join(node.host.address for node in self.nodes)
        self.url = f"postgres://postgres:postgres@{hosts}/postgres"

    def start(self):
        url = f"http://{self.etcd.address}:2379"
        command = self.etcd.command("etcd", "--data-dir", STATE / "etcd", "--listen-client-urls", url, "--advertise-client-urls", url)
        self.etcd_process = start_process(command, self.logs / "etcd.log")
        for node in self.nodes:
            node.start()

    def close(self):
        for node in self.nodes:
            node.kill()
        self.etcd_process.kill()
        self.etcd_process.wait()

    def wait_until_healthy(self):
        """Waits until the primary has two synchronous standbys, and returns it."""
        return wait_for("a primary with two synchronous standbys", lambda: next(filter(is_healthy_primary, self.nodes), None), interval=0.3)


def is_healthy_primary(node):
    status = node.status()
    if status.get("role") != "primary":
        return False
    if [(each["state"], each["sync_state"]) for each in status.get("replication", [])] != [("streaming", "sync")] * 2:
        return False
    # Patroni promotes only a standby that is also registered as synchronous in etcd.
    members = json.loads(node.request("/cluster"))["members"]
    return sum(member["role"] == "sync_standby" and member.get("timeline") == status["timeline"] for member in members) == 2
