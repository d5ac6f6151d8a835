//! Configurations of groups (Kafka: `GroupConfig.java`, ranges of `GroupCoordinatorConfig.java` and
//! `ShareGroupConfig.java`).
//!
//! The `consumer.*` settings apply to consumer protocol groups (KIP-848); members of a classic group bring their own.
//! Share and streams groups are not supported, but tools set their configurations for a group of any type.

use std::collections::BTreeMap;

use super::definition::{
    ConfigDef, Effect, INT_MAX,
    Rule::{AnyList, Boolean, Integer, OffsetReset, OneOf, Text},
    configs,
};
use crate::config::{ConsumerGroupsConfig, GroupOverride};

const NO_SHARE_GROUPS: Effect = Effect::Stored("share groups are not supported");
const NO_STREAMS_GROUPS: Effect = Effect::Stored("streams groups are not supported; Kafka Streams uses classic groups");

/// All of them, by name.
pub(super) const ALL: &[ConfigDef] = configs! {
    "consumer.assignment.interval.ms", Int, "1000", Some("group.consumer.assignment.interval.ms"), Integer(0, INT_MAX),
        Effect::Enforced("Minimum time between two computations of a consumer protocol group's assignment, in milliseconds.");
    "consumer.assignor.offload.enable", Boolean, "true", Some("group.consumer.assignor.offload.enable"), Boolean,
        Effect::Stored("computing an assignment never delays other groups");
    "consumer.heartbeat.interval.ms", Int, "5000", Some("group.consumer.heartbeat.interval.ms"), Integer(1, INT_MAX),
        Effect::Enforced("Interval between the heartbeats of a consumer protocol member, in milliseconds.");
    "consumer.session.timeout.ms", Int, "45000", Some("group.consumer.session.timeout.ms"), Integer(1, INT_MAX),
        Effect::Enforced("Time without a heartbeat after which a consumer protocol member is removed, in milliseconds.");
    "errors.deadletterqueue.copy.record.enable", Boolean, "false", None, Boolean, NO_SHARE_GROUPS;
    "errors.deadletterqueue.topic.name", String, "", None, Text, NO_SHARE_GROUPS;
    "share.assignment.interval.ms", Int, "1000", Some("group.share.assignment.interval.ms"), Integer(0, 15_000), NO_SHARE_GROUPS;
    "share.assignor.offload.enable", Boolean, "true", Some("group.share.assignor.offload.enable"), Boolean, NO_SHARE_GROUPS;
    "share.auto.offset.reset", String, "latest", None, OffsetReset, NO_SHARE_GROUPS;
    "share.delivery.count.limit", Int, "5", Some("group.share.delivery.count.limit"), Integer(2, 10), NO_SHARE_GROUPS;
    "share.heartbeat.interval.ms", Int, "5000", Some("group.share.heartbeat.interval.ms"), Integer(5_000, 15_000), NO_SHARE_GROUPS;
    "share.isolation.level", String, "read_uncommitted", None, OneOf(&["read_committed", "read_uncommitted"]), NO_SHARE_GROUPS;
    "share.partition.max.record.locks", Int, "2000", Some("group.share.partition.max.record.locks"), Integer(100, 4_000), NO_SHARE_GROUPS;
    "share.record.lock.duration.ms", Int, "30000", Some("group.share.record.lock.duration.ms"), Integer(15_000, 60_000), NO_SHARE_GROUPS;
    "share.renew.acknowledge.enable", Boolean, "true", None, Boolean, NO_SHARE_GROUPS;
    "share.session.timeout.ms", Int, "45000", Some("group.share.session.timeout.ms"), Integer(45_000, 60_000), NO_SHARE_GROUPS;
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

/// Checks a group's configuration against the limits that the gateway's options set.
///
/// # Errors
/// The reason for `INVALID_CONFIG`.
pub(super) fn check_limits(configs: &BTreeMap<String, String>, options: &ConsumerGroupsConfig) -> Result<(), String> {
    let overrides = options.overrides();
    for GroupOverride { name, range, .. } in &overrides {
        if let Some(value) = configs.get(*name).filter(|value| !value.parse().is_ok_and(|it| range.contains(&it))) {
            let (min, max) = (range.start(), range.end());
            return Err(format!(
                "invalid value {value:?} for configuration {name}: expected an integer from {min} to {max}"
            ));
        }
    }
    let [session, heartbeat, _] = overrides;
    match session.value(configs) > heartbeat.value(configs) {
        true => Ok(()),
        false => Err(format!("{} must be greater than {}", session.name, heartbeat.name)),
    }
}
