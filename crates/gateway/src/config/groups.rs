use ::groups::Settings;
use clap::Args;

use super::Contradiction;

/// Consumer groups and their committed offsets.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Consumer groups")]
pub struct GroupsConfig {
    /// Minimum session timeout that a consumer can request, in milliseconds (Kafka: `group.min.session.timeout.ms`)
    #[arg(long, default_value_t = 6_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_min_session_timeout_ms: i32,

    /// Maximum session timeout that a consumer can request, in milliseconds (Kafka: `group.max.session.timeout.ms`)
    #[arg(long, default_value_t = 1_800_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_max_session_timeout_ms: i32,

    /// Time that an empty group's first rebalance waits for more members, in milliseconds; 0 disables the delay
    /// (Kafka: `group.initial.rebalance.delay.ms`)
    #[arg(long, default_value_t = 3_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(0..))]
    pub group_initial_rebalance_delay_ms: i32,

    /// Maximum number of members in a group (Kafka: `group.max.size`)
    #[arg(long, default_value_t = 2_147_483_647, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    pub group_max_size: i32,

    /// How long committed offsets are retained after a group becomes empty, in minutes
    /// (Kafka: `offsets.retention.minutes`)
    #[arg(long, default_value_t = 10_080, value_name = "MINUTES", value_parser = clap::value_parser!(u32).range(1..))]
    pub offsets_retention_minutes: u32,

    /// Interval between checks for expired offsets, in milliseconds (Kafka: `offsets.retention.check.interval.ms`)
    #[arg(long, default_value_t = 600_000, value_name = "MS", value_parser = clap::value_parser!(u64).range(1..))]
    pub offsets_retention_check_interval_ms: u64,

    /// Maximum size of a committed offset's metadata, in bytes (Kafka: `offset.metadata.max.bytes`)
    #[arg(long, default_value_t = 4_096, value_name = "BYTES",
          value_parser = clap::value_parser!(i32).range(0..=1_048_576))]
    pub offset_metadata_max_bytes: i32,

    /// Duration of the coordinator lease, in milliseconds
    ///
    /// If a gateway does not renew its lease within this time, other gateways take over its groups. Use the same value
    /// on all gateways.
    #[arg(long, default_value_t = 6_000, value_name = "MS",
          value_parser = clap::value_parser!(u64).range(500..=600_000))]
    pub coordinator_lease_ms: u64,
}

impl GroupsConfig {
    /// Those that decisions depend on.
    pub(crate) fn settings(&self) -> Settings {
        Settings {
            min_session_timeout_ms: self.group_min_session_timeout_ms,
            max_session_timeout_ms: self.group_max_session_timeout_ms,
            initial_rebalance_delay_ms: self.group_initial_rebalance_delay_ms,
            max_size: self.group_max_size as usize,
            ..Settings::default()
        }
    }

    pub(super) fn check(&self) -> Result<(), Contradiction> {
        let (min, max) = (self.group_min_session_timeout_ms, self.group_max_session_timeout_ms);
        Contradiction::unless(min <= max, || {
            format!("--group-min-session-timeout-ms {min} must not exceed --group-max-session-timeout-ms {max}")
        })
    }
}
