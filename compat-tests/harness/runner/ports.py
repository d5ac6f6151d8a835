"""Ports for servers of tests: `ports.py [RESERVED...]` prints a free one that is not in RESERVED."""

import contextlib
import random
import socket
import sys
from collections import deque

#: Below those that Linux gives to outgoing connections (ip_local_port_range), which could take one before its server listens, and
#: apart from those that some suites have in their sources.
PORTS = range(12_000, 28_000)
#: Recently returned ports. They look free until their servers listen.
reserved: deque[int] = deque(maxlen=100)


def free_port():
    while True:
        port = random.choice(PORTS)
        if port in reserved:
            continue
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            reserved.append(port)
            return port


if __name__ == "__main__":
    reserved.extend(map(int, sys.argv[1:]))
    print(free_port())
