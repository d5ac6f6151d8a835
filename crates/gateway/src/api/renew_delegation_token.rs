//! RenewDelegationToken: a token is good for longer, from now on (KIP-48; Kafka:
//! `DelegationTokenControlManager.renewDelegationToken`).

use kafka_protocol::messages::{RenewDelegationTokenRequest, RenewDelegationTokenResponse};
use wire::ErrorCode;

use super::delegation_token;
use crate::{api::RequestContext, error::ApiError, runtime::clock::now_ms};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &RenewDelegationTokenRequest,
) -> Result<RenewDelegationTokenResponse, ApiError> {
    delegation_token::check_client(ctx)?;
    let token = delegation_token::find(ctx, &request.hmac).await?;
    let now = now_ms();
    if token.expires_at_ms < now {
        return Err(ErrorCode::DelegationTokenExpired.into());
    }
    delegation_token::check_renewer(ctx, &token)?;
    let longest = ctx.shared.endpoints.authenticator.delegation_tokens.expiry_time_ms;
    let asked = Some(request.renew_period_ms).filter(|asked| *asked > 0).unwrap_or(longest);
    let expires = now.saturating_add(asked.min(longest)).min(token.max_at_ms);
    ctx.shared.store.security.set_delegation_token_expiry(&token.token_id, Some(expires)).await?;
    Ok(RenewDelegationTokenResponse::default().with_expiry_timestamp_ms(expires))
}

pub(super) fn error_response(
    _version: i16,
    _request: &RenewDelegationTokenRequest,
    code: ErrorCode,
) -> RenewDelegationTokenResponse {
    RenewDelegationTokenResponse::default().with_error_code(code.code())
}
