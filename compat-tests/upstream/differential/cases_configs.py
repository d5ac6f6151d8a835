"""Changes of configurations and quotas, and what tools ask about the cluster as a whole."""

from cases_admin import describe
from peer import PATIENCE, versions
from harness.wait import wait_for

TOPIC, BROKER, LOGGER, CLIENT_METRICS, GROUP = 2, 4, 8, 16, 32
SET, DELETE, APPEND, SUBTRACT = range(4)


def set_group_configs(peer, group, configs):
    """Prepares a case, so the response is not recorded."""
    changes = [{"Name": name, "ConfigOperation": SET, "Value": str(value)} for name, value in configs.items()]
    response = peer.call("IncrementalAlterConfigs", 1, {"Resources": [{"ResourceType": GROUP, "ResourceName": group, "Configs": changes}]})
    assert response["Responses"][0]["ErrorCode"] == 0, response


def settle(peer):
    """Waits until the broker has applied all earlier metadata changes, which Kafka does after it has responded.

    It applies them in order, in batches. The second marker cannot be in the same batch as an earlier change.
    """
    group, name = peer.name_of("marker"), "consumer.heartbeat.interval.ms"
    resource = {"ResourceType": GROUP, "ResourceName": group, "ConfigurationKeys": [name]}

    def current():
        (result,) = peer.call("DescribeConfigs", 4, {"Resources": [resource]})["Results"]
        return result["Configs"][0]["Value"]

    for marker in ("5001", "5002"):
        set_group_configs(peer, group, {name: marker})
        wait_for("the broker to apply a change", lambda marker=marker: current() == marker, PATIENCE, 0.01)


def change(peer, label, version, *resources, validate=False):
    """Each resource: type, name, (operation, configuration, value)..."""
    body = {
        "Resources": [
            {
                "ResourceType": kind,
                "ResourceName": name,
                "Configs": [
                    {"Name": config, "ConfigOperation": operation, "Value": value}
                    for operation, config, value in changes
                ],
            }
            for kind, name, *changes in resources
        ],
        "ValidateOnly": validate,
    }
    answer(peer, label, "IncrementalAlterConfigs", version, body)


def answer(peer, label, api, version, body):
    values = peer.call(api, version, body)
    values["Responses"].sort(key=lambda r: (r["ResourceType"], r["ResourceName"]))
    peer.note(f"{label} v{version}", values)


def case_incremental_alter_configs(peer):
    name = peer.topic("changed", cleanup_policy="delete")
    unknown = peer.name_of("unknown")
    fine = (SET, "flush.ms", "12345")
    for version in versions("IncrementalAlterConfigs"):

        def ask(label, *changes, kind=TOPIC, of=name):
            change(peer, label, version, (kind, of, *changes))

        for label, changes in (
            ("set", [(SET, "retention.ms", "60000")]),
            ("append", [(APPEND, "cleanup.policy", "compact")]),
            ("append again", [(APPEND, "cleanup.policy", "compact")]),
            ("two", [fine, (SET, "compression.type", "lz4")]),
            ("subtract", [(SUBTRACT, "cleanup.policy", "delete")]),
            ("delete", [(DELETE, "retention.ms", None), (DELETE, "max.message.bytes", None)]),
            ("good and bad", [(SET, "flush.ms", "6"), (SET, "no.such", "1")]),
        ):
            ask(label, *changes)
            settle(peer)
            keys = ["cleanup.policy", "compression.type", "flush.ms", "retention.ms"]
            describe(peer, f"after {label} {version}", 4, (TOPIC, name, keys))
        ask("nothing")
        ask("twice", fine, fine)
        ask("null", (SET, "retention.ms", None))
        ask("append to a number", (APPEND, "retention.ms", "1"))
        ask("bad value", (SET, "retention.ms", "soon"))
        ask("lags", (SET, "min.compaction.lag.ms", "5"), (SET, "max.compaction.lag.ms", "4"))
        ask("unknown topic", fine, of=unknown)
        ask("unknown topic and configuration", (SET, "no.such", "1"), of=unknown)
        ask("bad topic", fine, of="a b")
        ask("no topic", fine, of="")
        for kind in (0, 1, 3, 127):
            ask(f"type {kind}", fine, kind=kind)
        change(peer, "topic twice", version, (TOPIC, name, fine), (TOPIC, name, fine))
        change(peer, "several", version, (TOPIC, name, fine), (TOPIC, unknown, fine), (TOPIC, "a b", fine))
        change(peer, "validate", version, (TOPIC, name, (SET, "flush.ms", "777")), validate=True)
        settle(peer)
        describe(peer, f"after validate {version}", 4, (TOPIC, name, ["flush.ms"]))
    oddly = {"unclean.leader.election.enable": "TRUE", "flush.ms": " 0077 ", "cleanup.policy": "compact , delete",
             "min.cleanable.dirty.ratio": "1"}
    change(peer, "written oddly", 1, (TOPIC, name, *((SET, *config) for config in oddly.items())))
    settle(peer)
    describe(peer, "after written oddly", 4, (TOPIC, name, list(oddly)), synonyms=True)


def case_alter_configs(peer):
    name = peer.topic("replaced", retention_ms="60000")
    for version in versions("AlterConfigs"):
        for label, configs in (
            ("one", [("flush.ms", "5")]),
            ("other", [("retention.ms", "70000")]),
            ("bad", [("retention.ms", "x")]),
            ("null", [("retention.ms", None)]),
            ("twice", [("flush.ms", "5"), ("flush.ms", "6")]),
            ("none", []),
        ):
            resource = {
                "ResourceType": TOPIC,
                "ResourceName": name,
                "Configs": [{"Name": config, "Value": value} for config, value in configs],
            }
            answer(peer, label, "AlterConfigs", version, {"Resources": [resource]})
            settle(peer)
            describe(peer, f"after {label} {version}", 4, (TOPIC, name, ["flush.ms", "retention.ms"]))


def case_other_configs(peer):
    """Of brokers, groups and client metrics. Afterwards nothing is set."""
    flush, session = "log.flush.interval.messages", "consumer.session.timeout.ms"
    group, metrics = peer.name_of("group"), peer.name_of("metrics")
    topic = peer.topic("inherits")
    for version in versions("IncrementalAlterConfigs"):
        for kind, name, config, value in (
            (BROKER, "", flush, "1000"),
            (BROKER, "1", flush, "2000"),
            (GROUP, group, session, "50000"),
            (CLIENT_METRICS, metrics, "interval.ms", "1000"),
        ):
            change(peer, f"set {config} of {kind} {name!r}", version, (kind, name, (SET, config, value)))
            settle(peer)
            for synonyms in (False, True):
                described = (kind, name, [config])
                describe(peer, f"{kind} {name!r} {synonyms} {version}", 4, described, synonyms=synonyms)
            describe(peer, f"topic after {kind} {name!r} {version}", 4, (TOPIC, topic, ["flush.messages"]), synonyms=True)
        for version_of_list in versions("ListConfigResources"):
            listed = peer.call("ListConfigResources", version_of_list, {})
            mine = [r for r in listed["ConfigResources"] if r["ResourceName"] in (group, metrics, topic, "1")]
            listed["ConfigResources"] = sorted(map(str, mine))
            peer.note(f"list after {version} v{version_of_list}", listed)
        for kind, name, config in (
            (BROKER, "", flush),
            (BROKER, "1", flush),
            (GROUP, group, session),
            (CLIENT_METRICS, metrics, "interval.ms"),
        ):
            change(peer, f"delete {config} of {kind} {name!r}", version, (kind, name, (DELETE, config, None)))
        settle(peer)
        describe(peer, f"deleted {version}", 4, (BROKER, "", None), (GROUP, group, [session]), (BROKER, "1", [flush]))
        for label, kind, name, config, value in (
            ("another broker", BROKER, "2", flush, "1"),
            ("no broker", BROKER, "x", flush, "1"),
            ("not dynamic", BROKER, "1", "num.partitions", "5"),
            ("bad value of a broker", BROKER, "1", flush, "x"),
            ("no group", GROUP, "", session, "50000"),
            ("bad value of a group", GROUP, group, session, "1"),
            ("unknown of a group", GROUP, group, "no.such", "1"),
            ("no subscription", CLIENT_METRICS, "", "interval.ms", "1000"),
            ("bad value of a subscription", CLIENT_METRICS, metrics, "interval.ms", "1"),
            ("bad match of a subscription", CLIENT_METRICS, metrics, "match", "x"),
        ):
            change(peer, label, version, (kind, name, (SET, config, value)))


def quota(entity, *ops):
    return {
        "Entity": [{"EntityType": kind, "EntityName": name} for kind, name in entity],
        "Ops": [{"Key": key, "Value": value or 0.0, "Remove": value is None} for key, value in ops],
    }


def case_client_quotas(peer):
    client, user = ("client-id", peer.name_of("client")), ("user", peer.name_of("user"))
    rate, share = ("producer_byte_rate", 1e9), ("request_percentage", 99.5)
    for version in versions("AlterClientQuotas"):

        def alter(label, *entries, validate=False):
            body = {"Entries": list(entries), "ValidateOnly": validate}
            values = peer.call("AlterClientQuotas", version, body)
            for entry in values["Entries"]:
                entry["Entity"].sort(key=str)
            values["Entries"].sort(key=str)
            peer.note(f"{label} v{version}", values)

        alter("client", quota([client], rate, share))
        alter("user and client", quota([user, client], rate))
        alter("several", quota([user], rate), quota([("group", "g")], rate))
        alter("validate", quota([user], share), validate=True)
        settle(peer)
        for label, components in (
            ("client", [(client[0], 0, client[1])]),
            ("both", [(client[0], 0, client[1]), (user[0], 0, user[1])]),
            ("user", [(user[0], 0, user[1])]),
            ("client of any user", [(client[0], 0, client[1]), (user[0], 2, None)]),
            ("no type", [("", 2, None)]),
            ("unknown type", [("group", 2, None)]),
            ("type twice", [("user", 2, None), ("user", 2, None)]),
            ("no name", [("user", 0, None)]),
            ("match type", [("user", 7, None)]),
            ("ip and user", [("user", 2, None), ("ip", 2, None)]),
        ):
            for strict in (False, True):
                body = {
                    "Components": [{"EntityType": t, "MatchType": m, "Match": n} for t, m, n in components],
                    "Strict": strict,
                }
                values = peer.call("DescribeClientQuotas", version, body)
                for entry in values["Entries"] or ():
                    entry["Entity"] = sorted((e["EntityType"], e["EntityName"]) for e in entry["Entity"])
                    entry["Values"] = sorted((v["Key"], v["Value"]) for v in entry["Values"])
                values["Entries"] = values["Entries"] and sorted(values["Entries"], key=str)
                peer.note(f"describe {label} strict {strict} v{version}", values)
        for label, entry in (
            ("nobody", quota([], rate)),
            ("empty name", quota([("user", "")], rate)),
            ("unknown quota", quota([client], ("no_such", 1.0))),
            ("nothing", quota([client], ("producer_byte_rate", -1.0))),
            ("half a byte", quota([client], ("producer_byte_rate", 1.5))),
            ("quota twice", quota([client], rate, rate)),
        ):
            alter(label, entry)
        gone = ("producer_byte_rate", None), ("request_percentage", None)
        alter("remove", quota([client], *gone), quota([user, client], *gone), quota([user], *gone))


def case_without_security(peer):
    for version in versions("DescribeAcls"):
        everything = {"ResourceTypeFilter": 1, "PatternTypeFilter": 1, "Operation": 1, "PermissionType": 1}
        peer.ask("describe", "DescribeAcls", version, everything)
        acl = {
            "ResourceType": 2,
            "ResourceName": "t",
            "ResourcePatternType": 3,
            "Principal": "User:a",
            "Host": "*",
            "Operation": 3,
            "PermissionType": 3,
        }
        peer.ask("create", "CreateAcls", version, {"Creations": [acl, acl]})
        peer.ask("create none", "CreateAcls", version, {"Creations": []})
        peer.ask("delete", "DeleteAcls", version, {"Filters": [everything]})
    for label, users in (("all", None), ("no", []), ("unknown", [{"Name": "a"}]), ("twice", [{"Name": "a"}] * 2)):
        peer.ask(f"{label} users", "DescribeUserScramCredentials", 0, {"Users": users})


def case_features_and_quorum(peer):
    for version in versions("UpdateFeatures"):
        for label, updates in (
            ("none", []),
            ("unknown", [{"Feature": "no.such", "MaxVersionLevel": 1}]),
            ("negative", [{"Feature": "no.such", "MaxVersionLevel": -1}]),
        ):
            peer.ask(label, "UpdateFeatures", version, {"FeatureUpdates": updates})
    for version in versions("DescribeQuorum"):
        for label, topics in (
            ("metadata", [("__cluster_metadata", [0])]),
            ("another partition", [("__cluster_metadata", [1])]),
            ("two partitions", [("__cluster_metadata", [0, 1])]),
            ("another topic", [("no-such", [0])]),
            ("nothing", []),
        ):
            body = {
                "Topics": [
                    {"TopicName": name, "Partitions": [{"PartitionIndex": index} for index in partitions]}
                    for name, partitions in topics
                ]
            }
            values = peer.call("DescribeQuorum", version, body)
            values.pop("Nodes", None)
            for partition in (partition for topic in values["Topics"] for partition in topic["Partitions"]):
                # Numbers of another log; who is there, and that nobody is behind, is the same.
                end = partition.pop("HighWatermark")
                for voter in partition["CurrentVoters"]:
                    voter["is behind"] = voter.pop("LogEndOffset") < end
                    for moment in ("LastFetchTimestamp", "LastCaughtUpTimestamp", "ReplicaDirectoryId"):
                        voter.pop(moment, None)
            peer.note(f"quorum {label} v{version}", values)
