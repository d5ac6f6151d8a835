//! What the four APIs of delegation tokens have in common (KIP-48; Kafka: `KafkaApis.allowTokenRequests`,
//! `DelegationTokenControlManager`).

use kafka_protocol::protocol::StrBytes;
use store::DelegationToken;
use wire::ErrorCode;

use crate::{api::RequestContext, config::SecurityProtocol, error::ApiError};

/// # Errors
/// Who has not said who he is, or is in by a token himself, has nothing to do with them; nor has a role of the database, as
/// which records are written and read: with a token it would not be one.
pub(super) fn check_client(ctx: &RequestContext) -> Result<(), ErrorCode> {
    let (protocol, principal) = (ctx.session.listener.protocol, ctx.session.principal());
    let is_known = match protocol {
        SecurityProtocol::Plaintext => false,
        SecurityProtocol::Ssl => principal.name() != "ANONYMOUS",
        SecurityProtocol::SaslPlaintext | SecurityProtocol::SaslSsl => true,
    };
    let is_allowed = is_known && !ctx.session.login.has_delegation_token() && principal.role().is_none();
    if is_allowed { Ok(()) } else { Err(ErrorCode::DelegationTokenRequestNotAllowed) }
}

/// All tokens.
///
/// # Errors
/// There can be none; Postgres is away.
pub(super) async fn all(ctx: &RequestContext) -> Result<Vec<DelegationToken>, ApiError> {
    if !ctx.shared.endpoints.authenticator.delegation_tokens.is_enabled() {
        return Err(ErrorCode::DelegationTokenAuthDisabled.into());
    }
    Ok(ctx.shared.store.security.delegation_tokens(None).await?)
}

/// The token with this secret.
///
/// # Errors
/// As [`all`], or there is no such token.
pub(super) async fn find(ctx: &RequestContext, secret: &[u8]) -> Result<DelegationToken, ApiError> {
    let found = ctx.shared.endpoints.authenticator.delegation_tokens.find(all(ctx).await?, secret);
    found.ok_or_else(|| ErrorCode::DelegationTokenNotFound.into())
}

/// # Errors
/// The client is neither the owner nor one who may renew the token.
pub(super) fn check_renewer(ctx: &RequestContext, token: &DelegationToken) -> Result<(), ErrorCode> {
    let is_renewer = concerns(token, &ctx.session.principal().to_string());
    if is_renewer { Ok(()) } else { Err(ErrorCode::DelegationTokenOwnerMismatch) }
}

/// Whether it is this principal's, or may be renewed by him.
pub(super) fn concerns(token: &DelegationToken, principal: &str) -> bool {
    token.owner == principal || token.renewers.iter().any(|renewer| renewer == principal)
}

/// Type and name of `TYPE:NAME`.
pub(super) fn parts(principal: &str) -> (StrBytes, StrBytes) {
    let (kind, name) = principal.split_once(':').unwrap_or(("User", principal));
    (StrBytes::from_string(kind.to_owned()), StrBytes::from_string(name.to_owned()))
}
