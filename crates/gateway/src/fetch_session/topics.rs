//! The topics of a session: what each is called in requests, and what it stands for now.

use std::collections::HashSet;

use kafka_protocol::{messages::TopicName, protocol::StrBytes};
use slab::Slab;
use store::{OffsetsTopic, StoreError, TopicRef};
use uuid::Uuid;
use wire::ErrorCode;

use crate::acl::{Client, Operation, Resolved, Resolver};

/// How requests name a topic: by id from Fetch 13 on.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum TopicKey {
    Name(TopicName),
    Id(Uuid),
}

impl TopicKey {
    /// Of the two fields of a request; which of them counts depends on its version.
    pub(super) fn new(by_id: bool, name: &TopicName, id: Uuid) -> Self {
        match by_id {
            true => Self::Id(id),
            // A copy: the name is a part of the request's bytes, which would stay as long as the session.
            false => Self::Name(TopicName(StrBytes::from_string(name.to_string()))),
        }
    }

    fn topic_ref(&self) -> TopicRef<'_> {
        match self {
            Self::Name(name) => TopicRef::Name(name),
            Self::Id(id) => TopicRef::Id(*id),
        }
    }
}

#[derive(Debug)]
pub(super) struct SessionTopic {
    pub(super) key: TopicKey,
    /// `None`: it has not been looked for yet.
    pub(super) found: Option<Resolved>,
    /// The name of a topic that was found by its id.
    name: Option<String>,
    /// Of this session.
    pub(super) partitions: usize,
    /// The highest index that any of them has had.
    pub(super) highest: i32,
}

impl SessionTopic {
    pub(super) fn new(key: TopicKey) -> Self {
        Self { key, found: None, name: None, partitions: 0, highest: -1 }
    }

    pub(super) fn is_offsets_topic(&self) -> bool {
        self.found.as_ref().is_some_and(|found| found.partition(0) == Ok(OffsetsTopic::PARTITION))
    }

    /// Takes what it stands for now. Whether that is another topic than before, or one of another size.
    fn take(&mut self, found: Resolved) -> bool {
        let facts = |found: &Resolved| found.topic().map(|topic| (topic.id, topic.partition_count));
        let has_changed = self.found.as_ref().map(facts) != Some(facts(&found));
        if let (TopicKey::Id(_), Ok(topic)) = (&self.key, found.topic())
            && has_changed
        {
            self.name = Some(topic.name.clone());
        }
        self.found = Some(found);
        has_changed
    }
}

/// Looks for all of them, and tells which have changed.
///
/// An id that was known is told apart from one that never was, as by Kafka: UNKNOWN_TOPIC_OR_PARTITION when its topic
/// is gone, INCONSISTENT_TOPIC_ID when there is another one of that name and the session is old.
///
/// # Errors
/// If Postgres cannot be asked and one of them was never found; otherwise what was known stands.
pub(super) async fn look(
    resolver: &Resolver,
    client: Client<'_>,
    topics: &mut Slab<SessionTopic>,
    is_old: bool,
) -> Result<HashSet<usize>, StoreError> {
    let wanted: Vec<_> = topics.iter().map(|(_, topic)| (topic.key.topic_ref(), topic.highest)).collect();
    let found = match resolver.resolve_partitions(client, Operation::Read, &wanted).await {
        Ok(found) => found,
        Err(error) if topics.iter().any(|(_, topic)| topic.found.is_none()) => return Err(error),
        Err(_) => return Ok(HashSet::new()),
    };
    let mut changed = HashSet::new();
    for ((number, topic), mut found) in topics.iter_mut().zip(Resolved::with_offsets_topic(found)) {
        let is_lost = found.topic().is_err_and(|code| code == ErrorCode::UnknownTopicId);
        if let Some(name) = topic.name.as_ref().filter(|_| is_lost) {
            found = match is_old {
                true => code_of_a_lost_id(resolver, client, name).await?,
                false => ErrorCode::UnknownTopicOrPartition,
            }
            .into();
        }
        if topic.take(found) {
            changed.insert(number);
        }
    }
    Ok(changed)
}

async fn code_of_a_lost_id(resolver: &Resolver, client: Client<'_>, name: &str) -> Result<ErrorCode, StoreError> {
    let successors = resolver.resolve(client, Operation::Read, &[TopicRef::Name(name)]).await?;
    Ok(match successors.iter().any(|successor| successor.topic().is_ok()) {
        true => ErrorCode::InconsistentTopicId,
        false => ErrorCode::UnknownTopicOrPartition,
    })
}
