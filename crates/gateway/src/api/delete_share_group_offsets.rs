//! DeleteShareGroupOffsets: deletes the start offsets and delivery state that a share group without members has for
//! some topics (KIP-932).

use groups::Rejection;
use kafka_protocol::{
    messages::{
        DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse,
        delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic as ResponseTopic,
    },
    protocol::StrBytes,
};
use store::TopicRef;
use tracing::info;
use wire::ErrorCode;

use super::group_fields::error_message;
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::{ApiError, group_error_code},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &DeleteShareGroupOffsetsRequest,
) -> Result<DeleteShareGroupOffsetsResponse, ApiError> {
    let group = request.group_id.as_str();
    ctx.client().authorize(Operation::Delete, Resource::Group(group))?;
    if group.is_empty() {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    ctx.shared.coordinator.check_owned(group)?;
    let topics = ctx.resolve(Operation::Read, request.topics.iter().map(|it| TopicRef::Name(&it.topic_name))).await?;
    let topic_ids = topics.iter().flat_map(|resolved| resolved.topic()).map(|topic| topic.id).collect();
    let deleted = match ctx.shared.coordinator.delete_share_offsets(group, &topic_ids).await? {
        Ok(deleted) => deleted,
        Err(Rejection { error, message }) => {
            let response = error_response(version, request, group_error_code(error));
            return Ok(response.with_error_message(Some(error_message(message))));
        }
    };
    let (peer, principal) = (ctx.session.peer, ctx.session.principal());
    info!(group, topics = deleted.len(), %peer, %principal, "share group offsets deleted");
    let responses = request.topics.iter().zip(&topics).map(|(requested, resolved)| {
        let response = ResponseTopic::default().with_topic_name(requested.topic_name.clone());
        let (code, message) = match resolved.topic() {
            Ok(topic) if deleted.contains(&topic.id) => return response.with_topic_id(topic.topic_id),
            Ok(_) => (ErrorCode::UnknownTopicOrPartition, "The group has no offsets for this topic."),
            Err(code) => (code, code.message()),
        };
        response.with_error_code(code.code()).with_error_message(Some(StrBytes::from_static_str(message)))
    });
    Ok(DeleteShareGroupOffsetsResponse::default().with_responses(responses.collect()))
}

pub(super) fn error_response(
    _version: i16,
    _request: &DeleteShareGroupOffsetsRequest,
    code: ErrorCode,
) -> DeleteShareGroupOffsetsResponse {
    let message = StrBytes::from_static_str(code.message());
    DeleteShareGroupOffsetsResponse::default().with_error_code(code.code()).with_error_message(Some(message))
}
