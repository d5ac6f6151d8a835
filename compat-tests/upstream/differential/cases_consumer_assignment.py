"""The server-side assignors, and assignments after topic changes."""

from consumer_group import Group, Topics


def case_consumer_topic_changes(peer):
    topics = Topics(peer, other=1)
    group = Group(topics, "changes")
    a, b = group.member("a"), group.member("b")
    a.join("unknown topic", ["t"])
    b.join("unknown topic", ["t", "other"])
    metadata = peer.call("Metadata", 12, {"Topics": [{"Name": topics.name("t")}], "AllowAutoTopicCreation": False})
    group.note("a subscription creates no topic", metadata["Topics"][0]["ErrorCode"])

    def rebalance(label):
        for _ in range(3):
            a.acknowledge(label)
            b.acknowledge(label)
        group.describe(label)

    topics.create("t", 2)
    rebalance("created")
    topics.grow("t", 5)
    rebalance("grown")
    topics.create("unrelated", 1)
    rebalance("unrelated topic")
    topics.delete("t")
    rebalance("deleted")
    topics.create("t", 3)
    rebalance("recreated")


def case_consumer_topic_replaced(peer):
    """A topic is deleted and recreated between two heartbeats."""
    topics = Topics(peer, t=2)
    group = Group(topics, "replaced", exact_epochs=False)
    (a,) = group.stable(["t"], "a")
    epoch = a.epoch
    topics.delete("t")
    topics.create("t", 2)
    a.acknowledge("revokes the deleted topic first")
    group.describe("revoking")
    group.converge(a)
    group.note("assignment", {"partitions": a.assignment, "epoch increased": a.epoch > epoch})
    group.describe("stable")


def case_consumer_range_assignor(peer):
    topics = Topics(peer, t=7, u=3, v=1)
    # Java compares UTF-16 code units, so the emoji sorts before U+FFFD.
    unusual = ["b", "B", "a10", "a9", "\ufffd", "\U0001f600", "\u00e4"]
    for label, subscriptions in (
        ("same topics", dict.fromkeys("cab", "tuv")),
        ("more members than partitions", dict.fromkeys("edcba", "uv")),
        ("different topics", {"a": "t", "b": "tu", "c": "uv", "d": "", "e": "tuv"}),
        ("member ID order", dict.fromkeys(unusual, "t")),
    ):
        group = Group(topics, label)
        members = [group.member(name) for name in subscriptions]
        for member in members:
            member.join("join", list(subscriptions[member.name]))
        group.converge(*members)
        group.describe("stable")
        members.pop(1).leave(None)
        group.converge(*members)
        group.describe("after a member left")
    group = Group(topics, "static members first")
    members = [group.member(name, instance=instance) for name, instance in (("a", None), ("b", "z"), ("c", "y"), ("d", None))]
    for member in members:
        member.join("join", ["t", "u"])
    group.converge(*members)
    group.describe("stable")


def note_balance(group, label, members):
    """The uniform assignor defines how many partitions the members get, but not which, nor which member gets an extra one."""
    before = {partition: member for member in members for partition in member.partitions()}
    group.converge(*members)
    after = {partition: member for member in members for partition in member.partitions()}
    described = group.describe()
    subscriptions = {name: member["SubscribedTopicNames"] for name, member in described.pop("Members").items()}
    for (topic, _), member in after.items():
        assert group.topics.name(topic) in subscriptions[member.id], f"{member.name} is not subscribed to {topic}"
    summary = {**described, "sizes": sorted(member.partition_count() for member in members), "assigned": sorted(after)}
    if len({tuple(names) for names in subscriptions.values()}) == 1:
        summary["moved"] = sum(after.get(partition, owner) is not owner for partition, owner in before.items())
    group.note(label, summary)


def case_consumer_uniform_assignor(peer):
    topics = Topics(peer, t=7, u=4, v=1)
    for assignor in ("uniform", None):
        group = Group(topics, f"assignor {assignor}", assignor=assignor)
        members = []
        for name in "abcdef":
            members.append(group.member(name))
            members[-1].join(None, ["t", "u", "v"])
            note_balance(group, f"{name} joined", members)
        while len(members) > 1:
            members.pop(len(members) // 2).leave(None)
            note_balance(group, f"{len(members)} remain", members)
    group = Group(topics, "grown", assignor="uniform")
    members = group.stable(["u", "v"], *"abcdefg")
    note_balance(group, "more members than partitions", members)
    topics.grow("v", 10)
    note_balance(group, "grown", members)


def case_consumer_uniform_assignor_mixed(peer):
    topics = Topics(peer, t=6, u=4, v=2)
    for label, subscriptions in (
        ("disjoint", ["t", "u", "v"]),
        ("nested", ["tuv", "uv", "v"]),
        ("chain", ["t", "tu", "uv", "v"]),
        ("one shared topic", ["tu", "tv"]),
        ("idle member", ["tuv", "", "tuv"]),
        ("small topic", ["v", "v", "v", "tuv"]),
    ):
        group = Group(topics, label, assignor="uniform")
        members = [group.member(f"m{number}") for number in range(len(subscriptions))]
        for member, subscription in zip(members, subscriptions):
            member.join(None, list(subscription))
        note_balance(group, "stable", members)


def case_consumer_assignor_choice(peer):
    """The group uses the assignor that most members prefer. Ties are undefined and do not occur here."""
    group = Group(Topics(peer, t=1, u=1), "choice", assignor=None)
    a, b, c = group.stable([], "a", "b", "c")

    def note(label):
        group.converge(*members)
        group.describe(label)

    members = [a, b, c]
    note("no preference")
    a.heartbeat("prefers the default", ServerAssignor="uniform")
    note("one for uniform")
    a.heartbeat("prefers range", ServerAssignor="range")
    note("one for range")
    b.heartbeat("prefers range", ServerAssignor="range")
    c.heartbeat("prefers uniform", ServerAssignor="uniform")
    for member in members:
        member.heartbeat("subscribe", ["t", "u"])
    note("two for range")
    a.join("rejoins without a preference", ["t", "u"])
    note("the preference is retained")
    b.heartbeat(None, ServerAssignor="uniform")
    note_balance(group, "two for uniform", members)
    for member in (b, c):
        member.leave(None)
    members = [a]
    note("only range remains")
    a.leave(None)
    group.describe("empty")
