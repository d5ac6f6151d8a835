//! Error responses of the console's API.

use axum::{
    Json,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use serde_json::json;
use store::StoreError;
use wire::ErrorCode;

use crate::{
    authentication::HttpLoginError,
    error::{ApiError, Refusal},
};

#[derive(Debug, Clone)]
pub(super) struct ConsoleError {
    status: StatusCode,
    code: &'static str,
    message: String,
}

pub(super) type Result<T> = std::result::Result<T, ConsoleError>;

impl ConsoleError {
    pub(super) fn new(status: StatusCode, code: &'static str, message: impl Into<String>) -> Self {
        Self { status, code, message: message.into() }
    }

    pub(super) fn invalid(message: impl Into<String>) -> Self {
        Refusal::invalid_request(message).into()
    }

    pub(super) fn unavailable(message: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE", message)
    }

    /// It has no `WWW-Authenticate` header, on which a browser would show its own login dialog.
    pub(super) fn unauthenticated(message: impl Into<String>) -> Self {
        Self::new(StatusCode::UNAUTHORIZED, "UNAUTHENTICATED", message)
    }

    pub(super) fn no_route() -> Self {
        Self::new(StatusCode::NOT_FOUND, "NOT_FOUND", "no such route; see /console/api/v1/openapi.json")
    }

    pub(super) fn wrong_method() -> Self {
        Self { status: StatusCode::METHOD_NOT_ALLOWED, ..Self::invalid("this route does not support the method") }
    }

    pub(super) fn is_unauthenticated(&self) -> bool {
        self.status == StatusCode::UNAUTHORIZED
    }
}

impl From<Refusal> for ConsoleError {
    fn from(Refusal { code, message }: Refusal) -> Self {
        use ErrorCode::*;
        let status = match code {
            UnknownTopicOrPartition | GroupIdNotFound | ResourceNotFound => StatusCode::NOT_FOUND,
            TopicAuthorizationFailed
            | GroupAuthorizationFailed
            | ClusterAuthorizationFailed
            | TransactionalIdAuthorizationFailed
            | TopicDeletionDisabled => StatusCode::FORBIDDEN,
            TopicAlreadyExists | NonEmptyGroup | InvalidTxnState | NotCoordinator | SecurityDisabled => {
                StatusCode::CONFLICT
            }
            MessageTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            UnknownServerError => StatusCode::INTERNAL_SERVER_ERROR,
            code if code == Refusal::UNAVAILABLE || code.is_retriable() => return Self::unavailable(message),
            _ => StatusCode::BAD_REQUEST,
        };
        Self::new(status, code.name(), message)
    }
}

impl From<ErrorCode> for ConsoleError {
    fn from(code: ErrorCode) -> Self {
        Refusal::from(code).into()
    }
}

impl From<ApiError> for ConsoleError {
    fn from(error: ApiError) -> Self {
        Refusal::from(error).into()
    }
}

impl From<StoreError> for ConsoleError {
    fn from(error: StoreError) -> Self {
        Refusal::from(error).into()
    }
}

impl From<HttpLoginError> for ConsoleError {
    fn from(error: HttpLoginError) -> Self {
        match error {
            HttpLoginError::Unauthorized(message) => Self::unauthenticated(message),
            HttpLoginError::Unavailable => Self::unavailable(error.message()),
        }
    }
}

impl IntoResponse for ConsoleError {
    fn into_response(self) -> Response {
        (self.status, Json(json!({"code": self.code, "message": self.message}))).into_response()
    }
}
