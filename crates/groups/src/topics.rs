//! Topic metadata, which the caller supplies to groups whose partitions the server assigns.

use std::{collections::BTreeMap, fmt::Debug};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TopicMetadata {
    pub id: Uuid,
    pub partition_count: i32,
}

/// A subscription by regular expression, with the identity whose ACLs limit the matching topics.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TopicPattern {
    pub regex: String,
    pub principal: String,
    /// The client's IP address, as ACLs name it.
    pub host: String,
}

/// A snapshot of the cluster's topics.
pub trait TopicSource: Debug + Send + Sync {
    /// Changes whenever one of the other methods may return something else.
    fn version(&self) -> u64;

    fn topic(&self, name: &str) -> Option<TopicMetadata>;

    fn name(&self, topic_id: Uuid) -> Option<&str>;

    /// The names of the topics that match the pattern and that its principal may describe.
    fn matching(&self, pattern: &TopicPattern) -> Vec<String>;
}

/// Partition counts by topic ID.
pub(crate) type TopicSet = BTreeMap<Uuid, i32>;

/// The source of a group that has not been given one yet.
#[derive(Debug)]
pub(crate) struct NoTopics;

impl TopicSource for NoTopics {
    fn version(&self) -> u64 {
        0
    }

    fn topic(&self, _: &str) -> Option<TopicMetadata> {
        None
    }

    fn name(&self, _: Uuid) -> Option<&str> {
        None
    }

    fn matching(&self, _: &TopicPattern) -> Vec<String> {
        Vec::new()
    }
}
