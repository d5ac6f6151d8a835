"""Members of consumer protocol and share groups. Their heartbeats are encoded here, because `codec` needs a JDK for them."""

import struct
from typing import Any

import codec
from deployment import STARTING, Deployment, equal, eventually

MEMBER = "upgrade-test-member"
GROUPS = {"consumer": "ConsumerGroupHeartbeat", "share": "ShareGroupHeartbeat"}
NULL = NO_TAGS = b"\0"


def string(text: str) -> bytes:
    return bytes([len(text) + 1]) + text.encode()


def heartbeat(deployment: Deployment, kind: str, epoch: int) -> tuple[int, int]:
    """Sends version 1, and joins if `epoch` is 0. Returns the error code and the member epoch."""
    topics = NULL if epoch else b"\2" + string("old-rows")
    body = string(f"{kind}-members") + string(MEMBER) + struct.pack(">i", epoch)
    if kind == "consumer":
        # Instance, rack, rebalance timeout, topics, regular expression, assignor and owned partitions.
        body += NULL * 2 + struct.pack(">i", 60_000) + topics + NULL * 2 + (NULL if epoch else b"\1")
    else:
        body += NULL + topics
    request = codec.request_header(codec.KEYS[GROUPS[kind]], 1, 0, True) + body + NO_TAGS
    with deployment.peer.connect() as connection:
        connection.send(struct.pack(">i", len(request)) + request)
        response = connection.frame()
    (error,) = struct.unpack_from(">h", response, 9)
    # After a null error message come the member ID, with its length, and the epoch.
    return error, 0 if error else struct.unpack_from(">i", response, 12 + max(response[12], 1))[0]


def epoch_after_heartbeat(deployment: Deployment, kind: str, epoch: int) -> int:
    error, epoch = eventually(lambda: heartbeat(deployment, kind, epoch), lambda response: response[0] not in STARTING)
    equal((kind, error), (kind, 0))
    return epoch


def write(old: Deployment) -> dict[str, Any]:
    return {"member epochs": {kind: epoch_after_heartbeat(old, kind, epoch_after_heartbeat(old, kind, 0)) for kind in GROUPS}}


def members_keep_their_epochs(new: Deployment, expected: dict[str, Any]) -> None:
    epochs = expected["member epochs"]
    equal({kind: epoch_after_heartbeat(new, kind, epoch) for kind, epoch in epochs.items()}, epochs)
    types = {group["GroupId"]: group["GroupType"].lower() for group in new.call("ListGroups", 5)["Groups"]}
    equal([types[group] for group in ("active", "consumer-members", "share-members")], ["classic", "consumer", "share"])
