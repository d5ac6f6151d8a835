//! The stored state of a member. The field names are part of the storage format.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{
    partition::{Partition, set_format},
    topics::{TopicPattern, TopicSet, TopicSource},
};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Member<S> {
    pub(crate) id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) instance_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rack_id: Option<String>,
    pub(crate) client_id: String,
    pub(crate) client_host: String,
    pub(crate) subscription: Subscription,
    /// Of the topics that the subscription selected last. It shows a new coordinator whether they have changed.
    pub(crate) topics_hash: u64,
    pub(crate) epoch: i32,
    /// Still valid if the response with the current epoch was lost.
    pub(crate) previous_epoch: i32,
    #[serde(with = "set_format")]
    pub(crate) target: BTreeSet<Partition>,
    pub(crate) state: S,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Subscription {
    pub(crate) names: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) pattern: Option<TopicPattern>,
    /// The pattern takes effect with the member's next heartbeat.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_pattern_deferred: bool,
}

impl Subscription {
    pub(crate) fn of_names(names: BTreeSet<String>) -> Subscription {
        Subscription { names, ..Subscription::default() }
    }

    pub(crate) fn regex(&self) -> &str {
        self.pattern.as_ref().map_or("", |pattern| &pattern.regex)
    }

    /// The subscribed names, whether or not such topics exist, and the topics that match the pattern.
    pub(crate) fn topic_names(&self, source: &dyn TopicSource) -> impl Iterator<Item = String> {
        let matching = self.pattern.as_ref().filter(|_| !self.is_pattern_deferred).map(|it| source.matching(it));
        self.names.iter().cloned().chain(matching.unwrap_or_default())
    }

    pub(super) fn resolve(&self, source: &dyn TopicSource) -> TopicSet {
        let topics = self.topic_names(source).filter_map(|name| source.topic(&name));
        topics.map(|topic| (topic.id, topic.partition_count)).collect()
    }
}

/// FNV-1a, offset so that no topics hash to 0. The result is stored, so it must be the same in every release.
pub(super) fn hash_topics(topics: &TopicSet) -> u64 {
    const BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0100_0000_01b3;
    let bytes = topics.iter().flat_map(|(id, count)| id.into_bytes().into_iter().chain(count.to_be_bytes()));
    bytes.fold(BASIS, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(PRIME)) ^ BASIS
}
