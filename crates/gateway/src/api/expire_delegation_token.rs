//! ExpireDelegationToken: a token ends at another time, or at once (KIP-48; Kafka:
//! `DelegationTokenControlManager.expireDelegationToken`). Who is in by it stays until his session ends.

use kafka_protocol::messages::{ExpireDelegationTokenRequest, ExpireDelegationTokenResponse};
use tracing::info;
use wire::ErrorCode;

use super::delegation_token;
use crate::{api::RequestContext, error::ApiError, runtime::clock::now_ms};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &ExpireDelegationTokenRequest,
) -> Result<ExpireDelegationTokenResponse, ApiError> {
    delegation_token::check_client(ctx)?;
    let token = delegation_token::find(ctx, &request.hmac).await?;
    delegation_token::check_renewer(ctx, &token)?;
    let (now, period) = (now_ms(), request.expiry_time_period_ms);
    let expires = match period {
        ..0 => None,
        _ if token.expires_at_ms < now => return Err(ErrorCode::DelegationTokenExpired.into()),
        _ => Some(now.saturating_add(period).min(token.max_at_ms)),
    };
    ctx.shared.store.security.set_delegation_token_expiry(&token.token_id, expires).await?;
    let (peer, principal, token_id) = (ctx.session.peer, ctx.session.principal(), token.token_id);
    info!(target: "audit", %peer, %principal, token_id, "delegation token expiry changed");
    Ok(ExpireDelegationTokenResponse::default().with_expiry_timestamp_ms(expires.unwrap_or(now)))
}

pub(super) fn error_response(
    _version: i16,
    _request: &ExpireDelegationTokenRequest,
    code: ErrorCode,
) -> ExpireDelegationTokenResponse {
    ExpireDelegationTokenResponse::default().with_error_code(code.code())
}
