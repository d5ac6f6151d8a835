//! The topics against which consumer groups resolve their subscriptions.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use groups::{TopicMetadata, TopicPattern, TopicSource};
use store::{OffsetsTopic, TopicSummary};
use uuid::Uuid;

use crate::{acl::Authorizer, parsing::re2};

/// The cache of matches is cleared at this size, because clients choose the expressions.
const MAX_CACHED_PATTERNS: usize = 1_000;

/// All topics at one moment.
#[derive(Debug, Default)]
pub(super) struct TopicSnapshot {
    /// Increases with each snapshot.
    sequence: u64,
    by_name: HashMap<String, TopicMetadata>,
    names: HashMap<Uuid, String>,
    /// The IDs of the topics that each regular expression matches.
    matches: Mutex<HashMap<String, Arc<[Uuid]>>>,
}

/// A snapshot, with the ACLs that limit pattern subscriptions.
#[derive(Debug)]
pub(super) struct AuthorizedTopics {
    snapshot: Arc<TopicSnapshot>,
    authorizer: Arc<Authorizer>,
    version: u64,
}

impl TopicSnapshot {
    pub(super) fn next(&self, topics: Vec<TopicSummary>) -> TopicSnapshot {
        let mut next = TopicSnapshot { sequence: self.sequence + 1, ..TopicSnapshot::default() };
        let built_in = OffsetsTopic::topic();
        let built_in = TopicSummary { name: built_in.name.clone(), topic_id: built_in.topic_id, partition_count: 1 };
        for TopicSummary { name, topic_id, partition_count } in [built_in].into_iter().chain(topics) {
            next.names.insert(topic_id, name.clone());
            next.by_name.insert(name, TopicMetadata { id: topic_id, partition_count });
        }
        next
    }

    fn matches(&self, regex: &str) -> Arc<[Uuid]> {
        let cache = || self.matches.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(matches) = cache().get(regex) {
            return matches.clone();
        }
        // Heartbeats are validated, so only an edited member row can have an invalid expression.
        let matches = re2::matches(regex, self.names.values().map(String::as_str)).unwrap_or_default();
        let matches: Arc<[Uuid]> = self.names.keys().zip(matches).filter_map(|(id, is)| is.then_some(*id)).collect();
        let mut cache = cache();
        if cache.len() >= MAX_CACHED_PATTERNS {
            cache.clear();
        }
        cache.insert(regex.to_owned(), matches.clone());
        matches
    }
}

impl AuthorizedTopics {
    pub(super) fn new(snapshot: Arc<TopicSnapshot>, authorizer: Arc<Authorizer>) -> AuthorizedTopics {
        // Both only increase, so their sum changes whenever either does.
        let version = snapshot.sequence + authorizer.revision();
        AuthorizedTopics { snapshot, authorizer, version }
    }
}

impl TopicSource for AuthorizedTopics {
    fn version(&self) -> u64 {
        self.version
    }

    fn topic(&self, name: &str) -> Option<TopicMetadata> {
        self.snapshot.by_name.get(name).copied()
    }

    fn name(&self, topic_id: Uuid) -> Option<&str> {
        self.snapshot.names.get(&topic_id).map(String::as_str)
    }

    fn matching(&self, pattern: &TopicPattern) -> Vec<String> {
        let matches = self.snapshot.matches(&pattern.regex);
        // Consumers with a pattern such as `.*` did not receive __consumer_offsets from earlier releases.
        let names =
            matches.iter().filter_map(|topic_id| self.name(*topic_id)).filter(|name| *name != OffsetsTopic::NAME);
        let allowed = names.filter(|name| self.authorizer.may_describe_topic(&pattern.principal, &pattern.host, name));
        allowed.map(str::to_owned).collect()
    }
}
