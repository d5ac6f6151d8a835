"""ACL decisions for the share group APIs. authorizer.py runs these cases on both servers.

The user alice sends the compared requests. A superuser prepares the groups.
"""

import functools

from authorizer_consumer import ALL, ALLOW, DELETE, DENY, DESCRIBE, GROUP, READ, READ_GROUPS, TOPIC
from share_group import EARLIEST, ShareGroup, ShareTopics
from share_session import ACCEPT, Session

ALL_GROUPS = (GROUP, "", ALL, ALLOW)
ACL_SETS = {
    "topics alone": [(TOPIC, "", ALL, ALLOW)],
    "describe groups": [(GROUP, "", DESCRIBE, ALLOW), (TOPIC, "", READ, ALLOW)],
    "delete groups": [(GROUP, "", DELETE, ALLOW), (TOPIC, "open", READ, ALLOW)],
    "read groups": [READ_GROUPS],
    "read groups and one topic": [READ_GROUPS, (TOPIC, "open", READ, ALLOW)],
    "all groups, describe topics": [ALL_GROUPS, (TOPIC, "", DESCRIBE, ALLOW)],
    "all groups, reading one topic denied": [ALL_GROUPS, (TOPIC, "", ALL, ALLOW), (TOPIC, "secret", READ, DENY)],
}


def membership(topics):
    peer = topics.peer
    groups = {suffix: ShareGroup(topics, suffix) for suffix in ("open", "secret", "joined", "missing")}
    groups["open"].stable(["open"], "a")
    groups["secret"].stable(["open", "secret"], "a")
    peer.as_alice()
    for group in groups.values():
        group.describe("group")
    groups["joined"].member("a").join("join with a missing topic", ["missing"])
    for suffix, subscribed in (("open", ["open"]), ("secret", ["open", "secret"])):
        groups[suffix].member("a").join("join again", subscribed)
    peer.as_admin()


def sessions(topics):
    peer = topics.peer
    group = ShareGroup(topics, "sessions", EARLIEST)
    session = Session(*group.stable(["open", "secret"], "a"))
    session.open(None, MaxWaitMs=100)
    for suffix in ("open", "secret"):
        topics.produce(suffix, 2)
        session.fetch(None)
    peer.as_alice()
    session.acknowledge("acknowledge", {partition: [(0, 0, ACCEPT)] for partition in session.partitions})
    session.poll("acknowledge in a fetch", {partition: [(1, 1, ACCEPT)] for partition in session.partitions})
    peer.as_admin()


def offsets(topics):
    peer = topics.peer
    group = ShareGroup(topics, "offsets")
    group.alter_offsets(None, {"open": {0: 0}, "secret": {0: 0}})
    peer.as_alice()
    group.offsets("of all partitions")
    group.offsets("of named partitions", {"open": [0], "secret": [0], "missing": [0]})
    group.alter_offsets("of three topics", {"open": {0: 1}, "secret": {0: 1}, "missing": {0: 1}})
    group.delete_offsets("of three topics", "open", "secret", "missing")
    peer.as_admin()
    group.offsets("afterward")
    peer.as_alice()
    group.ask("delete", "DeleteGroups", 2, {"GroupsNames": [group.id]})
    peer.as_admin()


def case_acl_set(acls, peer):
    topics = ShareTopics(peer, open=1, secret=1)
    peer.grant(acls)
    membership(topics)
    sessions(topics)
    offsets(topics)


CASES = {name: functools.partial(case_acl_set, acls) for name, acls in ACL_SETS.items()}
