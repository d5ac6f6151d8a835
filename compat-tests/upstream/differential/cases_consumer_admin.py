"""Describing, listing and deleting consumer groups and their offsets."""

from cases_groups import commit, fetch
from classic_member import ClassicMember, describe_classic, form_classic_group
from consumer_group import LEAVE, STATIC_LEAVE, Group, Topics
from peer import versions


def groups_in_every_state(topics):
    groups = {suffix: Group(topics, suffix) for suffix in ("empty", "assigning", "reconciling", "stable", "classic", "offsets only")}
    groups["empty"].stable(["t"], "a")[0].leave(None)
    groups["assigning"].stable(["t"], "a", "b")[1].leave(None)
    (a,) = groups["reconciling"].stable(["t"], "a")
    groups["reconciling"].member("b", instance="i").join(None, ["t", "unknown"], RackId="rack")
    a.heartbeat(None)
    groups["stable"].stable(["t"], "a", "b")
    form_classic_group({ClassicMember(groups["classic"], "c", ["t"]): {"t": [0, 1]}})
    topics.peer.call("OffsetCommit", 9, commit(groups["offsets only"].id, topics.name("t")))
    return {**groups, "missing": Group(topics, "missing")}


def case_consumer_describe(peer):
    groups = groups_in_every_state(Topics(peer, t=2))
    for group in groups.values():
        for version in versions("ConsumerGroupDescribe"):
            group.describe("group", version)
        for version in versions("DescribeGroups"):
            describe_classic(group, "group", version)
    stable, missing = groups["stable"], groups["missing"]
    for version in versions("ConsumerGroupDescribe"):
        for label, ids in (
            ("no groups", []),
            ("empty ID", [""]),
            ("blank ID", [" "]),
            ("duplicates", [stable.id, missing.id, stable.id, missing.id]),
            ("several", [missing.id, "", groups["classic"].id, stable.id, groups["empty"].id]),
        ):
            for operations in (False, True):
                response = peer.call("ConsumerGroupDescribe", version, {"GroupIds": ids, "IncludeAuthorizedOperations": operations})
                described = sorted(map(stable.comparable, response["Groups"]), key=lambda group: group["GroupId"])
                peer.note(f"{label}, operations {operations} v{version}", described)


def case_consumer_list(peer):
    groups_in_every_state(Topics(peer, t=2))

    def note(label, version, **filters):
        response = peer.call("ListGroups", version, filters)
        own = [group for group in response["Groups"] if group["GroupId"].startswith(peer.prefix) and "probe" not in group["GroupId"]]
        peer.note(f"{label} v{version}", {**response, "Groups": {group.pop("GroupId").removeprefix(peer.prefix): group for group in own}})

    for version in versions("ListGroups"):
        note("all", version)
    for states in (["Empty"], ["Assigning"], ["Reconciling"], ["Stable"], ["Dead"], ["PreparingRebalance"], ["CompletingRebalance"],
                   ["STABLE", "reconciling"], [" stable "], ["unknown"], [""]):
        for version in (4, 5):
            note(f"states {states}", version, StatesFilter=states)
    for types in (["consumer"], ["Consumer"], ["CLASSIC"], ["classic", "consumer"], ["share"], ["unknown"], [" consumer "], [""],
                  ["consumer", "unknown"]):
        note(f"types {types}", 5, TypesFilter=types)
        note(f"empty groups of types {types}", 5, TypesFilter=types, StatesFilter=["Empty"])


def case_consumer_delete(peer):
    topics = Topics(peer, t=2)
    for group in groups_in_every_state(topics).values():
        group.ask("delete", "DeleteGroups", 2, {"GroupsNames": [group.id]})
        group.listed("afterward")
    name = topics.name("t")
    for version in versions("DeleteGroups"):
        group = Group(topics, f"deleted-v{version}")
        a = group.member("a", instance="i")
        a.join(None, ["t"])
        group.ask("commit", "OffsetCommit", 9, commit(group.id, name, member=a.id, generation=a.epoch))
        for label, epoch in (("member away", STATIC_LEAVE), ("empty", LEAVE)):
            a.leave(None, epoch)
            group.ask(label, "DeleteGroups", version, {"GroupsNames": [group.id]})
            group.ask(f"{label}, offsets", "OffsetFetch", 9, fetch(9, group.id, {name: [0]}))
            group.describe(label)
        group.ask("again", "DeleteGroups", version, {"GroupsNames": [group.id]})
        a.send("heartbeat", MemberEpoch=1)
        a.join("epochs start again", ["t"])


def case_consumer_offset_delete(peer):
    topics = Topics(peer, named=2, matched=1, classic=1, other=1)
    names = [topics.name(suffix) for suffix in topics.ids]
    group = Group(topics, "offsets")

    def commit_all(member="", epoch=-1):
        for name in names:
            response = peer.call("OffsetCommit", 9, commit(group.id, name, member=member, generation=epoch))
            assert response["Topics"][0]["Partitions"][0]["ErrorCode"] == 0, response

    def delete_all(label):
        partitions = [{"PartitionIndex": index} for index in (0, 1)]
        requested = [{"Name": name, "Partitions": partitions} for name in [*names, topics.name("unknown")]]
        group.ask(label, "OffsetDelete", 0, {"GroupId": group.id, "Topics": requested})
        group.ask(f"{label}, offsets", "OffsetFetch", 9, fetch(9, group.id, dict.fromkeys(names, [0])))

    commit_all()
    a = group.member("a", instance="i")
    a.join(None, ["named", "unknown"], SubscribedTopicRegex=topics.name("match.*"))
    group.converge(a, condition=lambda: "matched" in a.assignment)
    classic = ClassicMember(group, "c", ["classic"], member_id="c")
    classic.rejoin(None)
    delete_all("subscribed")
    classic.leave(None)
    a.heartbeat(None, [])
    delete_all("unsubscribed but not yet revoked")
    commit_all(a.id, a.epoch)
    a.leave(None, STATIC_LEAVE)
    delete_all("member away")
    a.leave(None)
    delete_all("empty")
    group.listed("without offsets")
