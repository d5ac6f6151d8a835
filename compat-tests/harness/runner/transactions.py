"""One producer of each client that has them aborts a transaction and commits the next one, with an offset of a group."""

import time

from . import matrix
from .client import Failed
from .server import Refused, Server

PARTITIONS = 2
#: Of partition 0, for the group.
OFFSET = 5


def run(clients, bootstrap, jobs, tally):
    matrix.each(clients, "transactions", jobs, run_client, bootstrap, tally)


def run_client(client, bootstrap, topic):
    """The faults, and what a line may say about it."""
    started, group, faults = time.monotonic(), f"{topic}-group", []
    try:
        with Server(bootstrap) as server:
            server.create_topic(topic, PARTITIONS)
            client.transactions(bootstrap, topic, group)
            committed = server.committed(group, topic, PARTITIONS)
            read = [server.committed_values(topic, partition) for partition in range(PARTITIONS)]
        if read != [[b"committed"]] * PARTITIONS:
            faults.append(f"readers of committed records get {read}")
        if committed != {0: OFFSET}:
            faults.append(f"the group has committed {committed}")
    except (Failed, Refused, OSError) as error:
        faults.append(error)
    return faults, f"{time.monotonic() - started:.0f} s"
