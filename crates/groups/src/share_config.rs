//! The membership settings of a share group.

/// Kafka's `group.share.*` settings, with the group's own `share.*` configuration applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareConfig {
    pub session_timeout_ms: i32,
    pub heartbeat_interval_ms: i32,
    /// The interval of a member that is waiting for partitions; at most `heartbeat_interval_ms`.
    pub waiting_heartbeat_interval_ms: i32,
    /// Minimum time between two computations of the target assignment.
    pub assignment_interval_ms: i32,
    pub max_size: usize,
}

/// The same behavior as Kafka with its defaults.
impl Default for ShareConfig {
    fn default() -> ShareConfig {
        ShareConfig {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5_000,
            waiting_heartbeat_interval_ms: 5_000,
            assignment_interval_ms: 1_000,
            max_size: 200,
        }
    }
}
