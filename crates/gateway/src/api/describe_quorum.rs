//! DescribeQuorum: who agrees on the metadata (KIP-595, KIP-836, KIP-853).
//!
//! There is no Raft: the metadata is in Postgres, which all gateways read. So all of them are voters and none is behind,
//! the leader is the one with the lowest ID, and what is counted are the leader epochs. Any partition but
//! that of `__cluster_metadata` is unknown (Kafka: `KafkaRaftClient.handleDescribeQuorumRequest`).

use kafka_protocol::{
    messages::{
        DescribeQuorumRequest, DescribeQuorumResponse,
        describe_quorum_response::{Listener, Node, PartitionData, ReplicaState, TopicData},
    },
    protocol::StrBytes,
};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    api::{
        RequestContext,
        broker::{self, Broker},
    },
    error::ApiError,
    runtime::clock::now_ms,
};

const METADATA: &str = "__cluster_metadata";
/// First version with the addresses of the voters.
const NODES: i16 = 2;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &DescribeQuorumRequest,
) -> Result<DescribeQuorumResponse, ApiError> {
    ctx.client().authorize(Operation::Describe, Resource::Cluster)?;
    let is_metadata = match request.topics.as_slice() {
        [topic] => topic.topic_name.as_str() == METADATA && topic.partitions.iter().map(|p| p.partition_index).eq([0]),
        _ => false,
    };
    if !is_metadata {
        return Ok(unknown(request));
    }
    let leadership = ctx.shared.store.cluster.leadership();
    let epoch = leadership.as_ref().map_or(0, |leadership| leadership.epoch);
    let voters = broker::all(ctx, leadership.as_deref());
    let partition = PartitionData::default()
        .with_error_message(None)
        .with_leader_id(voters.first().map_or(broker::own(ctx).id, |voter| voter.id))
        .with_leader_epoch(epoch)
        .with_high_watermark(epoch.into())
        .with_current_voters(voters.iter().map(|voter| replica(voter, epoch, now_ms())).collect());
    let topic =
        TopicData::default().with_topic_name(request.topics[0].topic_name.clone()).with_partitions(vec![partition]);
    let mut response = DescribeQuorumResponse::default().with_error_message(None).with_topics(vec![topic]);
    if version >= NODES {
        response.nodes = voters.into_iter().map(|voter| node(ctx, voter)).collect();
    }
    Ok(response)
}

pub(super) fn error_response(
    _version: i16,
    _request: &DescribeQuorumRequest,
    code: ErrorCode,
) -> DescribeQuorumResponse {
    DescribeQuorumResponse::default()
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())))
}

fn unknown(request: &DescribeQuorumRequest) -> DescribeQuorumResponse {
    let code = ErrorCode::UnknownTopicOrPartition;
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            PartitionData::default()
                .with_partition_index(partition.partition_index)
                .with_error_code(code.code())
                .with_error_message(Some(StrBytes::from_static_str(code.message())))
        });
        TopicData::default().with_topic_name(topic.topic_name.clone()).with_partitions(partitions.collect())
    });
    DescribeQuorumResponse::default().with_error_message(None).with_topics(topics.collect())
}

fn replica(voter: &Broker, epoch: i32, now_ms: i64) -> ReplicaState {
    ReplicaState::default()
        .with_replica_id(voter.id)
        .with_log_end_offset(epoch.into())
        .with_last_fetch_timestamp(now_ms)
        .with_last_caught_up_timestamp(now_ms)
}

fn node(ctx: &RequestContext, voter: Broker) -> Node {
    let listener = Listener::default()
        .with_name(StrBytes::from_string(ctx.session.listener.name.clone()))
        .with_host(voter.host)
        .with_port(u16::try_from(voter.port).unwrap_or_default());
    Node::default().with_node_id(voter.id).with_listeners(vec![listener])
}
