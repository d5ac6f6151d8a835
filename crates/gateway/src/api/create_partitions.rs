//! CreatePartitions: more partitions for topics that are there (KIP-195).
//!
//! Checks come in Apache Kafka's order (`ReplicationControlManager.createPartitions`): duplicate, topic, number,
//! assignment. As with CreateTopics an assignment may name any brokers. `validate_only` does all checks and writes
//! nothing.
//!
//! The partitions work at once, through every gateway; the Metadata of others tells of them within a second.

use std::collections::HashMap;

use kafka_protocol::messages::{
    CreatePartitionsRequest, CreatePartitionsResponse, create_partitions_request::CreatePartitionsTopic,
    create_partitions_response::CreatePartitionsTopicResult,
};
use store::TopicRef;
use tracing::info;
use wire::ErrorCode;

use crate::{
    acl::Operation,
    context::RequestContext,
    error::ApiError,
    refusal::Refusal,
    resolve::Resolved,
    topic_creation::{check_brokers, check_maximum},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &CreatePartitionsRequest,
) -> Result<CreatePartitionsResponse, ApiError> {
    let mut counts: HashMap<&str, usize> = HashMap::new();
    for topic in &request.topics {
        *counts.entry(topic.name.as_str()).or_default() += 1;
    }
    let names = || request.topics.iter().map(|topic| TopicRef::Name(&topic.name));
    ctx.refresh(names()).await?;
    let topics = ctx.resolve(Operation::Alter, names()).await?;
    let mut results = Vec::with_capacity(counts.len());
    for (asked, topic) in request.topics.iter().zip(topics) {
        let result = match counts.remove(asked.name.as_str()) {
            None => continue, // the first of its name has answered for it
            Some(1) => add(ctx, asked, topic, request.validate_only).await,
            Some(_) => Err(Refusal::new(ErrorCode::InvalidRequest, "duplicate topic name in the request")),
        };
        results.push(told(asked, result));
    }
    Ok(CreatePartitionsResponse::default().with_results(results))
}

pub(super) fn error_response(
    _version: i16,
    request: &CreatePartitionsRequest,
    code: ErrorCode,
) -> CreatePartitionsResponse {
    let results = request.topics.iter().map(|topic| told(topic, Err(Refusal::from(code))));
    CreatePartitionsResponse::default().with_results(results.collect())
}

fn told(topic: &CreatePartitionsTopic, result: Result<(), Refusal>) -> CreatePartitionsTopicResult {
    let (code, message) = Refusal::told(result);
    CreatePartitionsTopicResult::default()
        .with_name(topic.name.clone())
        .with_error_code(code)
        .with_error_message(message)
}

async fn add(
    ctx: &RequestContext,
    asked: &CreatePartitionsTopic,
    topic: Resolved,
    validate_only: bool,
) -> Result<(), Refusal> {
    let topic = topic.into_topic().map_err(Refusal::from)?;
    check(asked, topic.partition_count)?;
    if validate_only {
        return Ok(());
    }
    let grown = ctx.shared.store.catalog.grow_topic(&topic.name, asked.count).await;
    ctx.shared.coordinator.invalidate_environment();
    if grown.map_err(|error| Refusal::from_store(ctx, &error))?.is_none() {
        let message = format!("topic {} already has at least {} partitions, or was deleted", topic.name, asked.count);
        return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
    }
    let (peer, principal, before) = (ctx.session.peer, ctx.session.principal(), topic.partition_count);
    info!(topic = topic.name, before, partitions = asked.count, %peer, %principal, "partition count increased");
    Ok(())
}

fn check(asked: &CreatePartitionsTopic, present: i32) -> Result<(), Refusal> {
    let added = asked.count.saturating_sub(present);
    if added <= 0 {
        let message = format!(
            "topic {} already has {present} partitions; the requested count of {} is not an increase",
            asked.name.as_str(),
            asked.count
        );
        return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
    }
    check_maximum(asked.count)?;
    let Some(assignments) = &asked.assignments else { return Ok(()) };
    if usize::try_from(added) != Ok(assignments.len()) {
        let message =
            format!("the request adds {added} partitions but has replica assignments for {}", assignments.len());
        return Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, message));
    }
    check_brokers(&assignments.iter().map(|assignment| assignment.broker_ids.as_slice()).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::{BrokerId, create_partitions_request::CreatePartitionsAssignment};

    use super::*;

    /// Of a topic with three partitions.
    fn checked(count: i32, assignments: Option<&[&[i32]]>) -> Result<(), i16> {
        let assigned = |brokers: &&[i32]| {
            CreatePartitionsAssignment::default().with_broker_ids(brokers.iter().copied().map(BrokerId).collect())
        };
        let topic = CreatePartitionsTopic::default()
            .with_count(count)
            .with_assignments(assignments.map(|all| all.iter().map(assigned).collect()));
        check(&topic, 3).map_err(|refusal| refusal.code.code())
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
