//! The broker configurations of share groups.

use super::{broker::FixedConfig, definition::ConfigType};
use crate::config::ShareGroupsConfig;

pub(super) fn fixed(config: &ShareGroupsConfig, defaults: &ShareGroupsConfig) -> Vec<FixedConfig> {
    macro_rules! options {
        ($kind:ident: $($name:literal, $field:ident, $documentation:literal;)*) => {
            vec![$(FixedConfig {
                name: $name,
                kind: ConfigType::$kind,
                value: config.$field.to_string(),
                is_set: config.$field != defaults.$field,
                documentation: $documentation,
            }),*]
        };
    }
    let mut list = options! { Int:
        "group.share.session.timeout.ms", group_share_session_timeout_ms, "Session timeout.";
        "group.share.min.session.timeout.ms", group_share_min_session_timeout_ms, "Minimum session timeout.";
        "group.share.max.session.timeout.ms", group_share_max_session_timeout_ms, "Maximum session timeout.";
        "group.share.heartbeat.interval.ms", group_share_heartbeat_interval_ms, "Heartbeat interval.";
        "group.share.min.heartbeat.interval.ms", group_share_min_heartbeat_interval_ms, "Minimum heartbeat interval.";
        "group.share.max.heartbeat.interval.ms", group_share_max_heartbeat_interval_ms, "Maximum heartbeat interval.";
        "group.share.assignment.interval.ms", group_share_assignment_interval_ms, "Minimum time between assignments.";
        "group.share.min.assignment.interval.ms", group_share_min_assignment_interval_ms, "Minimum assignment interval.";
        "group.share.max.assignment.interval.ms", group_share_max_assignment_interval_ms, "Maximum assignment interval.";
        "group.share.max.size", group_share_max_size, "Maximum number of members in a group.";
        "group.share.record.lock.duration.ms", group_share_record_lock_duration_ms, "Record lock duration.";
        "group.share.min.record.lock.duration.ms", group_share_min_record_lock_duration_ms, "Minimum record lock duration.";
        "group.share.max.record.lock.duration.ms", group_share_max_record_lock_duration_ms, "Maximum record lock duration.";
        "group.share.delivery.count.limit", group_share_delivery_count_limit, "Maximum deliveries of a record.";
        "group.share.min.delivery.count.limit", group_share_min_delivery_count_limit, "Minimum delivery count limit.";
        "group.share.max.delivery.count.limit", group_share_max_delivery_count_limit, "Maximum delivery count limit.";
        "group.share.partition.max.record.locks", group_share_partition_max_record_locks, "Record lock limit of a partition.";
        "group.share.min.partition.max.record.locks", group_share_min_partition_max_record_locks, "Minimum record lock limit.";
        "group.share.max.partition.max.record.locks", group_share_max_partition_max_record_locks, "Maximum record lock limit.";
        "group.share.max.share.sessions", group_share_max_share_sessions, "Maximum number of share sessions.";
    };
    list.extend(options! { String:
        "errors.deadletterqueue.topic.name.prefix", errors_deadletterqueue_topic_name_prefix, "Prefix of dead-letter topics.";
    });
    list
}
