//! ShareGroupHeartbeat: joins, stays in or leaves a share group, and returns the member's partitions (KIP-932;
//! api.md 3.13).
//!
//! The first response already has partitions. Kafka assigns a topic only after it has initialized the topic's state.

use groups::{Partition, Rejection, ShareHeartbeatReply, ShareHeartbeatRequest};
use kafka_protocol::messages::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
    share_group_heartbeat_response::{Assignment, TopicPartitions},
};
use wire::ErrorCode;

use super::group_fields::{error_message, optional};
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::{ApiError, group_error_code},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &ShareGroupHeartbeatRequest,
) -> Result<ShareGroupHeartbeatResponse, ApiError> {
    ctx.client().authorize(Operation::Read, Resource::Group(&request.group_id))?;
    let names = request.subscribed_topic_names.as_ref();
    for topic in names.into_iter().flatten() {
        ctx.client().authorize_topic(Operation::Describe, topic)?;
    }
    let heartbeat = ShareHeartbeatRequest {
        member_id: request.member_id.to_string(),
        member_epoch: request.member_epoch,
        rack_id: optional(&request.rack_id),
        client_id: ctx.client_id.clone().unwrap_or_default(),
        client_host: format!("/{}", ctx.session.peer.ip()),
        topic_names: names.map(|names| names.iter().map(|name| name.to_string()).collect()),
    };
    Ok(match ctx.shared.coordinator.share_heartbeat(&request.group_id, &heartbeat).await? {
        Ok(reply) => response(reply).with_member_id(Some(request.member_id.clone())),
        Err(Rejection { error, message }) => {
            error_response(version, request, group_error_code(error)).with_error_message(Some(error_message(message)))
        }
    })
}

pub(super) fn error_response(
    _version: i16,
    _request: &ShareGroupHeartbeatRequest,
    code: ErrorCode,
) -> ShareGroupHeartbeatResponse {
    ShareGroupHeartbeatResponse::default().with_error_code(code.code())
}

fn response(reply: ShareHeartbeatReply) -> ShareGroupHeartbeatResponse {
    let assignment = reply.assignment.map(|partitions| {
        let topics = Partition::by_topic(&partitions).into_iter();
        let topics = topics.map(|(id, indexes)| TopicPartitions::default().with_topic_id(id).with_partitions(indexes));
        Assignment::default().with_topic_partitions(topics.collect())
    });
    ShareGroupHeartbeatResponse::default()
        .with_member_epoch(reply.member_epoch)
        .with_heartbeat_interval_ms(reply.heartbeat_interval_ms)
        .with_assignment(assignment)
}
