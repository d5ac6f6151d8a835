//! Default settings that both the gateway and the SQL functions apply. Topic configurations are text, as clients see them.

/// `num.partitions`.
pub const PARTITIONS: i32 = 2;
/// `retention.ms` (Kafka: `ServerLogConfigs.LOG_RETENTION_HOURS_DEFAULT`).
pub const RETENTION_MS: &str = "604800000";
/// `delete.retention.ms`.
pub const DELETE_RETENTION_MS: &str = "86400000";
/// `min.compaction.lag.ms`.
pub const MIN_COMPACTION_LAG_MS: &str = "0";
/// `pgqueue.partitioner`.
pub const PARTITIONER: &str = "crc32";
/// `pgqueue.priority.bands`, in the order of the priorities.
pub const PRIORITY_BANDS: &str =
    r#"[{"range":[0,3],"weight":70},{"range":[4,6],"weight":20},{"range":[7,9],"weight":10}]"#;
/// `share.delivery.count.limit`.
pub const DELIVERY_COUNT_LIMIT: i32 = 5;
/// `pgqueue.retry.backoff.ms`.
pub const RETRY_BACKOFF_MS: i32 = 0;
/// `pgqueue.retry.backoff.max.ms`.
pub const RETRY_BACKOFF_MAX_MS: i32 = 900_000;
/// `errors.deadletterqueue.topic.name.prefix`.
pub const DEAD_LETTER_PREFIX: &str = "dlq.";
