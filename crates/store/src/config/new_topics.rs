use std::collections::BTreeMap;

use clap::{ArgAction, Args, builder::BoolishValueParser};

/// Retention that a topic receives as its own configuration when it is created, as DataHub's topic defaults do.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Retention of new topics")]
pub struct NewTopicRetention {
    /// Retention time of new topics, in seconds; 0 means no limit
    ///
    /// The topic's `retention.ms` and the broker's `log.retention.ms` override it. The options in this section do not
    /// apply to existing or compacted topics.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(i32).range(0..))]
    pub new_topic_retention_seconds: Option<i32>,

    /// Default `pgqueue.max_rows_per_topic` of new topics; 0 means no limit
    #[arg(long, default_value_t = 0, value_name = "N", value_parser = clap::value_parser!(i64).range(0..))]
    pub new_topic_max_rows: i64,

    /// Default `pgqueue.max_total_payload_bytes` of new topics; 0 means no limit
    #[arg(long, default_value_t = 0, value_name = "BYTES", value_parser = clap::value_parser!(i64).range(0..))]
    pub new_topic_max_payload_bytes: i64,

    /// Default `pgqueue.aggressive_retention` of new topics
    #[arg(long, default_value_t = false, value_name = "BOOL", action = ArgAction::Set, value_parser = BoolishValueParser::new())]
    pub new_topic_aggressive_retention: bool,
}

impl NewTopicRetention {
    /// The options that are set, as topic configurations.
    #[must_use]
    pub fn configs(&self) -> BTreeMap<String, String> {
        let milliseconds = |seconds| if seconds == 0 { -1 } else { i64::from(seconds) * 1_000 };
        let limit = |limit: i64| (limit > 0).then(|| limit.to_string());
        [
            ("retention.ms", self.new_topic_retention_seconds.map(|seconds| milliseconds(seconds).to_string())),
            ("pgqueue.max_rows_per_topic", limit(self.new_topic_max_rows)),
            ("pgqueue.max_total_payload_bytes", limit(self.new_topic_max_payload_bytes)),
            ("pgqueue.aggressive_retention", self.new_topic_aggressive_retention.then(|| "true".to_owned())),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)))
        .collect()
    }
}
