//! DescribeDelegationToken: tokens with their secrets (KIP-48; Kafka: `KafkaApis.handleDescribeTokensRequest`). A client is told
//! of its own, of those that it has asked for, of those that it may renew, and of those that ACLs let it see.

use kafka_protocol::{
    messages::{
        DescribeDelegationTokenRequest, DescribeDelegationTokenResponse,
        describe_delegation_token_response::{DescribedDelegationToken, DescribedDelegationTokenRenewer},
    },
    protocol::StrBytes,
};
use store::DelegationToken;
use wire::ErrorCode;

use super::delegation_token::{all, check_client, concerns, parts};
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &DescribeDelegationTokenRequest,
) -> Result<DescribeDelegationTokenResponse, ApiError> {
    check_client(ctx)?;
    let tokens = all(ctx).await?;
    let owners = request.owners.as_ref();
    let owners: Option<Vec<String>> = owners.map(|owners| {
        owners.iter().map(|owner| format!("{}:{}", owner.principal_type, owner.principal_name)).collect()
    });
    let (client, principal) = (ctx.client(), ctx.session.principal().to_string());
    let is_his = |token: &DelegationToken, principal: &str| token.requester == principal || concerns(token, principal);
    let is_told = |token: &DelegationToken| {
        owners.as_ref().is_none_or(|owners| owners.iter().any(|owner| is_his(token, owner)))
            && (is_his(token, &principal)
                || client.is_allowed(Operation::Describe, Resource::DelegationToken(&token.token_id))
                || client.is_allowed(Operation::DescribeTokens, Resource::User(&token.owner)))
    };
    let told = tokens.into_iter().filter(is_told).map(|token| {
        let secret = ctx.shared.endpoints.authenticator.delegation_tokens.secret(&token.token_id).unwrap_or_default();
        described(version, token, secret)
    });
    Ok(DescribeDelegationTokenResponse::default().with_tokens(told.collect()))
}

fn described(version: i16, token: DelegationToken, secret: Vec<u8>) -> DescribedDelegationToken {
    let (kind, name) = parts(&token.owner);
    let renewers = token.renewers.iter().map(|renewer| {
        let (kind, name) = parts(renewer);
        DescribedDelegationTokenRenewer::default().with_principal_type(kind).with_principal_name(name)
    });
    let described = DescribedDelegationToken::default()
        .with_principal_type(kind)
        .with_principal_name(name)
        .with_issue_timestamp(token.issued_at_ms)
        .with_expiry_timestamp(token.expires_at_ms)
        .with_max_timestamp(token.max_at_ms)
        .with_token_id(StrBytes::from_string(token.token_id))
        .with_hmac(secret.into())
        .with_renewers(renewers.collect());
    if version < 3 {
        return described;
    }
    let (kind, name) = parts(&token.requester);
    described.with_token_requester_principal_type(kind).with_token_requester_principal_name(name)
}

pub(super) fn error_response(
    _version: i16,
    _request: &DescribeDelegationTokenRequest,
    code: ErrorCode,
) -> DescribeDelegationTokenResponse {
    DescribeDelegationTokenResponse::default().with_error_code(code.code())
}
