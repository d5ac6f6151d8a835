//! Topics: the rows that pgQueue clients, SQL and the gateway share. And what is configured, of topics and of all else.

mod alter;
mod cache;
mod columns;
mod config;
mod config_statements;
pub mod defaults;
mod delete;
mod find;
mod handle;
mod quota;
mod resource;
mod schema_check;
mod statements;
mod summary;
mod topic;
mod topic_size;
mod topics;

pub use columns::retention_seconds;
pub use config::TopicConfig;
pub use handle::Catalog;
pub use quota::{ClientQuota, ClientSettings, QuotaEntity};
pub use resource::{ConfigResource, ConfiguredResources};
pub use schema_check::{SchemaCheck, SubjectStrategy};
pub use summary::TopicSummary;
pub use topic::{MAX_PARTITIONS, NewTopic, Topic, TopicRef};
pub use topic_size::TopicSize;
