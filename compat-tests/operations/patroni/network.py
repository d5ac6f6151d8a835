"""Hosts in network namespaces, connected by a router that can drop the packets between any two of them.

run.sh gives the test its own network and mount namespaces, so these namespaces end with it.
"""

import contextlib
import subprocess
from dataclasses import dataclass

ROUTER = "router"


@dataclass(frozen=True)
class Host:
    name: str
    address: str

    def command(self, *words):
        """The command line that runs a program on this host."""
        return ["nsenter", f"--net=/run/netns/{self.name}", *map(str, words)]

    def process_ids(self):
        return [int(word) for word in subprocess.check_output(["ip", "netns", "pids", self.name]).split()]


class Network:
    """`local` is the test's own namespace, in which the gateways and the clients run."""

    def __init__(self):
        self.subnets = 0
        subprocess.run(["ip", "netns", "add", ROUTER], check=True)
        subprocess.run(["ip", "netns", "exec", ROUTER, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward"], check=True)
        subprocess.run(["ip", "netns", "attach", "local", "1"], check=True)
        self.local = self._connect("local")

    def add_host(self, name):
        subprocess.run(["ip", "netns", "add", name], check=True)
        return self._connect(name)

    def _connect(self, name):
        self.subnets += 1
        router, address = f"10.0.{self.subnets}.1", f"10.0.{self.subnets}.2"
        ip(ROUTER, f"link add name to-{name} up type veth peer name eth0 netns {name}", f"address add {router}/24 dev to-{name}")
        ip(name, "link set lo up", "link set eth0 up", f"address add {address}/24 dev eth0", f"route add default via {router}")
        return Host(name, address)

    @contextlib.contextmanager
    def partition(self, host, others):
        """Drops all packets between `host` and `others`. A blackhole rule on a router sends neither a TCP reset nor an ICMP
        error, so both sides can only time out."""
        pairs = [pair for other in others for pair in ((host, other), (other, host))]
        rules = [f"from {source.address} to {target.address} blackhole" for source, target in pairs]
        ip(ROUTER, *(f"rule add {rule}" for rule in rules))
        try:
            yield
        finally:
            ip(ROUTER, *(f"rule delete {rule}" for rule in rules))


def ip(namespace, *commands):
    subprocess.run(["ip", "-netns", namespace, "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)
