//! ConsumerGroupHeartbeat: joins, stays in or leaves a consumer protocol group, and returns the member's partitions
//! (KIP-848; api.md 3.12).
//!
//! In version 0 the server can generate the member ID. Version 1 requires the client's (KIP-1082), and adds
//! subscriptions by regular expression.

use groups::{ConsumerHeartbeatReply, ConsumerHeartbeatRequest, Partition, Rejection, TopicPattern};
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, consumer_group_heartbeat_request as request_types,
    consumer_group_heartbeat_response::{Assignment, TopicPartitions},
};
use uuid::Uuid;
use wire::ErrorCode;

use super::group_fields::{error_message, optional, text};
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::{ApiError, group_error_code},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<ConsumerGroupHeartbeatResponse, ApiError> {
    ctx.client().authorize(Operation::Read, Resource::Group(&request.group_id))?;
    for topic in request.subscribed_topic_names.iter().flatten() {
        ctx.client().authorize_topic(Operation::Describe, topic)?;
    }
    let heartbeat = heartbeat(ctx, version, request);
    Ok(match ctx.shared.coordinator.consumer_heartbeat(&request.group_id, &heartbeat).await? {
        Ok(reply) => response(reply),
        Err(Rejection { error, message }) => {
            error_response(version, request, group_error_code(error)).with_error_message(Some(error_message(message)))
        }
    })
}

pub(super) fn error_response(
    _version: i16,
    _request: &ConsumerGroupHeartbeatRequest,
    code: ErrorCode,
) -> ConsumerGroupHeartbeatResponse {
    ConsumerGroupHeartbeatResponse::default().with_error_code(code.code())
}

fn heartbeat(ctx: &RequestContext, version: i16, request: &ConsumerGroupHeartbeatRequest) -> ConsumerHeartbeatRequest {
    let is_join = request.member_epoch == ConsumerHeartbeatRequest::JOIN;
    let needs_id = version == 0 && is_join && request.member_id.is_empty();
    // A join is invalid if it lists a topic, even one without partitions.
    let owned = request.topic_partitions.as_ref().filter(|topics| !is_join || topics.is_empty());
    let host = ctx.session.peer.ip().to_string();
    let principal = || ctx.session.principal().to_string();
    let pattern = |regex| TopicPattern { regex, principal: principal(), host: host.clone() };
    let names = request.subscribed_topic_names.as_ref();
    ConsumerHeartbeatRequest {
        member_id: if needs_id { Uuid::new_v4().to_string() } else { request.member_id.to_string() },
        member_epoch: request.member_epoch,
        instance_id: optional(&request.instance_id),
        rack_id: optional(&request.rack_id),
        client_id: ctx.client_id.clone().unwrap_or_default(),
        client_host: format!("/{host}"),
        rebalance_timeout_ms: Some(request.rebalance_timeout_ms).filter(|timeout_ms| *timeout_ms != -1),
        topic_names: names.map(|names| names.iter().map(|name| name.to_string()).collect()),
        topic_pattern: optional(&request.subscribed_topic_regex).map(pattern),
        assignor: optional(&request.server_assignor),
        owned: owned.map(|topics| topics.iter().flat_map(partitions).collect()),
    }
}

fn partitions(topic: &request_types::TopicPartitions) -> impl Iterator<Item = Partition> {
    topic.partitions.iter().map(|index| Partition { topic_id: topic.topic_id, index: *index })
}

fn response(reply: ConsumerHeartbeatReply) -> ConsumerGroupHeartbeatResponse {
    let assignment = reply.assignment.map(|partitions| {
        let topics = Partition::by_topic(&partitions).into_iter();
        let topics = topics.map(|(id, indexes)| TopicPartitions::default().with_topic_id(id).with_partitions(indexes));
        Assignment::default().with_topic_partitions(topics.collect())
    });
    ConsumerGroupHeartbeatResponse::default()
        .with_member_id(Some(text(reply.member_id)))
        .with_member_epoch(reply.member_epoch)
        .with_heartbeat_interval_ms(reply.heartbeat_interval_ms)
        .with_assignment(assignment)
}
