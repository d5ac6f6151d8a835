"""ACL decisions for ConsumerGroupHeartbeat and ConsumerGroupDescribe. authorizer.py runs these cases on both servers.

The user alice sends the compared requests. A superuser prepares the groups and describes the results.
"""

import functools

from cases_groups import commit
from consumer_group import LEAVE, Group, Topics
from peer import Peer, versions

TOPIC, GROUP = 2, 3
LITERAL, PREFIXED = 3, 4
ALL, READ, WRITE, DELETE, DESCRIBE, DESCRIBE_CONFIGS = 2, 3, 4, 6, 8, 10
DENY, ALLOW = 2, 3

# Each ACL is (resource type, suffix of the name, operation, permission). An empty suffix covers all names of the case.
READ_GROUPS = (GROUP, "", READ, ALLOW)
DESCRIBE_OPEN = (TOPIC, "open", DESCRIBE, ALLOW)
ACL_SETS = {
    "no ACLs": [],
    "topics alone": [(TOPIC, "", ALL, ALLOW)],
    "describe groups": [(GROUP, "", DESCRIBE, ALLOW), DESCRIBE_OPEN],
    "delete groups": [(GROUP, "", DELETE, ALLOW), (TOPIC, "", DESCRIBE, ALLOW)],
    "read groups": [READ_GROUPS],
    "read groups, describe one topic": [READ_GROUPS, DESCRIBE_OPEN],
    "read groups, write one topic": [READ_GROUPS, (TOPIC, "open", WRITE, ALLOW)],
    "read groups, read all topics but one": [READ_GROUPS, (TOPIC, "", READ, ALLOW), (TOPIC, "secret", DESCRIBE, DENY)],
    "read groups, describe denied": [READ_GROUPS, (GROUP, "", DESCRIBE, DENY), DESCRIBE_OPEN],
    "everything": [(GROUP, "", ALL, ALLOW), (TOPIC, "", ALL, ALLOW)],
}


class UserPeer(Peer):
    """A peer that can switch between the superuser and alice."""

    def __init__(self, server, prefix):
        super().__init__(server.address, prefix, start=0)
        self.server = server
        self.as_admin()

    def as_admin(self):
        self.connection = self.server.admin

    def as_alice(self):
        self.connection = self.server.clients["alice", "127.0.0.1"]

    def close(self):
        """The connections belong to the server."""

    def grant(self, acls):
        self.server.set_acls([
            {"ResourceType": resource_type, "ResourceName": self.name_of(suffix), "ResourcePatternType": LITERAL if suffix else PREFIXED,
             "Principal": "User:alice", "Host": "*", "Operation": operation, "PermissionType": permission}
            for resource_type, suffix, operation, permission in acls
        ])


def heartbeats(topics):
    peer = topics.peer
    for version in versions("ConsumerGroupHeartbeat"):
        for label, subscribed, fields in (
            ("no topics", [], {}),
            ("open", ["open"], {}),
            ("open and secret", ["open", "secret"], {}),
            ("missing topic", ["missing"], {}),
            ("secret and invalid", ["secret"], {"RackId": ""}),
            ("open and invalid", ["open"], {"RackId": ""}),
            ("empty group ID", ["open"], {"GroupId": ""}),
        ):
            group = Group(topics, f"join-v{version} {label}", version)
            peer.as_alice()
            group.member("a").join("join", subscribed, **fields)
            peer.as_admin()
            group.describe("afterward")
    group = Group(topics, "member")
    (a,) = group.stable(["open", "secret"], "a")
    peer.as_alice()
    a.acknowledge("owns a secret topic")
    a.heartbeat("repeats the subscription", ["open", "secret"])
    a.send("leaves with the subscription", ["open", "secret"], MemberEpoch=LEAVE)
    a.leave("leaves")
    peer.as_admin()
    group.describe("afterward")


def descriptions(topics):
    peer = topics.peer
    groups = {suffix: Group(topics, suffix) for suffix in
              ("open", "secret", "unassigned", "target", "revoking", "empty", "offsets only", "missing")}
    groups["open"].stable(["open"], "a")
    groups["secret"].stable(["open", "secret"], "a", "b")
    groups["unassigned"].stable(["open", "missing"], "a")
    groups["target"].stable(["open"], "a")[0].heartbeat(None, ["secret"])
    groups["revoking"].stable(["open", "secret"], "a")[0].heartbeat(None, ["open"])
    groups["empty"].stable(["secret"], "a")[0].leave(None)
    peer.call("OffsetCommit", 9, commit(groups["offsets only"].id, topics.name("secret")))
    peer.as_alice()
    ids = [*(group.id for group in groups.values()), "", "another group"]
    for version in versions("ConsumerGroupDescribe"):
        for operations in (False, True):
            response = peer.call("ConsumerGroupDescribe", version, {"GroupIds": ids, "IncludeAuthorizedOperations": operations})
            described = {group["GroupId"]: groups["open"].comparable(group) for group in response["Groups"]}
            peer.note(f"describe, operations {operations} v{version}", described)
    listed = peer.call("ListGroups", 5, {"TypesFilter": ["consumer"]})
    peer.note("list", [listed["ErrorCode"], sorted(group["GroupId"] for group in listed["Groups"] if group["GroupId"] in ids)])
    peer.as_admin()


def case_acl_set(acls, peer):
    topics = Topics(peer, open=2, secret=2)
    peer.grant(acls)
    heartbeats(topics)
    descriptions(topics)


def case_regex(peer):
    topics = Topics(peer, marker=1, open=2, secret=2)
    base = [READ_GROUPS, (GROUP, "", DESCRIBE, ALLOW), (TOPIC, "marker", DESCRIBE, ALLOW)]
    for label, acls in (
        ("no other topic", []),
        ("describe one", [DESCRIBE_OPEN]),
        ("read one", [(TOPIC, "open", READ, ALLOW)]),
        ("configurations of one", [(TOPIC, "open", DESCRIBE_CONFIGS, ALLOW)]),
        ("all but one", [(TOPIC, "", ALL, ALLOW), (TOPIC, "secret", DESCRIBE, DENY)]),
        ("reading one denied", [(TOPIC, "", DESCRIBE, ALLOW), (TOPIC, "secret", READ, DENY)]),
    ):
        peer.grant(base + acls)
        peer.as_alice()
        group = Group(topics, label, exact_epochs=False)
        a = group.member("a")
        a.join(None, None, SubscribedTopicRegex=topics.name(".*"))
        # The marker topic shows that the expression is resolved.
        group.converge(a, condition=lambda a=a: "marker" in a.assignment)
        group.describe("resolved")
        a.send("names and regex", ["secret"], SubscribedTopicRegex=topics.name(".*"), MemberEpoch=LEAVE)
    peer.grant([])
    group.member("b").join("invalid regex without access to the group", None, SubscribedTopicRegex="(")


CASES = {**{name: functools.partial(case_acl_set, acls) for name, acls in ACL_SETS.items()}, "regular expressions": case_regex}
