//! Making topics and partitions, for CreateTopics, CreatePartitions, Metadata's auto-creation and declared topics alike.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use kafka_protocol::messages::BrokerId;
use store::{MAX_PARTITIONS, NewTopic, StoreError, Topic};
use tracing::info;
use wire::{ErrorCode, TopicName, is_internal_topic};

use crate::{context::RequestContext, refusal::Refusal};

/// Refuses names that no topic may have (Kafka: `Topic.validate`) and those of Kafka's own topics: the gateway keeps that
/// state in tables of its own.
pub(crate) fn check_name(name: &str) -> Result<TopicName, Refusal> {
    let parsed = TopicName::parse(name)
        .map_err(|invalid| Refusal::new(ErrorCode::InvalidTopicException, invalid.to_string()))?;
    if is_internal_topic(name) {
        return Err(Refusal::new(
            ErrorCode::InvalidTopicException,
            format!("topic name {name} is reserved for an internal Kafka topic"),
        ));
    }
    Ok(parsed)
}

/// Refuses more partitions than a topic can have.
pub(crate) fn check_maximum(partitions: i32) -> Result<(), Refusal> {
    if partitions > MAX_PARTITIONS {
        let message = format!("number of partitions is {partitions}; the maximum is {MAX_PARTITIONS}");
        return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
    }
    Ok(())
}

/// The brokers that a client has assigned to each partition: some, the same number everywhere, each once
/// (Kafka: `ReplicationControlManager.validateManualPartitionAssignment`). Which ones they are does not matter: any
/// replication factor is taken.
pub(crate) fn check_brokers(assignments: &[&[BrokerId]]) -> Result<(), Refusal> {
    let refuse = |message: &str| Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, message));
    let factor = assignments.first().map_or(0, |brokers| brokers.len());
    for brokers in assignments {
        if brokers.is_empty() {
            return refuse("the replica assignment has a partition with no brokers");
        }
        if brokers.len() != factor {
            return refuse("all partitions in the replica assignment must have the same number of brokers");
        }
        if brokers.iter().any(|broker| broker.0 < 0) {
            return refuse("the replica assignment has a negative broker ID");
        }
        if brokers.iter().collect::<HashSet<_>>().len() != factor {
            return refuse("the replica assignment lists the same broker twice for one partition");
        }
    }
    Ok(())
}

/// Makes a topic for a client. Not before the declared ones are there: it may be one of them, with other partitions.
pub(crate) async fn create(
    ctx: &RequestContext,
    name: &TopicName,
    partition_count: i32,
    configs: BTreeMap<String, String>,
) -> Result<Arc<Topic>, StoreError> {
    if !ctx.shared.readiness.is_prepared() {
        return Err(StoreError::SchemaNotReady("the gateway is still starting".to_owned()));
    }
    let name = name.to_string();
    let new = NewTopic { name, partition_count, configs };
    let topic = ctx.shared.store.catalog.create_topic(&new).await?;
    ctx.shared.coordinator.invalidate_environment();
    let (peer, principal) = (ctx.session.peer, ctx.session.principal());
    info!(topic = new.name, partitions = partition_count, %peer, %principal, "topic created");
    Ok(topic)
}
