//! The topics and partitions of a request, by name or id.
//!
//! Every handler finds them here, all topics of a request in one query, and says what it wants to do with
//! them. So this is the one place that asks whether the client may.

use std::sync::{Arc, Mutex, PoisonError};

use store::{OffsetsTopic, PartitionKey, Store, StoreError, Topic, TopicRef};
use wire::{ErrorCode, is_internal_topic};

use crate::acl::{Client, Operation, Resource};

/// Finds topics.
#[derive(Debug)]
pub(crate) struct Resolver {
    store: Store,
    /// The last complete list. A Kafka broker answers Metadata from memory whatever happens to the
    /// controller, and clients that subscribe by pattern drop topics that are not listed; so the list
    /// stays while Postgres is away.
    listed: Mutex<Option<Vec<Arc<Topic>>>>,
}

/// A topic of a request, or the code that the client gets for it.
#[derive(Debug)]
pub(crate) struct Resolved {
    topic: Result<Arc<Topic>, ErrorCode>,
    /// The client may access `__consumer_offsets`, which is an error unless the handler supports it.
    is_offsets_topic: bool,
}

impl Resolver {
    pub(crate) fn new(store: Store) -> Self {
        Self { store, listed: Mutex::default() }
    }

    /// One for each topic asked for, in their order.
    ///
    /// # Errors
    /// If Postgres cannot be asked.
    pub(crate) async fn resolve(
        &self,
        client: Client<'_>,
        operation: Operation,
        wanted: &[TopicRef<'_>],
    ) -> Result<Vec<Resolved>, StoreError> {
        let found = self.store.catalog.find(wanted).await?;
        let resolve = |(topic, wanted): (Option<Arc<Topic>>, &TopicRef<'_>)| {
            let built_in = || Some(OffsetsTopic::topic()).filter(|topic| is_named(topic, *wanted));
            match judge(client, operation, *wanted, topic.or_else(built_in)) {
                Ok(topic) if topic.id == OffsetsTopic::PARTITION.topic_id => {
                    Resolved { topic: Err(ErrorCode::InvalidTopicException), is_offsets_topic: true }
                }
                topic => Resolved { topic, is_offsets_topic: false },
            }
        };
        Ok(found.into_iter().zip(wanted).map(resolve).collect())
    }

    /// The same for partitions of each topic, up to the highest index that the client has named. One that is not there may
    /// just have been made through another gateway, where the client has heard of it.
    ///
    /// # Errors
    /// If Postgres cannot be asked.
    pub(crate) async fn resolve_partitions(
        &self,
        client: Client<'_>,
        operation: Operation,
        wanted: &[(TopicRef<'_>, i32)],
    ) -> Result<Vec<Resolved>, StoreError> {
        let topics: Vec<_> = wanted.iter().map(|(topic, _)| *topic).collect();
        let found = self.resolve(client, operation, &topics).await?;
        let is_small = |found: &Resolved, highest| found.topic().is_ok_and(|topic| topic.partition_count <= highest);
        let small = found.iter().zip(wanted).filter(|(found, (_, highest))| is_small(found, *highest));
        let small: Vec<_> = small.map(|(_, (topic, _))| *topic).collect();
        if small.is_empty() {
            return Ok(found);
        }
        self.store.catalog.refresh(&small).await?;
        self.resolve(client, operation, &topics).await
    }

    /// All topics of which the client may know, by name; while Postgres is away those that were there before.
    ///
    /// # Errors
    /// As the store, and while Postgres is away if there was no list yet.
    pub(crate) async fn all(&self, client: Client<'_>, operation: Operation) -> Result<Vec<Arc<Topic>>, StoreError> {
        let listed = self.store.catalog.all_topics().await;
        let mut last = self.listed.lock().unwrap_or_else(PoisonError::into_inner);
        let mut topics = match listed {
            Ok(topics) => last.insert(topics).clone(),
            Err(error) if error.is_retriable() => last.clone().ok_or(error)?,
            Err(error) => return Err(error),
        };
        let is_told = |topic: &Arc<Topic>| {
            operation == Operation::ClusterAction || client.is_allowed(operation, Resource::Topic(&topic.name))
        };
        topics.retain(is_told);
        Ok(topics)
    }

    /// The topics that Metadata lists. `__consumer_offsets` is among them once a client has read it.
    ///
    /// # Errors
    /// As [`Resolver::all`].
    pub(crate) async fn all_described(&self, client: Client<'_>) -> Result<Vec<Arc<Topic>>, StoreError> {
        let (topics, is_listed) =
            tokio::join!(self.all(client, Operation::Describe), Box::pin(self.store.offsets_topic.has_records()));
        let mut topics = topics?;
        if is_listed
            && client.is_allowed(Operation::Describe, Resource::Topic(OffsetsTopic::NAME))
            && topics.iter().all(|topic| topic.name != OffsetsTopic::NAME)
        {
            topics.push(OffsetsTopic::topic());
        }
        Ok(topics)
    }
}

fn is_named(topic: &Topic, wanted: TopicRef<'_>) -> bool {
    wanted == TopicRef::Name(&topic.name) || wanted == TopicRef::Id(topic.topic_id)
}

fn judge(
    client: Client<'_>,
    operation: Operation,
    wanted: TopicRef<'_>,
    topic: Option<Arc<Topic>>,
) -> Result<Arc<Topic>, ErrorCode> {
    let name = match (&topic, wanted) {
        (Some(topic), _) => &topic.name,
        (None, TopicRef::Name(name)) => name,
        // That there is none with this id is no secret.
        (None, TopicRef::Id(_)) => return Err(ErrorCode::UnknownTopicId),
    };
    // Who may know of a topic may know that there is none.
    let is_told = topic.is_none() && operation == Operation::Delete;
    if is_told && client.is_allowed(Operation::Describe, Resource::Topic(name)) {
        return Err(ErrorCode::UnknownTopicOrPartition);
    }
    client.authorize_topic(operation, name)?;
    // No client can make one, but SQL may have (Kafka: `ReplicaManager.appendToLocalLog`).
    if operation == Operation::Write && is_internal_topic(name) {
        return Err(ErrorCode::InvalidTopicException);
    }
    topic.ok_or(ErrorCode::UnknownTopicOrPartition)
}

impl From<ErrorCode> for Resolved {
    fn from(code: ErrorCode) -> Self {
        Self { topic: Err(code), is_offsets_topic: false }
    }
}

impl Resolved {
    /// For handlers that support `__consumer_offsets`, which has no rows in the topic and message tables.
    pub(crate) fn with_offsets_topic(mut topics: Vec<Self>) -> Vec<Self> {
        topics
            .iter_mut()
            .filter(|found| found.is_offsets_topic)
            .for_each(|found| found.topic = Ok(OffsetsTopic::topic()));
        topics
    }

    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION or, of an id, UNKNOWN_TOPIC_ID; TOPIC_AUTHORIZATION_FAILED; INVALID_TOPIC_EXCEPTION
    /// for a write to a topic of Kafka's own.
    pub(crate) fn topic(&self) -> Result<&Arc<Topic>, ErrorCode> {
        self.topic.as_ref().map_err(|code| *code)
    }

    /// # Errors
    /// As [`Resolved::topic`].
    pub(crate) fn into_topic(self) -> Result<Arc<Topic>, ErrorCode> {
        self.topic
    }

    /// # Errors
    /// As [`Resolved::topic`], and UNKNOWN_TOPIC_OR_PARTITION if the topic has no such partition.
    pub(crate) fn partition(&self, index: i32) -> Result<PartitionKey, ErrorCode> {
        let topic = self.topic()?;
        match (0..topic.partition_count).contains(&index) {
            true => Ok(PartitionKey::new(topic.id, index)),
            false => Err(ErrorCode::UnknownTopicOrPartition),
        }
    }
}
