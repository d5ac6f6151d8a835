"""Five gateways behind toxiproxy, in the place of the containers that sarama's tests expect."""

import json
import os
import re
import socket
import threading
from contextlib import ExitStack, contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from harness.gateway import Gateway, dev_gateway
from harness.ports import free_address
from harness.process import Process

HERE = Path(__file__).resolve().parent


@contextmanager
def brokers(binary, work):
    """What sarama's docker-compose.yml starts; the environment in which its tests find it. `sarama/docker` stops and starts them."""
    gateways = {}

    class Docker(BaseHTTPRequestHandler):
        def do_GET(self):
            command, node = re.fullmatch(r"/(start|stop)/kafka-(\d)", self.path).groups()
            getattr(gateways[int(node)], command)()
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    # Its Postgres is what we want; in a schema of their own the five are a cluster without it.
    with dev_gateway(binary, work / "sarama-postgres.log") as (_, url), ExitStack() as ends:
        for node in range(1, 6):
            arguments = ["serve", "--database-url", url, "--schema", "sarama", "--node-id", str(node),
                         "--advertise", f"127.0.0.1:{29090 + node}", "--auto-create-topics", "false",
                         "--group-initial-rebalance-delay-ms", "0"]
            gateways[node] = ends.enter_context(Gateway(binary, arguments, work / f"sarama-{node}.log"))
        proxies = [{"name": f"kafka{node}", "listen": f"127.0.0.1:{29090 + node}", "upstream": gateway.kafka, "enabled": True}
                   for node, gateway in gateways.items()]
        (work / "sarama-proxies.json").write_text(json.dumps(proxies), encoding="utf-8")
        host, port = free_address().split(":")
        command = [work / "toxiproxy", "-host", host, "-port", port, "-config", work / "sarama-proxies.json"]
        ends.enter_context(Process("Toxiproxy", command, work / "sarama-toxiproxy.log", lambda: listens(host, port)))
        docker = HTTPServer(("127.0.0.1", 0), Docker)
        threading.Thread(target=docker.serve_forever, daemon=True).start()
        ends.callback(docker.shutdown)
        yield {"TOXIPROXY_ADDR": f"http://{host}:{port}", "BROKERS": f"http://127.0.0.1:{docker.server_port}",
               "PATH": f"{HERE / 'sarama'}:{os.environ['PATH']}"}


def listens(host, port):
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0
