//! The inputs of a consumer group other than requests and time.

use std::{fmt, str::FromStr, sync::Arc};

use crate::{
    assignor::Assignor,
    share_config::ShareConfig,
    topics::{NoTopics, TopicSource},
};

/// The topics and configuration that currently apply to a group.
#[derive(Debug, Clone)]
pub struct Environment {
    pub topics: Arc<dyn TopicSource>,
    pub config: ConsumerConfig,
    pub share_config: ShareConfig,
}

/// Kafka's `group.consumer.*` settings, with the group's own `consumer.*` configuration applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConsumerConfig {
    pub session_timeout_ms: i32,
    pub heartbeat_interval_ms: i32,
    /// The interval of a member that is waiting for partitions; at most `heartbeat_interval_ms`.
    pub waiting_heartbeat_interval_ms: i32,
    /// Minimum time between two computations of the target assignment.
    pub assignment_interval_ms: i32,
    pub max_size: usize,
    /// Applies if no member prefers an assignor, and breaks ties.
    pub default_assignor: Assignor,
    pub migration_policy: MigrationPolicy,
}

/// The directions in which a group with members can change its protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MigrationPolicy {
    Bidirectional,
    /// From classic to consumer.
    Upgrade,
    Downgrade,
    Disabled,
}

impl Default for Environment {
    fn default() -> Environment {
        Environment {
            topics: Arc::new(NoTopics),
            config: ConsumerConfig::default(),
            share_config: ShareConfig::default(),
        }
    }
}

/// The same behavior as Kafka with its defaults.
impl Default for ConsumerConfig {
    fn default() -> ConsumerConfig {
        ConsumerConfig {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5_000,
            waiting_heartbeat_interval_ms: 5_000,
            assignment_interval_ms: 1_000,
            max_size: i32::MAX as usize,
            default_assignor: Assignor::Uniform,
            migration_policy: MigrationPolicy::Bidirectional,
        }
    }
}

impl MigrationPolicy {
    pub(super) fn allows_upgrade(self) -> bool {
        matches!(self, MigrationPolicy::Bidirectional | MigrationPolicy::Upgrade)
    }

    pub(super) fn allows_downgrade(self) -> bool {
        matches!(self, MigrationPolicy::Bidirectional | MigrationPolicy::Downgrade)
    }
}

impl fmt::Display for MigrationPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            MigrationPolicy::Bidirectional => "bidirectional",
            MigrationPolicy::Upgrade => "upgrade",
            MigrationPolicy::Downgrade => "downgrade",
            MigrationPolicy::Disabled => "disabled",
        })
    }
}

impl FromStr for MigrationPolicy {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<MigrationPolicy, &'static str> {
        [
            MigrationPolicy::Bidirectional,
            MigrationPolicy::Upgrade,
            MigrationPolicy::Downgrade,
            MigrationPolicy::Disabled,
        ]
        .into_iter()
        .find(|policy| policy.to_string().eq_ignore_ascii_case(name))
        .ok_or("expected bidirectional, upgrade, downgrade or disabled")
    }
}
