//! CreateTopics: new topics with partitions and configurations.
//!
//! Checks come in Apache Kafka's order (`ReplicationControlManager.createTopics`): duplicate, name,
//! existing topic, configurations, assignment, replication factor, partitions. Once the answer is
//! out, the topic works for every API. `validate_only` does all checks and writes nothing.
//!
//! Deliberate difference: any replication factor from 1 up is accepted, and 1 replica is reported.
//! Durability is that of Postgres, and tools ask for 3 by default (Connect does), which one broker
//! would have to refuse. A replica assignment may name any brokers for the same reason; it only
//! gives the number of partitions. pgQueue's table allows 4096 of them at the most.

use std::collections::{BTreeMap, HashMap};

use kafka_protocol::{
    messages::{
        CreateTopicsRequest, CreateTopicsResponse,
        create_topics_request::CreatableTopic,
        create_topics_response::{CreatableTopicConfigs, CreatableTopicResult},
    },
    protocol::StrBytes,
};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    config_resource::{BrokerConfigs, topic_entries},
    error::{ApiError, Refusal},
    operations::topic_creation::{self, Created, TopicSpec, check_brokers, check_maximum},
};

/// First version whose answer describes the new topic (KIP-525).
const DESCRIBED: i16 = 5;
/// As the broker has it by default. KIP-464 gives it to clients from v4 on; Kafka takes it in all versions.
const BROKER_DEFAULT: i32 = -1;

/// First version with THROTTLING_QUOTA_EXCEEDED (KIP-599).
const STRICT_QUOTA: i16 = 6;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &CreateTopicsRequest,
) -> Result<CreateTopicsResponse, ApiError> {
    let mut counts: HashMap<&str, usize> = HashMap::new();
    for topic in &request.topics {
        *counts.entry(topic.name.as_str()).or_default() += 1;
    }
    let unique = request.topics.iter().filter(|topic| counts[topic.name.as_str()] == 1);
    let specs = unique.map(|topic| spec(topic, ctx.shared.config.topics.num_partitions)).collect();
    let outcome = async {
        let brokers = BrokerConfigs::read(&ctx.shared.store.catalog, &ctx.shared.config).await?;
        Ok((
            brokers,
            topic_creation::create_topics(ctx.mutating_caller(version >= STRICT_QUOTA), specs, request.validate_only)
                .await?
                .into_iter(),
        ))
    };
    let (brokers, mut created) = match outcome.await {
        Ok(outcome) => outcome,
        Err(error) => {
            let results = request.topics.iter().map(|topic| refused(topic, ctx.caller().refusal(&error)));
            return Ok(CreateTopicsResponse::default().with_topics(results.collect()));
        }
    };
    // A name that appears more than once has one result.
    let results = request.topics.iter().filter_map(|topic| {
        let result = match counts.remove(topic.name.as_str())? {
            1 => created.next()?,
            _ => Err(Refusal::invalid_request("duplicate topic name in the request")),
        };
        Some(match result {
            Ok(created) => succeeded(ctx, version, topic, &created, &brokers),
            Err(refusal) => refused(topic, refusal),
        })
    });
    Ok(CreateTopicsResponse::default().with_topics(results.collect()))
}

pub(super) fn error_response(_version: i16, request: &CreateTopicsRequest, code: ErrorCode) -> CreateTopicsResponse {
    let results = request.topics.iter().map(|topic| refused(topic, Refusal::from(code)));
    CreateTopicsResponse::default().with_topics(results.collect())
}

fn refused(topic: &CreatableTopic, refusal: Refusal) -> CreatableTopicResult {
    CreatableTopicResult::default()
        .with_name(topic.name.clone())
        .with_error_code(refusal.code.code())
        .with_error_message(Some(StrBytes::from_string(refusal.message)))
}

fn spec(topic: &CreatableTopic, default_partitions: i32) -> TopicSpec<'_> {
    let configs =
        topic.configs.iter().map(|config| (config.name.as_str(), config.value.as_ref().map(StrBytes::as_str)));
    let partitions = match topic.assignments.is_empty() {
        true => partition_count(topic, default_partitions),
        false => assigned_partitions(topic),
    };
    TopicSpec { name: &topic.name, configs: configs.collect(), partitions }
}

fn succeeded(
    ctx: &RequestContext,
    version: i16,
    topic: &CreatableTopic,
    created: &Created,
    brokers: &BrokerConfigs<'_>,
) -> CreatableTopicResult {
    let mut result = CreatableTopicResult::default().with_name(topic.name.clone()).with_error_message(None);
    let may_see = ctx.client().is_allowed(Operation::DescribeConfigs, Resource::Topic(&topic.name));
    if version >= DESCRIBED && !may_see {
        result.topic_config_error_code = ErrorCode::TopicAuthorizationFailed.code();
    } else if version >= DESCRIBED {
        result.num_partitions = created.partitions;
        result.replication_factor = 1;
        result.configs = Some(described(&created.configs, brokers));
    }
    result.with_topic_id(created.topic_id)
}

fn described(set: &BTreeMap<String, String>, brokers: &BrokerConfigs<'_>) -> Vec<CreatableTopicConfigs> {
    let configs = topic_entries(set, brokers).into_iter().map(|entry| {
        // As it was typed, unlike in DescribeConfigs.
        let value = set.get(entry.name).cloned().unwrap_or(entry.value);
        CreatableTopicConfigs::default()
            .with_name(StrBytes::from_static_str(entry.name))
            .with_value(Some(StrBytes::from_string(value)))
            .with_config_source(entry.source as i8)
    });
    configs.collect()
}

/// Partitions of a topic without an assignment; checks the replication factor too.
fn partition_count(topic: &CreatableTopic, default: i32) -> Result<i32, Refusal> {
    let factor = i32::from(topic.replication_factor);
    if factor < 1 && factor != BROKER_DEFAULT {
        let message = format!("replication factor is {factor}; it must be at least 1");
        return Err(Refusal::new(ErrorCode::InvalidReplicationFactor, message));
    }
    topic_creation::partition_count(Some(topic.num_partitions).filter(|count| *count != BROKER_DEFAULT), default)
}

/// Partitions of a topic with an assignment, which must be numbered from 0 without a gap
/// (Kafka: `ReplicationControlManager.createTopic`).
fn assigned_partitions(topic: &CreatableTopic) -> Result<i32, Refusal> {
    if topic.num_partitions != -1 || topic.replication_factor != -1 {
        let message =
            "the number of partitions and the replication factor must be -1 when a replica assignment is given";
        return Err(Refusal::new(ErrorCode::InvalidRequest, message));
    }
    let mut indexes: Vec<i32> = topic.assignments.iter().map(|assignment| assignment.partition_index).collect();
    indexes.sort_unstable();
    if !indexes.iter().zip(0..).all(|(index, expected)| *index == expected) {
        let message = "the partitions in a replica assignment must be numbered consecutively from 0";
        return Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, message));
    }
    let brokers: Vec<_> = topic.assignments.iter().map(|assignment| assignment.broker_ids.as_slice()).collect();
    check_brokers(&brokers)?;
    let partitions = i32::try_from(indexes.len()).unwrap_or(i32::MAX);
    check_maximum(partitions)?;
    Ok(partitions)
}

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::{BrokerId, create_topics_request::CreatableReplicaAssignment};

    use super::*;

    fn count(partitions: i32, factor: i16) -> Result<i32, i16> {
        let topic = CreatableTopic::default().with_num_partitions(partitions).with_replication_factor(factor);
        partition_count(&topic, 2).map_err(|refusal| refusal.code.code())
    }

    #[test]
    fn partitions_and_replication_factor() {
        assert_eq!(count(-1, -1), Ok(2));
        assert_eq!(count(5, 3), Ok(5));
        assert_eq!(count(0, 1), Err(37));
        assert_eq!(count(-2, 1), Err(37));
        assert_eq!(count(4097, 1), Err(37));
        assert_eq!(count(1, 0), Err(38));
        assert_eq!(count(1, -2), Err(38));
        assert_eq!(count(0, 0), Err(38), "the replication factor is looked at first");
    }

    #[test]
    fn assignments_are_whole_and_even() {
        let assigned = |partitions: &[(i32, &[i32])]| {
            let assignments = partitions.iter().map(|(index, brokers)| {
                CreatableReplicaAssignment::default()
                    .with_partition_index(*index)
                    .with_broker_ids(brokers.iter().copied().map(BrokerId).collect())
            });
            let topic = CreatableTopic::default()
                .with_num_partitions(-1)
                .with_replication_factor(-1)
                .with_assignments(assignments.collect());
            assigned_partitions(&topic).map_err(|refusal| refusal.code.code())
        };
        assert_eq!(assigned(&[(1, &[9]), (0, &[8]), (2, &[9])]), Ok(3));
        assert_eq!(assigned(&[(1, &[9]), (2, &[9])]), Err(39), "a gap");
        assert_eq!(assigned(&[(0, &[9]), (0, &[9])]), Err(39), "twice");
        assert_eq!(assigned(&[(0, &[])]), Err(39), "no broker");
        assert_eq!(assigned(&[(0, &[9, 9])]), Err(39), "the same broker twice");
        assert_eq!(assigned(&[(0, &[-1])]), Err(39), "no id");
        assert_eq!(assigned(&[(0, &[1]), (1, &[1, 2])]), Err(39), "uneven");
    }
}
