//! Why something that an admin has asked for is not done, for one entry of an answer.

use kafka_protocol::protocol::StrBytes;
use store::StoreError;
use wire::ErrorCode;

use super::{ApiError, store_error_code};

#[derive(Debug)]
pub(crate) struct Refusal {
    pub(crate) code: ErrorCode,
    pub(crate) message: String,
}

impl From<ErrorCode> for Refusal {
    fn from(code: ErrorCode) -> Self {
        Self::new(code, code.message())
    }
}

impl From<StoreError> for Refusal {
    fn from(error: StoreError) -> Self {
        Self::from_store(&error, Self::UNAVAILABLE)
    }
}

impl From<ApiError> for Refusal {
    fn from(error: ApiError) -> Self {
        match error {
            ApiError::Store(error) => error.into(),
            ApiError::Code(code) => code.into(),
        }
    }
}

impl Refusal {
    /// The code for a retriable store error in operations that have no Kafka API of their own.
    pub(crate) const UNAVAILABLE: ErrorCode = ErrorCode::BrokerNotAvailable;

    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }

    pub(crate) fn invalid_request(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::InvalidRequest, message)
    }

    pub(crate) fn from_store(error: &StoreError, unavailable: ErrorCode) -> Self {
        // What the database's owner does not allow, as Kafka's `CreateTopicPolicy` would say it.
        let code = match error {
            StoreError::Refused(_) => ErrorCode::PolicyViolation,
            _ => store_error_code(error, unavailable),
        };
        Self::new(code, error.to_string())
    }

    /// The code and the message of an entry; no message where all went well.
    pub(crate) fn told(result: Result<(), Self>) -> (i16, Option<StrBytes>) {
        match result {
            Ok(()) => (ErrorCode::None.code(), None),
            Err(refusal) => (refusal.code.code(), Some(StrBytes::from_string(refusal.message))),
        }
    }
}
