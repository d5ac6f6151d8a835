//! Deletes topics and adds partitions.

use std::{collections::HashMap, sync::Arc};

use kafka_protocol::messages::BrokerId;
use store::{StoreError, Topic, TopicRef};
use tokio::time::sleep;
use tracing::info;
use uuid::Uuid;
use wire::ErrorCode;

use super::{
    caller::Caller,
    topic_creation::{check_brokers, check_maximum},
};
use crate::{
    acl::{Operation, Resolved, Resource},
    error::{ApiError, Refusal},
};

/// Deletes topics, and returns one result for each. Needs DELETE on the topic or the cluster. A topic that is named more
/// than once is not deleted: its first result is INVALID_REQUEST, and the others are `None`.
///
/// # Errors
/// Deletion is disabled, or the topics cannot be read.
pub(crate) async fn delete_topics(
    caller: Caller<'_>,
    topics: &[TopicRef<'_>],
) -> Result<Vec<Option<Result<Arc<Topic>, ErrorCode>>>, ApiError> {
    if !caller.shared.config.topics.delete_topics {
        return Err(ErrorCode::TopicDeletionDisabled.into());
    }
    let may_delete_all = caller.client().is_allowed(Operation::Delete, Resource::Cluster);
    let operation = if may_delete_all { Operation::ClusterAction } else { Operation::Delete };
    let found = caller.resolve_current(operation, topics).await?;
    let mut counts: HashMap<Uuid, usize> = HashMap::new();
    for topic in found.iter().flat_map(Resolved::topic) {
        *counts.entry(topic.topic_id).or_default() += 1;
    }
    let mut results = Vec::with_capacity(found.len());
    for topic in found {
        results.push(match topic.into_topic() {
            Ok(topic) => match counts.remove(&topic.topic_id) {
                Some(1) => Some(delete(caller, topic).await),
                Some(_) => Some(Err(ErrorCode::InvalidRequest)),
                None => None,
            },
            Err(code) => Some(Err(code)),
        });
    }
    // Until its cache expires, another gateway would apply requests for a new topic of the same name to the deleted one.
    let has_peers = caller.shared.store.cluster.leadership().is_some_and(|leadership| leadership.leaders.len() > 1);
    if has_peers && results.iter().flatten().any(Result::is_ok) {
        sleep(caller.shared.store.config().catalog_ttl).await;
    }
    Ok(results)
}

async fn delete(caller: Caller<'_>, topic: Arc<Topic>) -> Result<Arc<Topic>, ErrorCode> {
    caller.charge_mutations(topic.partition_count)?;
    if !caller.shared.store.delete_topic(&topic.name).await.map_err(|error| caller.store_code(&error))? {
        return Err(ErrorCode::UnknownTopicOrPartition);
    }
    caller.shared.coordinator.invalidate_environment();
    info!(topic = topic.name, peer = %caller.session.peer, principal = %caller.session.principal(), "topic deleted");
    Ok(topic)
}

#[derive(Debug)]
pub(crate) struct PartitionIncrease<'r> {
    pub(crate) topic: &'r str,
    /// The new total.
    pub(crate) count: i32,
    /// The brokers of each new partition, which are only validated.
    pub(crate) assignments: Option<Vec<&'r [BrokerId]>>,
}

/// Returns one result for each topic. Needs ALTER on the topic.
///
/// # Errors
/// The topics cannot be read; none was changed.
pub(crate) async fn add_partitions(
    caller: Caller<'_>,
    increases: &[PartitionIncrease<'_>],
    validate_only: bool,
) -> Result<Vec<Result<(), Refusal>>, StoreError> {
    let names: Vec<_> = increases.iter().map(|increase| TopicRef::Name(increase.topic)).collect();
    let topics = caller.resolve_current(Operation::Alter, &names).await?;
    let mut results = Vec::with_capacity(topics.len());
    for (increase, topic) in increases.iter().zip(topics) {
        results.push(add(caller, increase, topic, validate_only).await);
    }
    Ok(results)
}

async fn add(
    caller: Caller<'_>,
    increase: &PartitionIncrease<'_>,
    topic: Resolved,
    validate_only: bool,
) -> Result<(), Refusal> {
    let topic = topic.into_topic()?;
    increase.check(topic.partition_count)?;
    if validate_only {
        return Ok(());
    }
    let partitions = increase.count;
    caller.charge_mutations(partitions - topic.partition_count)?;
    let grown = caller.shared.store.catalog.grow_topic(&topic.name, partitions).await;
    caller.shared.coordinator.invalidate_environment();
    if grown.map_err(|error| caller.refusal(&error))?.is_none() {
        let message = format!("topic {} already has at least {partitions} partitions, or was deleted", topic.name);
        return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
    }
    let (peer, principal, before) = (caller.session.peer, caller.session.principal(), topic.partition_count);
    info!(topic = topic.name, before, partitions, %peer, %principal, "partition count increased");
    Ok(())
}

impl PartitionIncrease<'_> {
    fn check(&self, current: i32) -> Result<(), Refusal> {
        let Self { topic, count, assignments } = self;
        let added = count.saturating_sub(current);
        if added <= 0 {
            let message = format!(
                "topic {topic} already has {current} partitions; the requested count of {count} is not an increase"
            );
            return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
        }
        check_maximum(*count)?;
        let Some(assignments) = assignments else { return Ok(()) };
        if usize::try_from(added) != Ok(assignments.len()) {
            let message =
                format!("the request adds {added} partitions but has replica assignments for {}", assignments.len());
            return Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, message));
        }
        check_brokers(assignments)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For a topic with three partitions.
    fn checked(count: i32, assignments: Option<&[&[i32]]>) -> Result<(), i16> {
        let brokers: Option<Vec<Vec<_>>> =
            assignments.map(|all| all.iter().map(|ids| ids.iter().copied().map(BrokerId).collect()).collect());
        let assignments = brokers.as_ref().map(|all| all.iter().map(Vec::as_slice).collect());
        PartitionIncrease { topic: "t", count, assignments }.check(3).map_err(|refusal| refusal.code.code())
    }

    #[test]
    fn only_more_partitions_and_each_assigned() {
        assert_eq!(checked(4, None), Ok(()));
        for count in [3, 2, 0, -1, i32::MIN, 4097] {
            assert_eq!(checked(count, None), Err(37), "{count}");
        }
        assert_eq!(checked(5, Some(&[&[1], &[7]])), Ok(()));
        assert_eq!(checked(5, Some(&[&[1, 2], &[2, 3]])), Ok(()));
        assert_eq!(checked(3, Some(&[&[1]])), Err(37), "the number is looked at first");
        let wrong: [&[&[i32]]; 6] =
            [&[], &[&[1]], &[&[1], &[1], &[1]], &[&[1], &[]], &[&[1], &[1, 2]], &[&[1, 1], &[1, 2]]];
        for assigned in wrong {
            assert_eq!(checked(5, Some(assigned)), Err(39), "{assigned:?}");
        }
    }
}
