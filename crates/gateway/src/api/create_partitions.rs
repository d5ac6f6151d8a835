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
use wire::ErrorCode;

use crate::{
    api::RequestContext,
    error::{ApiError, Refusal},
    operations::topics::{self, PartitionIncrease},
};

/// First version with THROTTLING_QUOTA_EXCEEDED (KIP-599).
const STRICT_QUOTA: i16 = 3;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &CreatePartitionsRequest,
) -> Result<CreatePartitionsResponse, ApiError> {
    let mut counts: HashMap<&str, usize> = HashMap::new();
    for topic in &request.topics {
        *counts.entry(topic.name.as_str()).or_default() += 1;
    }
    let unique = request.topics.iter().filter(|topic| counts[topic.name.as_str()] == 1);
    let increases: Vec<_> = unique.map(increase).collect();
    let mut added =
        topics::add_partitions(ctx.mutating_caller(version >= STRICT_QUOTA), &increases, request.validate_only)
            .await?
            .into_iter();
    // A name that appears more than once has one result.
    let results = request.topics.iter().filter_map(|topic| match counts.remove(topic.name.as_str())? {
        1 => Some(told(topic, added.next()?)),
        _ => Some(told(topic, Err(Refusal::invalid_request("duplicate topic name in the request")))),
    });
    Ok(CreatePartitionsResponse::default().with_results(results.collect()))
}

fn increase(topic: &CreatePartitionsTopic) -> PartitionIncrease<'_> {
    let assignments = topic.assignments.as_ref().map(|all| all.iter().map(|one| one.broker_ids.as_slice()).collect());
    PartitionIncrease { topic: &topic.name, count: topic.count, assignments }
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
