"""Group configurations, broker settings and the feature flag of the consumer protocol."""

import time

from cases_admin import describe
from cases_configs import APPEND, BROKER, DELETE, GROUP, SET, change
from consumer_group import Group, Topics, until
from peer import versions

SESSION, HEARTBEAT, ASSIGNMENT = (f"consumer.{name}.ms" for name in ("session.timeout", "heartbeat.interval", "assignment.interval"))
OFFLOAD = "consumer.assignor.offload.enable"
GROUP_CONFIGS = [SESSION, HEARTBEAT, ASSIGNMENT, OFFLOAD]
BROKER_CONFIGS = [
    *(f"group.consumer.{bound}{name}.ms" for name in ("session.timeout", "heartbeat.interval", "assignment.interval")
      for bound in ("", "min.", "max.")),
    "group.consumer.assignors",
    "group.consumer.max.size",
    "group.consumer.migration.policy",
    "group.coordinator.rebalance.protocols",
]
UPGRADE, SAFE_DOWNGRADE = 1, 2


def case_consumer_config_validation(peer):
    """The lower bounds come from broker.properties."""
    group = peer.name_of("validated")
    for name, values in (
        (SESSION, (-1, 0, 999, 5000, 5001, 60_000, 60_001, 1 << 31, "", "soon", " 50000 ", "5e4")),
        (HEARTBEAT, (-1, 0, 99, 100, 15_000, 15_001, "1.5")),
        (ASSIGNMENT, (-2, -1, 0, 15_000, 15_001, "never")),
        (OFFLOAD, ("true", "FALSE", "1")),
        ("consumer.max.size", (5,)),
        ("group.consumer.session.timeout.ms", (50_000,)),
    ):
        for value in values:
            change(peer, f"{name}={value!r}", 1, (GROUP, group, (SET, name, str(value))), validate=True)
    for session, heartbeat in ((999, 100), (1000, 100), (1000, 999), (1000, 1000), (1000, 1001), (15_000, 15_000)):
        changes = (SET, SESSION, str(session)), (SET, HEARTBEAT, str(heartbeat))
        change(peer, f"session {session}, heartbeat {heartbeat}", 1, (GROUP, group, *changes), validate=True)
    change(peer, "null", 1, (GROUP, group, (SET, SESSION, None)))
    change(peer, "append", 1, (GROUP, group, (APPEND, SESSION, "50000")))
    describe(peer, "unchanged", 4, (GROUP, group, GROUP_CONFIGS))


def case_consumer_config_changes(peer):
    group = Group(Topics(peer, t=1), "configured", exact_epochs=False)
    describe(peer, "defaults", 4, (GROUP, group.id, GROUP_CONFIGS), synonyms=True)
    (a,) = group.stable(["t"], "a")

    def wait_for_interval(milliseconds):
        until(f"a heartbeat interval of {milliseconds} ms", lambda: a.heartbeat(None)["HeartbeatIntervalMs"] == milliseconds)

    epoch = a.epoch
    change(peer, "set", 1, (GROUP, group.id, (SET, HEARTBEAT, "700"), (SET, SESSION, "4000")))
    wait_for_interval(700)
    describe(peer, "set", 4, (GROUP, group.id, GROUP_CONFIGS), synonyms=True)
    change(peer, "heartbeat above the stored session timeout", 1, (GROUP, group.id, (SET, HEARTBEAT, "4500")))
    change(peer, "default heartbeat above the stored session timeout", 1, (GROUP, group.id, (DELETE, HEARTBEAT, None)))
    change(peer, "delete", 1, (GROUP, group.id, (DELETE, HEARTBEAT, None), (DELETE, SESSION, None)))
    wait_for_interval(5000)
    replacement = {"ResourceType": GROUP, "ResourceName": group.id, "Configs": [{"Name": HEARTBEAT, "Value": "800"}]}
    group.ask("replace", "AlterConfigs", 2, {"Resources": [replacement]})
    wait_for_interval(800)
    group.note("epoch unchanged", a.epoch == epoch)
    a.leave(None)
    group.ask("delete the group", "DeleteGroups", 2, {"GroupsNames": [group.id]})
    a.join("the configuration outlives the group", ["t"])


def case_consumer_assignment_interval(peer):
    """Kafka defers the assignment for the interval. The gateway may assign earlier, so only the result is compared."""
    group = Group(Topics(peer, t=6), "interval", exact_epochs=False)
    group.configure(heartbeat_interval_ms=500, assignment_interval_ms=500)
    members = group.stable(["t"], "a", "b", "c")
    group.describe("three members")
    members.pop().leave(None)
    group.converge(*members)
    group.describe("two members")

    # An unsubscribed topic is revoked without waiting for the next assignment, and the first assignment never waits.
    group = Group(group.topics, "long interval", exact_epochs=False)
    group.configure(heartbeat_interval_ms=500, assignment_interval_ms=15_000)
    started = time.monotonic()
    (a,) = group.stable(["t"], "a")
    group.note("first assignment", [a.assignment, time.monotonic() - started < 10])
    group.note("after unsubscribing", a.heartbeat(None, [])["Assignment"])


def case_consumer_broker_configs(peer):
    describe(peer, "broker", 4, (BROKER, "1", BROKER_CONFIGS))


def case_consumer_feature(peer):
    for version in versions("ApiVersions"):
        response = peer.call("ApiVersions", version, {"ClientSoftwareName": "differential", "ClientSoftwareVersion": "1"})
        features = {
            field: [feature for feature in response.get(field, ()) if feature["Name"] == "group.version"]
            for field in ("SupportedFeatures", "FinalizedFeatures")
        }
        peer.note(f"advertised v{version}", {**features, "ApiKeys": [api for api in response["ApiKeys"] if api["ApiKey"] in (68, 69)]})
    for version in versions("UpdateFeatures"):
        for level in (1, 2, 0, -1):
            update = {"Feature": "group.version", "MaxVersionLevel": level, "UpgradeType": UPGRADE}
            peer.ask(f"upgrade to {level}", "UpdateFeatures", version, {"FeatureUpdates": [update]})
    for level in (1, 0):
        update = {"Feature": "group.version", "MaxVersionLevel": level, "UpgradeType": SAFE_DOWNGRADE}
        peer.ask(f"validate downgrade to {level}", "UpdateFeatures", 2, {"FeatureUpdates": [update], "ValidateOnly": True})
