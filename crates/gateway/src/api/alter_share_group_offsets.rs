//! AlterShareGroupOffsets: sets the start offsets of a share group without members (KIP-932).
//!
//! The partitions' delivery state is discarded, so the receipts of SQL workers become stale. Unlike Kafka, this rejects
//! a negative offset.

use std::collections::BTreeMap;

use groups::Rejection;
use kafka_protocol::{
    messages::{
        AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse,
        alter_share_group_offsets_request::AlterShareGroupOffsetsRequestPartition as RequestPartition,
        alter_share_group_offsets_response::{
            AlterShareGroupOffsetsResponsePartition as ResponsePartition,
            AlterShareGroupOffsetsResponseTopic as ResponseTopic,
        },
    },
    protocol::StrBytes,
};
use store::{PartitionKey, TopicRef};
use tracing::info;
use wire::ErrorCode;

use super::group_fields::error_message;
use crate::{
    acl::{Operation, Resolved, Resource},
    api::RequestContext,
    error::{ApiError, group_error_code},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &AlterShareGroupOffsetsRequest,
) -> Result<AlterShareGroupOffsetsResponse, ApiError> {
    let group = request.group_id.as_str();
    ctx.client().authorize(Operation::Read, Resource::Group(group))?;
    if group.is_empty() {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    ctx.shared.coordinator.check_owned(group)?;
    let mut wanted = Vec::with_capacity(request.topics.len());
    for topic in &request.topics {
        let indexes = Vec::from_iter(topic.partitions.iter().map(|partition| partition.partition_index));
        wanted.push((TopicRef::Name(&topic.topic_name), indexes.into_iter()));
    }
    let topics = ctx.resolve_partitions(Operation::Read, wanted.into_iter()).await?;

    let (mut offsets, mut responses) = (BTreeMap::new(), Vec::with_capacity(topics.len()));
    for (requested, topic) in request.topics.iter().zip(&topics) {
        let mut response = ResponseTopic::default()
            .with_topic_name(requested.topic_name.clone())
            .with_topic_id(topic.topic().map(|topic| topic.topic_id).unwrap_or_default());
        for partition in &requested.partitions {
            let mut result = ResponsePartition::default().with_partition_index(partition.partition_index);
            match check(topic, partition) {
                Ok(key) => drop(offsets.insert(key, partition.start_offset)),
                Err((code, message)) => {
                    (result.error_code, result.error_message) = (code.code(), Some(StrBytes::from_static_str(message)));
                }
            }
            response.partitions.push(result);
        }
        responses.push(response);
    }
    if let Err(Rejection { error, message }) = ctx.shared.coordinator.reset_share_offsets(group, &offsets).await? {
        let response = error_response(version, request, group_error_code(error));
        return Ok(response.with_error_message(Some(error_message(message))));
    }
    let (peer, principal) = (ctx.session.peer, ctx.session.principal());
    info!(group, partitions = offsets.len(), %peer, %principal, "share group offsets reset");
    Ok(AlterShareGroupOffsetsResponse::default().with_responses(responses))
}

pub(super) fn error_response(
    _version: i16,
    _request: &AlterShareGroupOffsetsRequest,
    code: ErrorCode,
) -> AlterShareGroupOffsetsResponse {
    let message = StrBytes::from_static_str(code.message());
    AlterShareGroupOffsetsResponse::default().with_error_code(code.code()).with_error_message(Some(message))
}

fn check(topic: &Resolved, partition: &RequestPartition) -> Result<PartitionKey, (ErrorCode, &'static str)> {
    let key = topic.partition(partition.partition_index).map_err(|code| (code, code.message()))?;
    // The stored sequence number is the offset plus one.
    match (0..i64::MAX).contains(&partition.start_offset) {
        true => Ok(key),
        false => Err((ErrorCode::InvalidRequest, "The start offset must be from 0 to 9223372036854775806.")),
    }
}
