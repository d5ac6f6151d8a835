use std::{collections::BTreeMap, ops::RangeInclusive};

use ::groups::{Assignor, ConsumerConfig, MigrationPolicy};
use clap::Args;

use super::Contradiction;

/// Groups that use the consumer protocol (KIP-848).
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Consumer protocol (KIP-848)")]
pub struct ConsumerGroupsConfig {
    /// Time without a heartbeat after which a member is removed, in milliseconds
    /// (Kafka: `group.consumer.session.timeout.ms`)
    #[arg(long, default_value_t = 45_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_consumer_session_timeout_ms: i32,

    /// Minimum session timeout, in milliseconds (Kafka: `group.consumer.min.session.timeout.ms`)
    #[arg(long, default_value_t = 45_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_consumer_min_session_timeout_ms: i32,

    /// Maximum session timeout, in milliseconds (Kafka: `group.consumer.max.session.timeout.ms`)
    #[arg(long, default_value_t = 60_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_consumer_max_session_timeout_ms: i32,

    /// Interval between a member's heartbeats, in milliseconds (Kafka: `group.consumer.heartbeat.interval.ms`)
    #[arg(long, default_value_t = 5_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_consumer_heartbeat_interval_ms: i32,

    /// Minimum heartbeat interval, in milliseconds (Kafka: `group.consumer.min.heartbeat.interval.ms`)
    #[arg(long, default_value_t = 5_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_consumer_min_heartbeat_interval_ms: i32,

    /// Maximum heartbeat interval, in milliseconds (Kafka: `group.consumer.max.heartbeat.interval.ms`)
    #[arg(long, default_value_t = 15_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_consumer_max_heartbeat_interval_ms: i32,

    /// Heartbeat interval of a consumer or share group member that is waiting for partitions, in milliseconds; 0 uses
    /// the normal interval, as Kafka does
    #[arg(long, default_value_t = 500, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_consumer_waiting_heartbeat_interval_ms: i32,

    /// Minimum time between two computations of a group's assignment, in milliseconds; 0 disables the delay
    /// (Kafka: `group.consumer.assignment.interval.ms`)
    #[arg(long, default_value_t = 1_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_consumer_assignment_interval_ms: i32,

    /// Minimum assignment interval, in milliseconds (Kafka: `group.consumer.min.assignment.interval.ms`)
    #[arg(long, default_value_t = 0, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_consumer_min_assignment_interval_ms: i32,

    /// Maximum assignment interval, in milliseconds (Kafka: `group.consumer.max.assignment.interval.ms`)
    #[arg(long, default_value_t = 15_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_consumer_max_assignment_interval_ms: i32,

    /// Maximum number of members in a group (Kafka: `group.consumer.max.size`)
    #[arg(long, default_value_t = 2_147_483_647, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_consumer_max_size: i32,

    /// Comma-separated assignors that members can choose, from `uniform` and `range`; the first is the default
    /// (Kafka: `group.consumer.assignors`)
    #[arg(long, default_value = "uniform,range", value_name = "NAMES", value_delimiter = ',')]
    pub group_consumer_assignors: Vec<Assignor>,

    /// Directions in which a group with members can change its protocol: `bidirectional`, `upgrade` (classic to
    /// consumer), `downgrade` or `disabled` (Kafka: `group.consumer.migration.policy`)
    #[arg(long, default_value = "bidirectional", value_name = "POLICY")]
    pub group_consumer_migration_policy: MigrationPolicy,
}

/// An option that a group's configuration can override, within limits.
#[derive(Debug)]
pub(crate) struct GroupOverride {
    /// The name in a group's configuration.
    pub(crate) name: &'static str,
    pub(crate) default: i32,
    pub(crate) range: RangeInclusive<i32>,
}

impl GroupOverride {
    /// A stored value is clamped, because the limits may have changed since it was set.
    pub(crate) fn value(&self, configs: &BTreeMap<String, String>) -> i32 {
        let stored = configs.get(self.name).and_then(|value| value.parse::<i32>().ok());
        stored.map_or(self.default, |value| value.max(*self.range.start()).min(*self.range.end()))
    }

    /// Checks the option against the options that hold its limits.
    pub(super) fn check(&self) -> Result<(), Contradiction> {
        Contradiction::unless(self.range.contains(&self.default), || {
            let name = self.name.replace('.', "-");
            let (protocol, flag) = name.split_once('-').unwrap_or_default();
            let (default, min, max) = (self.default, self.range.start(), self.range.end());
            format!(
                "--group-{protocol}-{flag} {default} must be between --group-{protocol}-min-{flag} {min} and \
                 --group-{protocol}-max-{flag} {max}"
            )
        })
    }
}

impl ConsumerGroupsConfig {
    /// The session timeout, heartbeat interval and assignment interval.
    pub(crate) fn overrides(&self) -> [GroupOverride; 3] {
        [
            GroupOverride {
                name: "consumer.session.timeout.ms",
                default: self.group_consumer_session_timeout_ms,
                range: self.group_consumer_min_session_timeout_ms..=self.group_consumer_max_session_timeout_ms,
            },
            GroupOverride {
                name: "consumer.heartbeat.interval.ms",
                default: self.group_consumer_heartbeat_interval_ms,
                range: self.group_consumer_min_heartbeat_interval_ms..=self.group_consumer_max_heartbeat_interval_ms,
            },
            GroupOverride {
                name: "consumer.assignment.interval.ms",
                default: self.group_consumer_assignment_interval_ms,
                range: self.group_consumer_min_assignment_interval_ms..=self.group_consumer_max_assignment_interval_ms,
            },
        ]
    }

    /// The settings of a group with the given configuration.
    pub(crate) fn for_group(&self, configs: &BTreeMap<String, String>) -> ConsumerConfig {
        let [session_timeout_ms, mut heartbeat_interval_ms, assignment_interval_ms] =
            self.overrides().map(|option| option.value(configs));
        // Possible after clamping or a change by SQL, and would expire every member.
        if heartbeat_interval_ms >= session_timeout_ms {
            heartbeat_interval_ms = (session_timeout_ms / 3).max(1);
        }
        ConsumerConfig {
            session_timeout_ms,
            heartbeat_interval_ms,
            waiting_heartbeat_interval_ms: match self.group_consumer_waiting_heartbeat_interval_ms {
                0 => heartbeat_interval_ms,
                interval_ms => interval_ms.min(heartbeat_interval_ms),
            },
            assignment_interval_ms,
            max_size: self.group_consumer_max_size as usize,
            default_assignor: self.group_consumer_assignors.first().copied().unwrap_or(Assignor::Uniform),
            migration_policy: self.group_consumer_migration_policy,
        }
    }

    pub(super) fn check(&self) -> Result<(), Contradiction> {
        self.overrides().iter().try_for_each(GroupOverride::check)?;
        let (interval, timeout) = (self.group_consumer_heartbeat_interval_ms, self.group_consumer_session_timeout_ms);
        Contradiction::unless(interval < timeout, || {
            format!(
                "--group-consumer-heartbeat-interval-ms {interval} must be less than \
                 --group-consumer-session-timeout-ms {timeout}"
            )
        })
    }
}
