use clap::{Args, ValueEnum};

/// The work that one gateway does for all, beside the requests.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Retention")]
pub struct MaintenanceConfig {
    /// Whether to apply retention, compact topics and purge deleted topics in the background
    ///
    /// The gateway creates upcoming time partitions with either value.
    #[arg(long, default_value = "on", value_name = "SWITCH")]
    pub maintenance: Switch,

    /// Interval between retention and compaction runs, in milliseconds (Kafka: `log.retention.check.interval.ms`)
    #[arg(long, default_value_t = 60_000, value_name = "MS", value_parser = clap::value_parser!(u64).range(1..))]
    pub log_retention_check_interval_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Switch {
    /// One gateway does this work for the whole database
    On,
    /// Leave it to an external job, such as `pgqueue-gateway maintain`, pg_cron or DataHub
    Off,
}
