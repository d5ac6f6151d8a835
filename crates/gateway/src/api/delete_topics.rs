//! DeleteTopics: removes topics with all their records and offsets.
//!
//! From v6 on a topic may be named by its id (KIP-516); naming it both ways or neither is
//! INVALID_REQUEST. So is naming it twice, by whichever means: then it stays. `delete.topic.enable=false` gives
//! TOPIC_DELETION_DISABLED, before v3 INVALID_REQUEST (Kafka: `ControllerApis.deleteTopics`).

use kafka_protocol::{
    messages::{
        DeleteTopicsRequest, DeleteTopicsResponse, TopicName, delete_topics_request::DeleteTopicState,
        delete_topics_response::DeletableTopicResult,
    },
    protocol::StrBytes,
};
use store::TopicRef;
use wire::ErrorCode;

use crate::{api::RequestContext, error::ApiError, operations::topics};

/// First version in which topics may be named by id.
const BY_ID: i16 = 6;
/// First version with words for an error (KIP-599).
const MESSAGES: i16 = 5;

/// First version with THROTTLING_QUOTA_EXCEEDED (KIP-599).
const STRICT_QUOTA: i16 = 5;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &DeleteTopicsRequest,
) -> Result<DeleteTopicsResponse, ApiError> {
    let states = states(version, request);
    let named: Vec<_> = states.iter().flat_map(asked).collect();
    let mut deleted = match topics::delete_topics(ctx.mutating_caller(version >= STRICT_QUOTA), &named).await {
        Err(ApiError::Code(ErrorCode::TopicDeletionDisabled)) if version < 3 => Err(ErrorCode::InvalidRequest)?,
        deleted => deleted?.into_iter(),
    };
    let mut responses = Vec::with_capacity(states.len());
    for state in &states {
        let result = asked(state).map_or(Some(Err(ErrorCode::InvalidRequest)), |_| deleted.next().flatten());
        let Some(result) = result else { continue };
        responses.push(match result {
            Ok(topic) => DeletableTopicResult::default()
                .with_name(Some(TopicName(StrBytes::from_string(topic.name.clone()))))
                .with_topic_id(topic.topic_id),
            Err(code) => failed(version, state, code),
        });
    }
    Ok(DeleteTopicsResponse::default().with_responses(responses))
}

pub(super) fn error_response(version: i16, request: &DeleteTopicsRequest, code: ErrorCode) -> DeleteTopicsResponse {
    let responses = states(version, request).iter().map(|state| failed(version, state, code)).collect();
    DeleteTopicsResponse::default().with_responses(responses)
}

/// The topics named, in the shape of the newest version.
fn states(version: i16, request: &DeleteTopicsRequest) -> Vec<DeleteTopicState> {
    if version >= BY_ID {
        return request.topics.clone();
    }
    request.topic_names.iter().map(|name| DeleteTopicState::default().with_name(Some(name.clone()))).collect()
}

/// By name or by id. `None`: by both or neither.
fn asked(state: &DeleteTopicState) -> Option<TopicRef<'_>> {
    match (&state.name, state.topic_id.is_nil()) {
        (Some(name), true) => Some(TopicRef::Name(name)),
        (None, false) => Some(TopicRef::Id(state.topic_id)),
        _ => None,
    }
}

fn failed(version: i16, state: &DeleteTopicState, code: ErrorCode) -> DeletableTopicResult {
    let message = (version >= MESSAGES).then(|| StrBytes::from_static_str(code.message()));
    DeletableTopicResult::default()
        .with_name(state.name.clone())
        .with_topic_id(state.topic_id)
        .with_error_code(code.code())
        .with_error_message(message)
}
