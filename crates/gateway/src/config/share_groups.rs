use std::collections::BTreeMap;

use ::groups::ShareConfig;
use clap::Args;
use store::defaults::{DEAD_LETTER_PREFIX, DELIVERY_COUNT_LIMIT, RETRY_BACKOFF_MAX_MS, RETRY_BACKOFF_MS};

use super::{Contradiction, GroupOverride, ShareOffsetReset};

/// Share groups (KIP-932), and the settings that they have in common with SQL workers.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Share groups and queues")]
pub struct ShareGroupsConfig {
    /// Time without a heartbeat after which a member is removed, in milliseconds
    /// (Kafka: `group.share.session.timeout.ms`)
    #[arg(long, default_value_t = 45_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_share_session_timeout_ms: i32,

    /// Minimum session timeout, in milliseconds (Kafka: `group.share.min.session.timeout.ms`)
    #[arg(long, default_value_t = 45_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_share_min_session_timeout_ms: i32,

    /// Maximum session timeout, in milliseconds (Kafka: `group.share.max.session.timeout.ms`)
    #[arg(long, default_value_t = 60_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_share_max_session_timeout_ms: i32,

    /// Interval between a member's heartbeats, in milliseconds (Kafka: `group.share.heartbeat.interval.ms`)
    #[arg(long, default_value_t = 5_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_share_heartbeat_interval_ms: i32,

    /// Minimum heartbeat interval, in milliseconds (Kafka: `group.share.min.heartbeat.interval.ms`)
    #[arg(long, default_value_t = 5_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_share_min_heartbeat_interval_ms: i32,

    /// Maximum heartbeat interval, in milliseconds (Kafka: `group.share.max.heartbeat.interval.ms`)
    #[arg(long, default_value_t = 15_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_share_max_heartbeat_interval_ms: i32,

    /// Minimum time between two computations of a group's assignment, in milliseconds; 0 disables the delay
    /// (Kafka: `group.share.assignment.interval.ms`)
    #[arg(long, default_value_t = 1_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_share_assignment_interval_ms: i32,

    /// Minimum assignment interval, in milliseconds (Kafka: `group.share.min.assignment.interval.ms`)
    #[arg(long, default_value_t = 0, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_share_min_assignment_interval_ms: i32,

    /// Maximum assignment interval, in milliseconds (Kafka: `group.share.max.assignment.interval.ms`)
    #[arg(long, default_value_t = 15_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_share_max_assignment_interval_ms: i32,

    /// Maximum number of members in a group (Kafka: `group.share.max.size`)
    #[arg(long, default_value_t = 200, value_name = "N", value_parser = clap::value_parser!(i32).range(1..=1_000))]
    pub group_share_max_size: i32,

    /// Time after which an unacknowledged record is delivered again, in milliseconds
    /// (Kafka: `group.share.record.lock.duration.ms`)
    #[arg(long, default_value_t = 30_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1_000..=3_600_000))]
    pub group_share_record_lock_duration_ms: i32,

    /// Minimum record lock duration, in milliseconds (Kafka: `group.share.min.record.lock.duration.ms`)
    #[arg(long, default_value_t = 15_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1_000..=30_000))]
    pub group_share_min_record_lock_duration_ms: i32,

    /// Maximum record lock duration, in milliseconds (Kafka: `group.share.max.record.lock.duration.ms`)
    #[arg(long, default_value_t = 60_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(30_000..=3_600_000))]
    pub group_share_max_record_lock_duration_ms: i32,

    /// Maximum number of deliveries of a record, to share consumers and SQL workers
    /// (Kafka: `group.share.delivery.count.limit`)
    #[arg(long, default_value_t = DELIVERY_COUNT_LIMIT, value_name = "N", value_parser = clap::value_parser!(i32).range(2..=10))]
    pub group_share_delivery_count_limit: i32,

    /// Minimum delivery count limit (Kafka: `group.share.min.delivery.count.limit`)
    #[arg(long, default_value_t = 2, value_name = "N", value_parser = clap::value_parser!(i32).range(2..=5))]
    pub group_share_min_delivery_count_limit: i32,

    /// Maximum delivery count limit (Kafka: `group.share.max.delivery.count.limit`)
    #[arg(long, default_value_t = 10, value_name = "N", value_parser = clap::value_parser!(i32).range(5..=25))]
    pub group_share_max_delivery_count_limit: i32,

    /// Maximum number of records that a group's share consumers can hold in one partition
    /// (Kafka: `group.share.partition.max.record.locks`)
    #[arg(long, default_value_t = 2_000, value_name = "N", value_parser = clap::value_parser!(i32).range(100..=10_000))]
    pub group_share_partition_max_record_locks: i32,

    /// Minimum record lock limit of a partition (Kafka: `group.share.min.partition.max.record.locks`)
    #[arg(long, default_value_t = 100, value_name = "N", value_parser = clap::value_parser!(i32).range(100..=2_000))]
    pub group_share_min_partition_max_record_locks: i32,

    /// Maximum record lock limit of a partition (Kafka: `group.share.max.partition.max.record.locks`)
    #[arg(long, default_value_t = 4_000, value_name = "N", value_parser = clap::value_parser!(i32).range(2_000..=10_000))]
    pub group_share_max_partition_max_record_locks: i32,

    /// Maximum number of share sessions on this gateway (Kafka: `group.share.max.share.sessions`)
    #[arg(long, default_value_t = 2_000, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_share_max_share_sessions: i32,

    /// Delay before a released or expired record is delivered again, in milliseconds; it doubles with each delivery,
    /// and 0 disables it
    #[arg(long, default_value_t = RETRY_BACKOFF_MS, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_share_retry_backoff_ms: i32,

    /// Maximum retry backoff, in milliseconds
    #[arg(long, default_value_t = RETRY_BACKOFF_MAX_MS, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_share_retry_backoff_max_ms: i32,

    /// Required prefix of the names of dead-letter topics; an empty prefix allows any name
    /// (Kafka: `errors.deadletterqueue.topic.name.prefix`)
    #[arg(long, default_value = DEAD_LETTER_PREFIX, value_name = "PREFIX")]
    pub errors_deadletterqueue_topic_name_prefix: String,
}

/// The settings by which ShareFetch and ShareAcknowledge serve one group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareDeliveryConfig {
    pub lock_duration_ms: i32,
    /// Per partition.
    pub max_record_locks: i32,
    pub is_read_committed: bool,
    pub offset_reset: ShareOffsetReset,
    pub is_renew_enabled: bool,
    /// For the whole group. SQL enforces it, and the gateway divides it among the members.
    pub max_in_flight: i32,
    pub is_ordered_by_key: bool,
}

impl ShareGroupsConfig {
    /// The session timeout, heartbeat interval and assignment interval.
    pub(crate) fn membership_overrides(&self) -> [GroupOverride; 3] {
        [
            GroupOverride {
                name: "share.session.timeout.ms",
                default: self.group_share_session_timeout_ms,
                range: self.group_share_min_session_timeout_ms..=self.group_share_max_session_timeout_ms,
            },
            GroupOverride {
                name: "share.heartbeat.interval.ms",
                default: self.group_share_heartbeat_interval_ms,
                range: self.group_share_min_heartbeat_interval_ms..=self.group_share_max_heartbeat_interval_ms,
            },
            GroupOverride {
                name: "share.assignment.interval.ms",
                default: self.group_share_assignment_interval_ms,
                range: self.group_share_min_assignment_interval_ms..=self.group_share_max_assignment_interval_ms,
            },
        ]
    }

    /// The record lock duration, record lock limit and delivery count limit.
    fn delivery_overrides(&self) -> [GroupOverride; 3] {
        [
            GroupOverride {
                name: "share.record.lock.duration.ms",
                default: self.group_share_record_lock_duration_ms,
                range: self.group_share_min_record_lock_duration_ms..=self.group_share_max_record_lock_duration_ms,
            },
            GroupOverride {
                name: "share.partition.max.record.locks",
                default: self.group_share_partition_max_record_locks,
                range: self.group_share_min_partition_max_record_locks
                    ..=self.group_share_max_partition_max_record_locks,
            },
            GroupOverride {
                name: "share.delivery.count.limit",
                default: self.group_share_delivery_count_limit,
                range: self.group_share_min_delivery_count_limit..=self.group_share_max_delivery_count_limit,
            },
        ]
    }

    /// Every option that a group's configuration can override.
    pub(crate) fn overrides(&self) -> impl Iterator<Item = GroupOverride> {
        let backoff = [
            ("pgqueue.retry.backoff.ms", self.group_share_retry_backoff_ms),
            ("pgqueue.retry.backoff.max.ms", self.group_share_retry_backoff_max_ms),
        ];
        let backoff = backoff.map(|(name, default)| GroupOverride { name, default, range: 0..=i32::MAX });
        self.membership_overrides().into_iter().chain(self.delivery_overrides()).chain(backoff)
    }

    /// The membership settings of a group with the given configuration. A `waiting_interval_ms` of 0 stands for the
    /// normal heartbeat interval.
    pub(crate) fn membership_for_group(
        &self,
        configs: &BTreeMap<String, String>,
        waiting_interval_ms: i32,
    ) -> ShareConfig {
        let [session_timeout_ms, mut heartbeat_interval_ms, assignment_interval_ms] =
            self.membership_overrides().map(|option| option.value(configs));
        // Possible after clamping or a change by SQL, and would expire every member.
        if heartbeat_interval_ms >= session_timeout_ms {
            heartbeat_interval_ms = (session_timeout_ms / 3).max(1);
        }
        ShareConfig {
            session_timeout_ms,
            heartbeat_interval_ms,
            waiting_heartbeat_interval_ms: match waiting_interval_ms {
                0 => heartbeat_interval_ms,
                interval_ms => interval_ms.min(heartbeat_interval_ms),
            },
            assignment_interval_ms,
            max_size: self.group_share_max_size as usize,
        }
    }

    /// The delivery settings of a group with the given configuration. An invalid value, which only SQL can store,
    /// counts as absent.
    #[must_use]
    pub fn delivery_for_group(&self, configs: &BTreeMap<String, String>) -> ShareDeliveryConfig {
        let [lock_duration_ms, max_record_locks, _] = self.delivery_overrides().map(|option| option.value(configs));
        let value = |name: &str| configs.get(name).map_or("", String::as_str);
        ShareDeliveryConfig {
            lock_duration_ms,
            max_record_locks,
            is_read_committed: value("share.isolation.level") == "read_committed",
            offset_reset: ShareOffsetReset::parse(value("share.auto.offset.reset")).unwrap_or(ShareOffsetReset::Latest),
            is_renew_enabled: !value("share.renew.acknowledge.enable").eq_ignore_ascii_case("false"),
            max_in_flight: value("pgqueue.max.in.flight").parse().ok().filter(|limit| *limit > 0).unwrap_or(i32::MAX),
            is_ordered_by_key: value("pgqueue.order").eq_ignore_ascii_case("key"),
        }
    }

    /// The options that the SQL functions need, as group configurations. The functions know the defaults.
    pub(crate) fn sql_settings(&self) -> BTreeMap<String, String> {
        let numbers = [
            ("share.delivery.count.limit", self.group_share_delivery_count_limit, DELIVERY_COUNT_LIMIT),
            ("pgqueue.retry.backoff.ms", self.group_share_retry_backoff_ms, RETRY_BACKOFF_MS),
            ("pgqueue.retry.backoff.max.ms", self.group_share_retry_backoff_max_ms, RETRY_BACKOFF_MAX_MS),
        ];
        let changed = numbers.into_iter().filter(|(_, value, default)| value != default);
        let mut settings: BTreeMap<_, _> =
            changed.map(|(name, value, _)| (name.to_owned(), value.to_string())).collect();
        let prefix = &self.errors_deadletterqueue_topic_name_prefix;
        if prefix != DEAD_LETTER_PREFIX {
            settings.insert("errors.deadletterqueue.topic.name.prefix".to_owned(), prefix.clone());
        }
        settings
    }

    pub(super) fn check(&self) -> Result<(), Contradiction> {
        self.membership_overrides().iter().chain(&self.delivery_overrides()).try_for_each(GroupOverride::check)?;
        let (interval, timeout) = (self.group_share_heartbeat_interval_ms, self.group_share_session_timeout_ms);
        Contradiction::unless(interval < timeout, || {
            format!(
                "--group-share-heartbeat-interval-ms {interval} must be less than \
                 --group-share-session-timeout-ms {timeout}"
            )
        })
    }
}
