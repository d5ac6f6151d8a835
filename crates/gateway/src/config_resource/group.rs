//! Configurations of groups (Kafka: `GroupConfig.java`, ranges of `GroupCoordinatorConfig.java` and
//! `ShareGroupConfig.java`).
//!
//! They are for the groups of KIP-848, KIP-932 and KIP-1071, which are not served: members of a classic group bring
//! their own. Tools set them for a group whatever it is.

use super::definition::{
    ConfigDef, Effect, INT_MAX,
    Rule::{AnyList, Boolean, Integer, OffsetReset, OneOf, Text},
    configs,
};

const CLASSIC: Effect = Effect::Stored("only the classic group protocol is supported, which clients configure");
const NO_SHARE_GROUPS: Effect = Effect::Stored("share groups are not supported");
const NO_STREAMS_GROUPS: Effect = Effect::Stored("streams groups are not supported; Kafka Streams uses classic groups");

/// All of them, by name.
pub(super) const ALL: &[ConfigDef] = configs! {
    "consumer.assignment.interval.ms", Int, "1000", Some("group.consumer.assignment.interval.ms"), Integer(0, 15_000), CLASSIC;
    "consumer.assignor.offload.enable", Boolean, "true", Some("group.consumer.assignor.offload.enable"), Boolean, CLASSIC;
    "consumer.heartbeat.interval.ms", Int, "5000", Some("group.consumer.heartbeat.interval.ms"), Integer(5_000, 15_000), CLASSIC;
    "consumer.session.timeout.ms", Int, "45000", Some("group.consumer.session.timeout.ms"), Integer(45_000, 60_000), CLASSIC;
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
