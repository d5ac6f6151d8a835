use std::collections::BTreeMap;

use clap::Args;
use store::MAX_PARTITIONS;

use super::{DeclaredTopicsConfig, PriorityBands};

/// Making and removing topics, and what holds where a topic says nothing.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Topics")]
pub struct TopicsConfig {
    /// Allow Metadata requests to create missing topics (Kafka: `auto.create.topics.enable`)
    #[arg(long, default_value_t = true, value_name = "BOOL", action = clap::ArgAction::Set)]
    pub auto_create_topics: bool,

    /// Allow clients to delete topics (Kafka: `delete.topic.enable`)
    #[arg(long, default_value_t = true, value_name = "BOOL", action = clap::ArgAction::Set)]
    pub delete_topics: bool,

    /// Default number of partitions for new topics, from 1 to 4096 (Kafka: `num.partitions`)
    #[arg(long, default_value_t = store::defaults::PARTITIONS, value_name = "N",
          value_parser = clap::value_parser!(i32).range(1..=MAX_PARTITIONS as i64))]
    pub num_partitions: i32,

    /// Maximum size of a record batch as sent by the producer, in bytes (Kafka: `message.max.bytes`)
    ///
    /// The topic configuration `max.message.bytes` overrides it.
    #[arg(long, default_value_t = 1_048_588, value_name = "BYTES", value_parser = clap::value_parser!(i32).range(0..))]
    pub message_max_bytes: i32,

    /// Default priority ranges and weights by which queue readers divide their records, as JSON
    ///
    /// The ranges must cover the priorities 0 to 9 without overlap, and the weights must be positive integers. The topic
    /// configuration `pgqueue.priority.bands` overrides it. The value of the gateway that started last applies to all
    /// gateways and SQL workers.
    #[arg(long, default_value = PriorityBands::DEFAULT, value_name = "JSON")]
    pub priority_bands: PriorityBands,

    /// Defaults of topic configurations from a Kafka configuration, by topic-level name. They replace the stored ones
    /// at startup; `None` keeps those.
    #[arg(skip)]
    pub defaults: Option<BTreeMap<String, String>>,

    #[command(flatten)]
    pub declared: DeclaredTopicsConfig,
}
