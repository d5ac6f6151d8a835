//! Configurations of groups (Kafka: `GroupConfig.java`, ranges of `GroupCoordinatorConfig.java` and
//! `ShareGroupConfig.java`).
//!
//! The `consumer.*` settings apply to consumer protocol groups (KIP-848); members of a classic group bring their own.
//! Streams groups are not supported, but tools set their configurations for a group of any type.

use std::collections::BTreeMap;

use wire::TopicName;

use super::definition::{
    ConfigDef, Effect, INT_MAX,
    Rule::{AnyList, Boolean, Integer, OffsetReset, OneOf, Text, Topics},
    configs,
};
use crate::config::{Config, GroupOverride, ServerConfig};

const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
pub(crate) const PAUSED_TOPICS: &str = "pgqueue.paused.topics";
const NO_STREAMS_GROUPS: Effect = Effect::Stored("streams groups are not supported; Kafka Streams uses classic groups");

/// All of them, by name. `sql/topics/R__group_config_rules.sql` is generated from the names and rules.
pub(super) const ALL: &[ConfigDef] = configs! {
    "consumer.assignment.interval.ms", Int, "1000", Some("group.consumer.assignment.interval.ms"), Integer(0, INT_MAX),
        Effect::Enforced("Minimum time between two computations of a consumer protocol group's assignment, in milliseconds.");
    "consumer.assignor.offload.enable", Boolean, "true", Some("group.consumer.assignor.offload.enable"), Boolean,
        Effect::Stored("computing an assignment never delays other groups");
    "consumer.heartbeat.interval.ms", Int, "5000", Some("group.consumer.heartbeat.interval.ms"), Integer(1, INT_MAX),
        Effect::Enforced("Interval between the heartbeats of a consumer protocol member, in milliseconds.");
    "consumer.session.timeout.ms", Int, "45000", Some("group.consumer.session.timeout.ms"), Integer(1, INT_MAX),
        Effect::Enforced("Time without a heartbeat after which a consumer protocol member is removed, in milliseconds.");
    "errors.deadletterqueue.copy.record.enable", Boolean, "false", None, Boolean,
        Effect::Enforced("Whether a dead letter contains the key and value of the original record.");
    "errors.deadletterqueue.topic.name", String, "", None, Text,
        Effect::Enforced("Topic that receives the group's dead letters; empty for none.");
    "pgqueue.max.in.flight", Int, "0", None, Integer(0, 999_999_999),
        Effect::Enforced("Maximum number of records that the group's share consumers and SQL workers hold at a time, across all \
            topics. 0 means no limit.");
    "pgqueue.order", String, "none", None, OneOf(&["key", "none"]),
        Effect::Enforced("With key, a record is delivered only after all earlier records with its key in the partition are \
            accepted or dead. This requires the rows storage format. With none, records are delivered independently.");
    "pgqueue.paused.topics", List, "", None, Topics,
        Effect::Enforced("Topics from which the group's share consumers and SQL workers receive no records. * pauses all topics.");
    "pgqueue.retry.backoff.max.ms", Int, "900000", None, Integer(0, INT_MAX),
        Effect::Enforced("Maximum retry backoff, in milliseconds.");
    "pgqueue.retry.backoff.ms", Int, "0", None, Integer(0, INT_MAX),
        Effect::Enforced("Delay before a released or expired record is delivered again, in milliseconds. It doubles with each delivery.");
    "share.assignment.interval.ms", Int, "1000", Some("group.share.assignment.interval.ms"), Integer(0, INT_MAX),
        Effect::Enforced("Minimum time between two computations of a share group's assignment, in milliseconds.");
    "share.assignor.offload.enable", Boolean, "true", Some("group.share.assignor.offload.enable"), Boolean,
        Effect::Stored("computing an assignment never delays other groups");
    "share.auto.offset.reset", String, "latest", None, OffsetReset,
        Effect::Enforced("Where share consumers start in a topic that the group has not used before.");
    "share.delivery.count.limit", Int, "5", Some("group.share.delivery.count.limit"), Integer(2, INT_MAX),
        Effect::Enforced("Maximum number of deliveries of a record, to share consumers and SQL workers.");
    "share.heartbeat.interval.ms", Int, "5000", Some("group.share.heartbeat.interval.ms"), Integer(1, INT_MAX),
        Effect::Enforced("Interval between the heartbeats of a share consumer, in milliseconds.");
    "share.isolation.level", String, "read_uncommitted", None, OneOf(&["read_committed", "read_uncommitted"]),
        Effect::Enforced("Whether share consumers receive the records of open and aborted transactions.");
    "share.partition.max.record.locks", Int, "2000", Some("group.share.partition.max.record.locks"), Integer(100, INT_MAX),
        Effect::Enforced("Maximum number of records that the group's share consumers can hold in one partition.");
    "share.record.lock.duration.ms", Int, "30000", Some("group.share.record.lock.duration.ms"), Integer(1_000, INT_MAX),
        Effect::Enforced("Time after which a record that a share consumer has not acknowledged is delivered again, in milliseconds.");
    "share.renew.acknowledge.enable", Boolean, "true", None, Boolean,
        Effect::Enforced("Whether share consumers can renew their record locks.");
    "share.session.timeout.ms", Int, "45000", Some("group.share.session.timeout.ms"), Integer(1, INT_MAX),
        Effect::Enforced("Time without a heartbeat after which a share consumer is removed, in milliseconds.");
    "streams.acceptable.recovery.lag", Long, "10000", Some("group.streams.acceptable.recovery.lag"), Integer(0, i64::MAX), NO_STREAMS_GROUPS;
    "streams.assignment.interval.ms", Int, "1000", Some("group.streams.assignment.interval.ms"), Integer(0, 15_000), NO_STREAMS_GROUPS;
    "streams.assignor.name", String, "sticky", Some("group.streams.assignors"), OneOf(&["sticky"]), NO_STREAMS_GROUPS;
    "streams.assignor.offload.enable", Boolean, "true", Some("group.streams.assignor.offload.enable"), Boolean, NO_STREAMS_GROUPS;
    "streams.heartbeat.interval.ms", Int, "5000", Some("group.streams.heartbeat.interval.ms"), Integer(5_000, 15_000), NO_STREAMS_GROUPS;
    "streams.initial.rebalance.delay.ms", Int, "3000", Some("group.streams.initial.rebalance.delay.ms"), Integer(0, INT_MAX), NO_STREAMS_GROUPS;
    "streams.num.standby.replicas", Int, "0", Some("group.streams.num.standby.replicas"), Integer(0, 2), NO_STREAMS_GROUPS;
    "streams.num.warmup.replicas", Int, "2", Some("group.streams.num.warmup.replicas"), Integer(0, 20), NO_STREAMS_GROUPS;
    "streams.rack.aware.assignment.tags", List, "", Some("group.streams.rack.aware.assignment.tags"), AnyList, NO_STREAMS_GROUPS;
    "streams.session.timeout.ms", Int, "45000", Some("group.streams.session.timeout.ms"), Integer(45_000, 60_000), NO_STREAMS_GROUPS;
    "streams.task.offset.interval.ms", Int, "60000", Some("group.streams.task.offset.interval.ms"), Integer(15_000, INT_MAX), NO_STREAMS_GROUPS;
};

/// The options that a group's configuration can override.
pub(super) fn overrides(options: &ServerConfig) -> Vec<GroupOverride> {
    options.consumer_groups.overrides().into_iter().chain(options.share_groups.overrides()).collect()
}

/// The values and limits of those options that differ from their defaults, for the SQL function `configure_group`.
pub(crate) fn sql_limits(options: &ServerConfig) -> BTreeMap<String, String> {
    let entries = |options: &ServerConfig| {
        Vec::from_iter(overrides(options).into_iter().flat_map(|GroupOverride { name, default, range }| {
            [("default", default), ("min", *range.start()), ("max", *range.end())]
                .map(|(suffix, value)| (format!("{name}.{suffix}"), value.to_string()))
        }))
    };
    let defaults = entries(&Config::defaults().server);
    entries(options).into_iter().filter(|entry| !defaults.contains(entry)).collect()
}

/// Checks a group's new configuration against the limits that the gateway's options set.
///
/// # Errors
/// The reason for `INVALID_CONFIG`.
pub(crate) fn check_limits(
    previous: &BTreeMap<String, String>,
    configs: &BTreeMap<String, String>,
    options: &ServerConfig,
) -> Result<(), String> {
    for GroupOverride { name, range, .. } in overrides(options) {
        if let Some(value) = configs.get(name).filter(|value| !value.parse().is_ok_and(|it| range.contains(&it))) {
            let (min, max) = (range.start(), range.end());
            return Err(format!(
                "invalid value {value:?} for configuration {name}: expected an integer from {min} to {max}"
            ));
        }
    }
    for [session, heartbeat, _] in [options.consumer_groups.overrides(), options.share_groups.membership_overrides()] {
        if session.value(configs) <= heartbeat.value(configs) {
            return Err(format!("{} must be greater than {}", session.name, heartbeat.name));
        }
    }
    // A name that was stored under another prefix must not block changes to other settings.
    match configs
        .get(DEAD_LETTER_TOPIC)
        .filter(|name| !name.is_empty() && previous.get(DEAD_LETTER_TOPIC) != Some(name))
    {
        Some(name) => check_dead_letter_topic(name, &options.share_groups.errors_deadletterqueue_topic_name_prefix)
            .map_err(|reason| format!("invalid value {name:?} for configuration {DEAD_LETTER_TOPIC}: {reason}")),
        None => Ok(()),
    }
}

/// Kafka checks only for `__` here, and then fails to write each dead letter. The topic need not exist yet.
fn check_dead_letter_topic(name: &str, prefix: &str) -> Result<(), String> {
    TopicName::parse(name).map_err(|invalid| invalid.to_string())?;
    if name.starts_with("__") {
        return Err("names that begin with __ are reserved for internal topics".to_owned());
    }
    if !name.starts_with(prefix) {
        return Err(format!("the name must begin with {prefix:?} (--errors-deadletterqueue-topic-name-prefix)"));
    }
    Ok(())
}
