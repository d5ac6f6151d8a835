//! Configurations that clients see and set (Kafka: `ConfigResource`): of topics, of brokers, of groups and of subscriptions
//! to client metrics. The options of the gateway are in `config`.
//!
//! Each is defined once, with what it does here. What is set is in the store, and holds on every gateway a second later.

mod broker;
mod broker_share;
mod change;
mod client_metrics;
mod client_pattern;
mod definition;
mod describe;
pub(crate) mod group;
mod kind;
#[cfg(test)]
mod sql_rules;
mod table;
pub(crate) mod topic;
mod topic_default;

pub(crate) use change::{Change, Changes, Operation};
pub(crate) use client_pattern::{ClientPattern, PROPERTIES as CLIENT_PROPERTIES};
pub(crate) use definition::list;
pub(crate) use describe::{
    BrokerConfigs, Entry, Source, Synonym, broker_entries, client_metrics_entries, cluster_entries, group_entries,
    topic_entries,
};
pub(crate) use kind::Kind;
pub use table::markdown_table;
pub use topic_default::TopicDefault;
