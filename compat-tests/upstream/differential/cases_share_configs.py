"""Group configurations, broker settings and the feature flag of share groups."""

from cases_admin import describe
from cases_configs import BROKER, DELETE, GROUP, SET, TOPIC, change, settle
from peer import versions

#: Values to validate for each group configuration. Some lower bounds come from broker.properties.
VALUES = {
    "share.session.timeout.ms": (0, 999, 5000, 5001, 60_000, 60_001, "soon"),
    "share.heartbeat.interval.ms": (0, 99, 100, 15_000, 15_001),
    "share.assignment.interval.ms": (-2, -1, 0, 15_000, 15_001),
    "share.record.lock.duration.ms": (0, 999, 1000, 60_000, 60_001, ""),
    "share.delivery.count.limit": (0, 1, 2, 10, 11, "2.5"),
    "share.partition.max.record.locks": (0, 99, 100, 4000, 4001),
    "share.isolation.level": ("read_committed", "read_uncommitted", "READ_COMMITTED", " read_committed ", "1", ""),
    "share.renew.acknowledge.enable": ("true", "FALSE", "1"),
    "share.auto.offset.reset": (
        "earliest", "latest", "EARLIEST", "none", "", "by_duration", "by_duration:", "by_duration:PT1H", "by_duration:pt1h",
        "by_duration:P2DT3H4M5.5S", "by_duration:PT0S", "by_duration:-PT1H", "by_duration:PT-1H", "by_duration:P1M", "by_duration:P1W",
        "by_duration:P", "by_duration:PT", "by_duration:1h",
    ),
    "errors.deadletterqueue.copy.record.enable": ("true", "yes"),
    "errors.deadletterqueue.topic.name": ("", "dlq.missing", "no-prefix", "__internal", "dlq.a b"),
}
BROKER_CONFIGS = [
    *(f"group.share.{bound}{name}" for bound in ("", "min.", "max.") for name in (
        "session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms", "record.lock.duration.ms", "delivery.count.limit",
        "partition.max.record.locks")),
    "group.share.assignors",
    "group.share.max.size",
    "group.share.max.share.sessions",
    "errors.deadletterqueue.topic.name.prefix",
    "errors.deadletterqueue.auto.create.topics.enable",
]


def case_share_config_validation(peer):
    group = peer.name_of("validated")
    for name, values in VALUES.items():
        for value in values:
            change(peer, f"{name}={value!r}", 1, (GROUP, group, (SET, name, str(value))), validate=True)
    for session, heartbeat in ((1000, 999), (1000, 1000)):
        changes = (SET, "share.session.timeout.ms", str(session)), (SET, "share.heartbeat.interval.ms", str(heartbeat))
        change(peer, f"session {session}, heartbeat {heartbeat}", 1, (GROUP, group, *changes), validate=True)
    topic = peer.topic("t")
    for value in ("true", "FALSE", "1"):
        change(peer, f"topic {value}", 1, (TOPIC, topic, (SET, "errors.deadletterqueue.group.enable", value)), validate=True)


def case_share_config_changes(peer):
    group = peer.name_of("configured")
    values = {"share.record.lock.duration.ms": "2000", "share.delivery.count.limit": "3", "share.auto.offset.reset": "earliest"}
    describe(peer, "defaults", 4, (GROUP, group, list(VALUES)), synonyms=True)
    for label, operation in (("set", SET), ("deleted", DELETE)):
        change(peer, label, 1, (GROUP, group, *((operation, name, value) for name, value in values.items())))
        settle(peer)
        describe(peer, f"after they were {label}", 4, (GROUP, group, list(values)), synonyms=True)


def case_share_broker_configs(peer):
    describe(peer, "broker", 4, (BROKER, "1", BROKER_CONFIGS))


def case_share_feature(peer):
    for version in versions("ApiVersions"):
        response = peer.call("ApiVersions", version, {"ClientSoftwareName": "differential", "ClientSoftwareVersion": "1"})
        features = {
            field: [feature for feature in response.get(field, ()) if feature["Name"] == "share.version"]
            for field in ("SupportedFeatures", "FinalizedFeatures")
        }
        apis = sorted((api for api in response["ApiKeys"] if api["ApiKey"] in (76, 77, 78, 79, 90, 91, 92)), key=lambda api: api["ApiKey"])
        peer.note(f"advertised v{version}", {**features, "ApiKeys": apis})
    for level in (2, 3, 1):
        update = {"Feature": "share.version", "MaxVersionLevel": level, "UpgradeType": 1}
        peer.ask(f"upgrade to {level}", "UpdateFeatures", 2, {"FeatureUpdates": [update], "ValidateOnly": True})
