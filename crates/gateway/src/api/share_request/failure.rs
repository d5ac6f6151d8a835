//! The error of a share request or of one of its partitions.

use kafka_protocol::protocol::StrBytes;
use store::{AcknowledgeError, StoreError};
use tracing::{debug, warn};
use wire::ErrorCode;

use crate::api::RequestContext;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::api) struct Failure {
    pub(in crate::api) code: ErrorCode,
    message: Option<&'static str>,
}

impl Failure {
    pub(in crate::api) const NONE: Self = Self { code: ErrorCode::None, message: None };

    pub(in crate::api) fn new(code: ErrorCode, message: &'static str) -> Self {
        Self { code, message: Some(message) }
    }

    pub(in crate::api) fn invalid(message: &'static str) -> Self {
        Self::new(ErrorCode::InvalidRequest, message)
    }

    /// Also logs the error, whose text the client does not receive.
    pub(in crate::api) fn of_store(ctx: &RequestContext, error: &StoreError) -> Self {
        let failure = match error {
            StoreError::Corrupt(_) => ErrorCode::CorruptMessage.into(),
            // Clients only log UNKNOWN_SERVER_ERROR and retry, so the application would not learn why it gets no records.
            StoreError::InvalidConfig(_) => Self::new(
                ErrorCode::InvalidConfig,
                "The group has pgqueue.order=key, but the topic has records in the batches format. Run \
                 \"pgqueue-gateway convert TOPIC --to rows\", or remove the group setting.",
            ),
            error => ctx.store_code(error).into(),
        };
        let (peer, api, code) = (ctx.session.peer, ctx.api.name, failure.code);
        if !error.is_retriable() && ctx.shared.limits.log_limit.allows(peer.ip()) {
            warn!(%peer, api, code = code.name(), %error, "request failed");
        } else {
            debug!(%peer, api, code = code.name(), %error, "request failed");
        }
        failure
    }

    pub(in crate::api) fn message(self) -> Option<StrBytes> {
        self.message.map(StrBytes::from_static_str)
    }
}

impl From<ErrorCode> for Failure {
    fn from(code: ErrorCode) -> Self {
        Self { code, message: None }
    }
}

impl From<AcknowledgeError> for Failure {
    fn from(error: AcknowledgeError) -> Self {
        match error {
            AcknowledgeError::InvalidRecordState => Self::new(
                ErrorCode::InvalidRecordState,
                "The member does not hold one of the records: its lock expired, it was already acknowledged, or it was \
                 acquired by another member or from another broker.",
            ),
            AcknowledgeError::InvalidRequest => Self::invalid("One of the offsets has not been delivered."),
        }
    }
}
