//! Making topics and partitions, for CreateTopics, CreatePartitions, Metadata's auto-creation and declared topics alike.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use kafka_protocol::messages::BrokerId;
use store::{MAX_PARTITIONS, NewTopic, StoreError, Topic, TopicRef};
use tracing::info;
use uuid::Uuid;
use wire::{ErrorCode, TopicName, is_internal_topic};

use super::caller::Caller;
use crate::{
    acl::{Operation, Resolved},
    config_resource::topic as topic_config,
    error::Refusal,
};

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

/// A topic to create.
#[derive(Debug)]
pub(crate) struct TopicSpec<'s> {
    pub(crate) name: &'s str,
    pub(crate) configs: Vec<(&'s str, Option<&'s str>)>,
    /// An error is reported only if the name and the configuration are valid, as in Kafka.
    pub(crate) partitions: Result<i32, Refusal>,
}

#[derive(Debug)]
pub(crate) struct Created {
    /// Nil if the topic was only validated.
    pub(crate) topic_id: Uuid,
    pub(crate) partitions: i32,
    pub(crate) configs: BTreeMap<String, String>,
}

/// The partition count of a new topic; `None` selects `default`.
pub(crate) fn partition_count(requested: Option<i32>, default: i32) -> Result<i32, Refusal> {
    let partitions = requested.unwrap_or(default);
    if partitions < 1 {
        let message = format!("number of partitions is {partitions}; it must be at least 1");
        return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
    }
    check_maximum(partitions)?;
    Ok(partitions)
}

/// Creates topics with distinct names, and returns one result for each. Needs CREATE on the topic or the cluster.
///
/// # Errors
/// The existing topics cannot be read; no topic was created.
pub(crate) async fn create_topics(
    caller: Caller<'_>,
    specs: Vec<TopicSpec<'_>>,
    validate_only: bool,
) -> Result<Vec<Result<Created, Refusal>>, StoreError> {
    let check = |name: &str| match name {
        "__cluster_metadata" => {
            Err(Refusal::invalid_request(format!("Creation of internal topic {name} is prohibited.")))
        }
        _ => check_name(name),
    };
    let names: Vec<_> = specs.iter().map(|spec| check(spec.name)).collect();
    let valid: Vec<_> = names.iter().flatten().map(|name| TopicRef::Name(name.as_str())).collect();
    let mut existing = caller.resolve(Operation::Create, &valid).await?;
    if existing.iter().any(|topic| topic.topic().is_ok()) {
        existing = caller.resolve_current(Operation::Create, &valid).await?;
    }
    let mut existing = existing.into_iter();
    let mut results = Vec::with_capacity(specs.len());
    for (spec, name) in specs.into_iter().zip(names) {
        results.push(match name.and_then(|name| check_absent(name, existing.next())) {
            Ok(name) => create_one(caller, &name, spec, validate_only).await,
            Err(refusal) => Err(refusal),
        });
    }
    Ok(results)
}

fn check_absent(name: TopicName, existing: Option<Resolved>) -> Result<TopicName, Refusal> {
    match existing.map(Resolved::into_topic) {
        None | Some(Err(ErrorCode::UnknownTopicOrPartition)) => Ok(name),
        Some(Err(code)) => Err(Refusal::from(code)),
        Some(Ok(_)) => Err(already_exists(&name)),
    }
}

/// Kafka's wording, which scripts around its tools match.
fn already_exists(name: &TopicName) -> Refusal {
    Refusal::new(ErrorCode::TopicAlreadyExists, format!("Topic '{name}' already exists."))
}

async fn create_one(
    caller: Caller<'_>,
    name: &TopicName,
    spec: TopicSpec<'_>,
    validate_only: bool,
) -> Result<Created, Refusal> {
    caller.shared.store.catalog.check_collision(name.as_str()).await.map_err(|error| caller.refusal(&error))?;
    let configs = topic_config::validate(spec.configs);
    let configs = configs.map_err(|message| Refusal::new(ErrorCode::InvalidConfig, message))?;
    let partitions = spec.partitions?;
    if validate_only {
        return Ok(Created { topic_id: Uuid::nil(), partitions, configs });
    }
    caller.charge_mutations(partitions)?;
    match create_authorized(caller, name, partitions, configs.clone()).await {
        Ok(topic) => Ok(Created { topic_id: topic.topic_id, partitions, configs }),
        Err(StoreError::AlreadyExists(_)) => Err(already_exists(name)),
        Err(error) => Err(caller.refusal(&error)),
    }
}

/// Stores a topic for which the caller has been authorized. It fails until the declared topics exist, because it could
/// be one of them with another partition count.
pub(crate) async fn create_authorized(
    caller: Caller<'_>,
    name: &TopicName,
    partition_count: i32,
    configs: BTreeMap<String, String>,
) -> Result<Arc<Topic>, StoreError> {
    if !caller.shared.readiness.is_prepared() {
        return Err(StoreError::SchemaNotReady("the gateway is still starting".to_owned()));
    }
    let name = name.to_string();
    let new = NewTopic { name, partition_count, configs };
    let topic = caller.shared.store.catalog.create_topic(&new).await?;
    caller.shared.coordinator.invalidate_environment();
    let (peer, principal) = (caller.session.peer, caller.session.principal());
    info!(topic = new.name, partitions = partition_count, %peer, %principal, "topic created");
    Ok(topic)
}
