//! SaslAuthenticate: a token of the client, and what the server says to it (KIP-152, KIP-368; Kafka:
//! `SaslServerAuthenticator.handleSaslToken`).
//!
//! A client that is refused is told so after a moment, in words that say nothing of who is there, and its connection
//! closes. While Postgres, or who issues tokens, is away nobody can be judged: REQUEST_TIMED_OUT, which is no reason for a
//! client to give up.

use kafka_protocol::{
    messages::{SaslAuthenticateRequest, SaslAuthenticateResponse},
    protocol::StrBytes,
};
use wire::ErrorCode;

use crate::{api::RequestContext, authentication::LoginError, error::ApiError};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &SaslAuthenticateRequest,
) -> Result<SaslAuthenticateResponse, ApiError> {
    let answer = match ctx.shared.endpoints.authenticator.answer(&ctx.session, &request.auth_bytes).await {
        Ok(answer) => answer,
        Err(LoginError::Store(error)) => return Err(error.into()),
        Err(LoginError::Unavailable(_)) => return Ok(error_response(version, request, ErrorCode::RequestTimedOut)),
        Err(LoginError::NoHandshake) => return Ok(error_response(version, request, ErrorCode::IllegalSaslState)),
        Err(LoginError::Refused(words)) => {
            let response = error_response(version, request, ErrorCode::SaslAuthenticationFailed);
            return Ok(response.with_error_message(Some(StrBytes::from_string(words))));
        }
    };
    let lifetime = i64::try_from(answer.lifetime.as_millis()).unwrap_or(i64::MAX);
    Ok(SaslAuthenticateResponse::default()
        .with_error_message(None)
        .with_auth_bytes(answer.token.into())
        .with_session_lifetime_ms(if version >= 1 { lifetime } else { 0 }))
}

pub(super) fn error_response(
    _version: i16,
    _request: &SaslAuthenticateRequest,
    code: ErrorCode,
) -> SaslAuthenticateResponse {
    SaslAuthenticateResponse::default()
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())))
}
