//! SaslHandshake: the client names the mechanism by which it logs in (KIP-43, KIP-152; Kafka:
//! `SaslServerAuthenticator.handleHandshakeRequest`).
//!
//! After version 0 its tokens come without a request around them. A mechanism that is not enabled closes the connection,
//! once the client was told which are. On a listener without SASL it is ILLEGAL_SASL_STATE.

use kafka_protocol::{
    messages::{SaslHandshakeRequest, SaslHandshakeResponse},
    protocol::StrBytes,
};
use wire::ErrorCode;

use crate::{
    api::RequestContext,
    config::{Mechanism, SecurityProtocol},
    error::ApiError,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &SaslHandshakeRequest,
) -> Result<SaslHandshakeResponse, ApiError> {
    if !SecurityProtocol::has_sasl(ctx.session.listener.protocol) {
        return Ok(error_response(version, request, ErrorCode::IllegalSaslState));
    }
    let enabled = ctx.shared.config.sasl_mechanisms_of(&ctx.session.listener.name);
    let code = match Mechanism::find(&request.mechanism).filter(|mechanism| enabled.contains(mechanism)) {
        Some(mechanism) => {
            ctx.session.login.begin(mechanism, version == 0);
            ErrorCode::None
        }
        None => {
            ctx.shared.endpoints.authenticator.reject_mechanism(&ctx.session, &request.mechanism);
            ErrorCode::UnsupportedSaslMechanism
        }
    };
    let names = enabled.iter().map(|mechanism| StrBytes::from_static_str(mechanism.name()));
    Ok(error_response(version, request, code).with_mechanisms(names.collect()))
}

pub(super) fn error_response(_version: i16, _request: &SaslHandshakeRequest, code: ErrorCode) -> SaslHandshakeResponse {
    SaslHandshakeResponse::default().with_error_code(code.code())
}
