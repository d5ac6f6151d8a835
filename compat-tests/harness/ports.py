"""Loopback ports that stay reserved for a server, also before it starts and while it is stopped.

The reservation is a socket that is bound but does not listen. Linux then assigns the port to no other listener or outgoing
connection of any process, but a server that sets SO_REUSEADDR can bind it. On other systems, the port is only free at first.

As a program, this prints a port and reserves it until its standard output is closed; see common/ports.sh.
"""

import select
import socket
import sys

_reservations: dict[int, socket.socket] = {}


def free_port() -> int:
    """A port that is reserved until `release` is called or this process ends."""
    reservation = socket.socket()
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", 0))
    port: int = reservation.getsockname()[1]
    _reservations[port] = reservation
    if sys.platform != "linux":
        reservation.close()
    return port


def free_address() -> str:
    return f"127.0.0.1:{free_port()}"


def release(*addresses: str) -> None:
    for address in addresses:
        _reservations.pop(int(address.rpartition(":")[2])).close()


if __name__ == "__main__":
    print(free_port(), flush=True)
    closed = select.poll()
    closed.register(sys.stdout, select.POLLERR)
    closed.poll()
