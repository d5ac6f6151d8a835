//! DescribeUserScramCredentials: for which mechanisms users have passwords (KIP-554; Kafka: `ScramImage.describe`).
//!
//! No users ask for all of them. One that has none is RESOURCE_NOT_FOUND, one that is named twice DUPLICATE_RESOURCE.

use std::collections::BTreeMap;

use kafka_protocol::{
    messages::{
        DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
        describe_user_scram_credentials_response::{CredentialInfo, DescribeUserScramCredentialsResult},
    },
    protocol::StrBytes,
};
use wire::ErrorCode;

use crate::{api::RequestContext, authentication::ScramMechanism, error::ApiError, operations::users};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &DescribeUserScramCredentialsRequest,
) -> Result<DescribeUserScramCredentialsResponse, ApiError> {
    let asked = request.users.as_deref().filter(|users| !users.is_empty());
    let mut named: BTreeMap<String, usize> = BTreeMap::new();
    for user in asked.into_iter().flatten() {
        *named.entry(user.name.to_string()).or_default() += 1;
    }
    let names: Option<Vec<&str>> = asked.map(|_| named.keys().map(String::as_str).collect());
    let mut found: BTreeMap<String, Vec<CredentialInfo>> = BTreeMap::new();
    for (user, mechanism, iterations) in users::list(ctx.caller(), names.as_deref()).await? {
        let info = CredentialInfo::default()
            .with_mechanism(ScramMechanism::named(&mechanism) as i8)
            .with_iterations(i32::try_from(iterations).unwrap_or(i32::MAX));
        found.entry(user).or_default().push(info);
    }
    let users: Vec<String> = match asked {
        Some(_) => named.keys().cloned().collect(),
        None => found.keys().cloned().collect(),
    };
    let results = users.into_iter().map(|user| {
        let credentials = found.remove(&user);
        let code = match (named.get(&user), &credentials) {
            (Some(2..), _) => ErrorCode::DuplicateResource,
            (_, None) => ErrorCode::ResourceNotFound,
            _ => ErrorCode::None,
        };
        let is_fine = code == ErrorCode::None;
        DescribeUserScramCredentialsResult::default()
            .with_user(StrBytes::from_string(user))
            .with_error_code(code.code())
            .with_error_message((!is_fine).then(|| StrBytes::from_static_str(code.message())))
            .with_credential_infos(credentials.filter(|_| is_fine).unwrap_or_default())
    });
    Ok(DescribeUserScramCredentialsResponse::default().with_error_message(None).with_results(results.collect()))
}

pub(super) fn error_response(
    _version: i16,
    _request: &DescribeUserScramCredentialsRequest,
    code: ErrorCode,
) -> DescribeUserScramCredentialsResponse {
    DescribeUserScramCredentialsResponse::default()
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())))
}
