"""The faults. Each is a context manager that makes the primary fail, and repairs it on exit."""

import contextlib
import time
import urllib.error

#: Long enough for the leader key to expire, and for the new primary to acknowledge writes for most of a minute.
FREEZE_SECONDS = 75


@contextlib.contextmanager
def switchover(_cluster, primary):
    try:
        primary.request("/switchover", {"leader": primary.name})
    except urllib.error.HTTPError as error:
        # Patroni stops waiting for the result after a few seconds, but continues with the switchover.
        reason = error.read().decode()
        assert "status unknown" in reason, reason
    yield


@contextlib.contextmanager
def kill_postgres(_cluster, primary):
    """Patroni survives, releases the leader key and restarts PostgreSQL as a standby."""
    primary.kill_postgres()
    yield


@contextlib.contextmanager
def kill_node(_cluster, primary):
    """Patroni dies too, so the leader key has to expire."""
    primary.kill()
    yield
    primary.start()


@contextlib.contextmanager
def freeze_node(_cluster, primary):
    """Patroni and PostgreSQL are paused, and both resume with the state of a primary."""
    resume_at = time.monotonic() + FREEZE_SECONDS
    primary.freeze()
    yield
    time.sleep(max(0, resume_at - time.monotonic()))
    primary.resume()


def partition_from_cluster(cluster, primary):
    """The gateways still reach the old primary, which accepts writes that it cannot replicate until Patroni demotes it."""
    return cluster.network.partition(primary.host, peers(cluster, primary))


def partition_from_all(cluster, primary):
    """The gateways' connections stay open and receive nothing."""
    return cluster.network.partition(primary.host, [*peers(cluster, primary), cluster.network.local])


def peers(cluster, primary):
    return [cluster.etcd, *(node.host for node in cluster.nodes if node is not primary)]


FAULTS = (switchover, kill_postgres, kill_node, freeze_node, partition_from_cluster, partition_from_all)


def named(names):
    """The faults in a comma-separated list, or all of them if it is empty."""
    by_name = {fault.__name__: fault for fault in FAULTS}
    return [by_name[name] for name in names.split(",")] if names else FAULTS


def schedule(kinds, rounds, random):
    """Repeats these kinds of fault, each time in a random order."""
    faults = []
    while len(faults) < rounds:
        faults += random.sample(kinds, len(kinds))
    return faults[:rounds]
