"""Five gateways behind toxiproxy, in the place of the containers that sarama's tests expect."""

import json
import os
import re
import socket
import subprocess
import threading
import time
from contextlib import ExitStack, contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from harness.runner.client import Failed
from harness.runner.gateway import Gateway, dev_gateway, free_address

HERE = Path(__file__).resolve().parent


@contextmanager
def brokers(binary, work):
    """What sarama's docker-compose.yml starts; the environment in which its tests find it. `sarama/docker` stops and starts them."""
    addresses = {node: (free_address(), free_address()) for node in range(1, 6)}
    proxies = [{"name": f"kafka{node}", "listen": f"127.0.0.1:{29090 + node}", "upstream": kafka, "enabled": True}
               for node, (kafka, _) in addresses.items()]
    (work / "sarama-proxies.json").write_text(json.dumps(proxies), encoding="utf-8")
    running = {}

    class Docker(BaseHTTPRequestHandler):
        def do_GET(self):
            command, node = re.fullmatch(r"/(start|stop)/kafka-(\d)", self.path).groups()
            {"start": start, "stop": stop}[command](int(node))
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    def start(node):
        arguments = ["serve", "--database-url", url, "--schema", "sarama", "--node-id", str(node), "--advertise", f"127.0.0.1:{29090 + node}",
                     "--auto-create-topics", "false", "--group-initial-rebalance-delay-ms", "0"]
        running[node] = ExitStack()
        running[node].enter_context(Gateway(binary, arguments, work / f"sarama-{node}.log", addresses[node]))

    def stop(node):
        running.pop(node).close()

    # Its Postgres is what we want; in a schema of their own the five are a cluster without it.
    with dev_gateway(binary, work / "sarama-postgres.log") as (_, url), ExitStack() as ends:
        for node in addresses:
            start(node)
        ends.callback(lambda: [stop(node) for node in list(running)])
        host, port = free_address().split(":")
        proxy = subprocess.Popen([work / "toxiproxy", "-host", host, "-port", port, "-config", work / "sarama-proxies.json"],
                                 stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        ends.callback(proxy.wait)
        ends.callback(proxy.terminate)
        while not listens(host, port):
            if proxy.poll() is not None:
                raise Failed(f"toxiproxy ended with {proxy.returncode}: is one of 127.0.0.1:29091-29095 taken?")
            time.sleep(0.05)
        docker = HTTPServer(("127.0.0.1", 0), Docker)
        threading.Thread(target=docker.serve_forever, daemon=True).start()
        ends.callback(docker.shutdown)
        yield {"TOXIPROXY_ADDR": f"http://{host}:{port}", "BROKERS": f"http://127.0.0.1:{docker.server_port}",
               "PATH": f"{HERE / 'sarama'}:{os.environ['PATH']}"}


def listens(host, port):
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0
