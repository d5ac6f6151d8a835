"""Describing, listing and deleting share groups."""

from consumer_group import Group
from peer import versions
from share_group import EARLIEST, ShareGroup, ShareTopics
from share_session import ACCEPT, Session, visit


def groups_in_every_state(topics):
    groups = {suffix: ShareGroup(topics, suffix) for suffix in ("empty", "stable", "consumer", "missing")}
    groups["empty"].stable(["t"], "a")[0].leave(None)
    groups["stable"].stable(["t"], "a", "b")
    Group(topics, "consumer").stable(["t"], "a")
    return groups


def case_share_describe(peer):
    groups = groups_in_every_state(ShareTopics(peer, t=1))
    stable, missing = groups["stable"], groups["missing"]
    for label, ids in (
        ("no groups", []),
        ("empty ID", [""]),
        ("blank ID", [" "]),
        ("duplicates", [stable.id, missing.id, stable.id, missing.id]),
        ("all", [group.id for group in groups.values()]),
    ):
        for operations in (False, True):
            response = peer.call("ShareGroupDescribe", 1, {"GroupIds": ids, "IncludeAuthorizedOperations": operations})
            described = sorted(map(stable.comparable, response["Groups"]), key=lambda group: group["GroupId"])
            peer.note(f"{label}, operations {operations}", described)


def case_share_list(peer):
    groups_in_every_state(ShareTopics(peer, t=1))

    def note(label, version, **filters):
        response = peer.call("ListGroups", version, filters)
        own = [group for group in response["Groups"] if group["GroupId"].startswith(peer.prefix) and "probe" not in group["GroupId"]]
        peer.note(f"{label} v{version}", {**response, "Groups": {group.pop("GroupId").removeprefix(peer.prefix): group for group in own}})

    for version in versions("ListGroups"):
        note("all", version)
    for states in (["Empty"], ["STABLE"], ["Dead"], ["Reconciling"]):
        note(f"states {states}", 4, StatesFilter=states)
    for types in (["share"], ["Share"], ["consumer"], ["classic"], ["share", "consumer"]):
        note(f"types {types}", 5, TypesFilter=types)
        note(f"empty groups of types {types}", 5, TypesFilter=types, StatesFilter=["Empty"])


def case_share_delete(peer):
    topics = ShareTopics(peer)
    for version in versions("DeleteGroups"):
        suffix = f"deleted-v{version}"
        topics.create(suffix, 1)
        topics.produce(suffix, 3)
        group = ShareGroup(topics, suffix, EARLIEST)
        request = {"GroupsNames": [group.id]}
        with visit(group, suffix) as a:
            a.open(None)
            a.close(None, [(0, 2, ACCEPT)])
            group.ask("with a member", "DeleteGroups", version, request)
        group.ask("empty", "DeleteGroups", version, request)
        group.listed("afterward")
        group.describe("afterward")
        group.offsets("afterward")
        group.ask("again", "DeleteGroups", version, request)
    Session(*group.stable([suffix], "b")).open("the recreated group reads the records again")


def case_share_group_id_reuse(peer):
    topics = ShareTopics(peer, t=1)
    share, consumer = ShareGroup(topics, "reused"), Group(topics, "reused")
    for label, group in (("share", share), ("consumer", consumer), ("share again", share)):
        group.stable(["t"], "a")[0].leave(None)
        group.listed(label)
        group.ask(f"delete {label}", "DeleteGroups", 2, {"GroupsNames": [group.id]})
