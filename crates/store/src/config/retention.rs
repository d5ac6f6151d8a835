use clap::Args;

/// What is deleted, and how soon (storage.md D17).
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Retention")]
pub struct RetentionConfig {
    /// Minimum age of a record before aggressive retention or compaction removes it, in seconds
    ///
    /// Duplicate detection for retried batches relies on the stored records, so this should be at least as long as the
    /// producers' `delivery.timeout.ms`.
    #[arg(long, default_value_t = 120, value_name = "SECONDS")]
    pub aggressive_retention_floor_seconds: u32,

    /// Time without a heartbeat after which a group registered on a topic is reported as abandoned, in seconds
    ///
    /// Aggressive retention keeps records until every registered group has consumed them, including abandoned groups.
    #[arg(long, default_value_t = 604_800, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(60..))]
    pub abandoned_group_seconds: u32,

    /// Unregister abandoned groups so that they do not block aggressive retention; committed offsets are kept
    #[arg(long)]
    pub unregister_abandoned_groups: bool,
}
