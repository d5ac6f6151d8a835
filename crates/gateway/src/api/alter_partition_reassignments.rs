//! AlterPartitionReassignments: partitions stay where they are (KIP-455).
//!
//! A partition has one replica, and on which gateway that is follows from those that live (storage.md D12); the records
//! are in Postgres. So the broker that Metadata names is accepted, and nothing happens; any other assignment is
//! INVALID_REPLICA_ASSIGNMENT, and there is never a reassignment to cancel. `allow_replication_factor_change` of v1 is
//! KIP-860.

use kafka_protocol::{
    messages::{
        AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, BrokerId,
        alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic},
        alter_partition_reassignments_response::{ReassignablePartitionResponse, ReassignableTopicResponse},
    },
    protocol::StrBytes,
};
use store::{Leadership, TopicRef};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resolved, Resource},
    api::RequestContext,
    error::ApiError,
    membership::leader::leader,
};

const STAYS: &str = "partition reassignment is not supported; the only valid replica is the partition's current leader";

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &AlterPartitionReassignmentsRequest,
) -> Result<AlterPartitionReassignmentsResponse, ApiError> {
    ctx.client().authorize(Operation::Alter, Resource::Cluster)?;
    let leadership = ctx.shared.store.cluster.leadership().ok_or(ErrorCode::LeaderNotAvailable)?;
    let names = request.topics.iter().map(|topic| TopicRef::Name(&topic.name));
    let topics = ctx.resolve(Operation::ClusterAction, names).await?;
    let factor_may_change = request.allow_replication_factor_change;
    let responses = request
        .topics
        .iter()
        .zip(&topics)
        .map(|(asked, topic)| response(asked, |partition| check(&leadership, topic, partition, factor_may_change)));
    Ok(AlterPartitionReassignmentsResponse::default()
        .with_allow_replication_factor_change(factor_may_change)
        .with_error_message(None)
        .with_responses(responses.collect()))
}

pub(super) fn error_response(
    _version: i16,
    request: &AlterPartitionReassignmentsRequest,
    code: ErrorCode,
) -> AlterPartitionReassignmentsResponse {
    AlterPartitionReassignmentsResponse::default()
        .with_allow_replication_factor_change(request.allow_replication_factor_change)
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())))
        .with_responses(request.topics.iter().map(|topic| response(topic, |_| Err(code))).collect())
}

fn check(
    leadership: &Leadership,
    topic: &Resolved,
    asked: &ReassignablePartition,
    factor_may_change: bool,
) -> Result<(), ErrorCode> {
    topic.partition(asked.partition_index)?;
    let Some(replicas) = &asked.replicas else { return Err(ErrorCode::NoReassignmentInProgress) };
    let live = leadership.leaders.iter().map(|node| BrokerId(node.node_id)).filter(|id| replicas.contains(id));
    match replicas.as_slice() {
        [replica] if *replica == leader(leadership, topic.topic()?, asked.partition_index) => Ok(()),
        // Kafka looks at the brokers first, then at their number.
        [_, _, ..] if live.count() == replicas.len() && !factor_may_change => Err(ErrorCode::InvalidReplicationFactor),
        _ => Err(ErrorCode::InvalidReplicaAssignment),
    }
}

fn response(
    asked: &ReassignableTopic,
    check: impl Fn(&ReassignablePartition) -> Result<(), ErrorCode>,
) -> ReassignableTopicResponse {
    let partition = |partition: &ReassignablePartition| {
        let code = check(partition).err().unwrap_or(ErrorCode::None);
        let message = match code {
            ErrorCode::None => None,
            ErrorCode::InvalidReplicaAssignment => Some(STAYS),
            code => Some(code.message()),
        };
        ReassignablePartitionResponse::default()
            .with_partition_index(partition.partition_index)
            .with_error_code(code.code())
            .with_error_message(message.map(StrBytes::from_static_str))
    };
    ReassignableTopicResponse::default()
        .with_name(asked.name.clone())
        .with_partitions(asked.partitions.iter().map(partition).collect())
}
