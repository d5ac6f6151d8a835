//! CreateDelegationToken: a token for the client itself, or for somebody for whom it may have one (KIP-48, KIP-373; Kafka:
//! `DelegationTokenControlManager.createDelegationToken`).

use kafka_protocol::messages::{CreateDelegationTokenRequest, CreateDelegationTokenResponse};
use store::DelegationToken;
use tracing::info;
use uuid::Uuid;
use wire::ErrorCode;

use super::delegation_token;
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
    runtime::clock::now_ms,
};

/// The only type of principals that there is.
const USER: &str = "User";

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &CreateDelegationTokenRequest,
) -> Result<CreateDelegationTokenResponse, ApiError> {
    let requester = ctx.session.principal().to_string();
    let named = request.owner_principal_name.as_ref().filter(|name| !name.is_empty());
    let owner = match named {
        Some(name) => format!("{}:{name}", request.owner_principal_type.as_deref().unwrap_or_default()),
        None => requester.clone(),
    };
    let about = answer(version, &owner, &requester);
    match create(ctx, request, owner, requester).await {
        Ok((token, secret)) => Ok(about
            .with_issue_timestamp_ms(token.issued_at_ms)
            .with_expiry_timestamp_ms(token.expires_at_ms)
            .with_max_timestamp_ms(token.max_at_ms)
            .with_token_id(token.token_id.into())
            .with_hmac(secret.into())),
        Err(ApiError::Code(code)) => Ok(about.with_error_code(code.code())),
        Err(error) => Err(error),
    }
}

async fn create(
    ctx: &RequestContext,
    request: &CreateDelegationTokenRequest,
    owner: String,
    requester: String,
) -> Result<(DelegationToken, Vec<u8>), ApiError> {
    delegation_token::check_client(ctx)?;
    if owner != requester {
        ctx.client().authorize(Operation::CreateTokens, Resource::User(&owner))?;
    }
    if request.renewers.iter().any(|renewer| renewer.principal_type.as_str() != USER) {
        return Err(ErrorCode::InvalidPrincipalType.into());
    }
    let issuer = &ctx.shared.endpoints.authenticator.delegation_tokens;
    let token_id = Uuid::new_v4().to_string();
    let secret = issuer.secret(&token_id).ok_or(ErrorCode::DelegationTokenAuthDisabled)?;
    // Kafka takes others, as whom nobody ever logs in.
    if !owner.starts_with("User:") {
        return Err(ErrorCode::InvalidPrincipalType.into());
    }
    let issued_at_ms = now_ms();
    let asked = Some(request.max_lifetime_ms).filter(|asked| *asked > 0).unwrap_or(i64::MAX);
    let max_at_ms = issued_at_ms.saturating_add(issuer.max_lifetime_ms.min(asked));
    let token = DelegationToken {
        token_id,
        owner,
        requester,
        renewers: request.renewers.iter().map(|renewer| format!("{USER}:{}", renewer.principal_name)).collect(),
        issued_at_ms,
        expires_at_ms: issued_at_ms.saturating_add(issuer.expiry_time_ms).min(max_at_ms),
        max_at_ms,
    };
    ctx.shared.store.security.create_delegation_token(&token).await?;
    info!(target: "audit", peer = %ctx.session.peer, ?token, "delegation token created");
    Ok((token, secret))
}

fn answer(version: i16, owner: &str, requester: &str) -> CreateDelegationTokenResponse {
    let (kind, name) = delegation_token::parts(owner);
    let answer = CreateDelegationTokenResponse::default().with_principal_type(kind).with_principal_name(name);
    if version < 3 {
        return answer;
    }
    let (kind, name) = delegation_token::parts(requester);
    answer.with_token_requester_principal_type(kind).with_token_requester_principal_name(name)
}

pub(super) fn error_response(
    _version: i16,
    _request: &CreateDelegationTokenRequest,
    code: ErrorCode,
) -> CreateDelegationTokenResponse {
    CreateDelegationTokenResponse::default().with_error_code(code.code())
}
