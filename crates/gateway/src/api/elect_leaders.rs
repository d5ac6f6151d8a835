//! ElectLeaders: there is never anything to elect (KIP-183, KIP-460).
//!
//! A partition has one replica, which leads it as long as its gateway lives (storage.md D12). So the answer is
//! ELECTION_NOT_NEEDED, whichever election is asked for. Null asks for all partitions; then, as in Kafka, those that need
//! none are not named (`ReplicationControlManager.electLeaders`).

use kafka_protocol::{
    messages::{
        ElectLeadersRequest, ElectLeadersResponse, TopicName,
        elect_leaders_request::TopicPartitions,
        elect_leaders_response::{PartitionResult, ReplicaElectionResult},
    },
    protocol::StrBytes,
};
use store::TopicRef;
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resolved, Resource},
    api::RequestContext,
    error::ApiError,
};

/// First version with an error for the whole answer.
const COMMON_ERROR: i16 = 1;
/// Of the preferred replica, and of one that is not in sync.
const ELECTION_TYPES: std::ops::RangeInclusive<i8> = 0..=1;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &ElectLeadersRequest,
) -> Result<ElectLeadersResponse, ApiError> {
    ctx.client().authorize(Operation::Alter, Resource::Cluster)?;
    if !ELECTION_TYPES.contains(&request.election_type) {
        return Ok(error_response(version, request, ErrorCode::InvalidRequest));
    }
    let results = match &request.topic_partitions {
        None => {
            let topics = ctx.shared.resolver.all(ctx.client(), Operation::ClusterAction).await?;
            let names = topics.iter().map(|topic| TopicName(StrBytes::from_string(topic.name.clone())));
            names.map(|name| ReplicaElectionResult::default().with_topic(name)).collect()
        }
        Some(asked) => {
            let names = asked.iter().map(|topic| TopicRef::Name(&topic.topic));
            let topics = Resolved::with_offsets_topic(ctx.resolve(Operation::ClusterAction, names).await?);
            let results = asked.iter().zip(&topics).map(|(asked, topic)| {
                result(asked, |index| topic.partition(index).err().unwrap_or(ErrorCode::ElectionNotNeeded))
            });
            results.collect()
        }
    };
    Ok(ElectLeadersResponse::default().with_replica_election_results(results))
}

pub(super) fn error_response(version: i16, request: &ElectLeadersRequest, code: ErrorCode) -> ElectLeadersResponse {
    let topics = request.topic_partitions.iter().flatten();
    ElectLeadersResponse::default()
        .with_error_code(if version >= COMMON_ERROR { code.code() } else { 0 })
        .with_replica_election_results(topics.map(|topic| result(topic, |_| code)).collect())
}

fn result(asked: &TopicPartitions, code: impl Fn(i32) -> ErrorCode) -> ReplicaElectionResult {
    let partition = |index: &i32| {
        let code = code(*index);
        PartitionResult::default()
            .with_partition_id(*index)
            .with_error_code(code.code())
            .with_error_message(Some(StrBytes::from_static_str(code.message())))
    };
    ReplicaElectionResult::default()
        .with_topic(asked.topic.clone())
        .with_partition_result(asked.partitions.iter().map(partition).collect())
}
