//! The SCRAM credentials of users (KIP-554).

use kafka_protocol::messages::{
    AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest,
    alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion},
    describe_user_scram_credentials_request::UserName,
};
use wire::ErrorCode;

use super::changes::Changes;
use crate::{
    client::{
        Client,
        scram::{MIN_ITERATIONS, Mechanism},
        text,
    },
    error::{Error, Result, check_message, single},
    output::join,
};

/// Kafka's limit. Checking it here avoids hashing for minutes before the broker rejects the request.
const MAX_ITERATIONS: i32 = 16_384;

pub(super) fn describe(client: &mut Client, user: Option<&str>) -> Result<()> {
    let users = user.map(|user| vec![UserName::default().with_name(text(user))]);
    let request = DescribeUserScramCredentialsRequest::default().with_users(users);
    let mut results = client.retry(|client| {
        let response = client.call_any(&request)?;
        check_message(response.error_code, &response.error_message).map(|()| response.results)
    })?;
    results.retain(|result| result.error_code != ErrorCode::ResourceNotFound.code());
    results.sort_by(|a, b| a.user.cmp(&b.user));
    for result in results {
        check_message(result.error_code, &result.error_message)?;
        let credentials = result.credential_infos.iter().map(|info| {
            let mechanism = Mechanism::ALL.into_iter().find(|mechanism| *mechanism as i8 == info.mechanism);
            format!("{}=iterations={}", mechanism.map_or("UNKNOWN", Mechanism::name), info.iterations)
        });
        outln!("SCRAM credential configs for user-principal '{}' are {}", result.user, join(credentials, ", "));
    }
    Ok(())
}

/// Sends one request per mechanism, because brokers reject a request that names a user twice.
pub(super) fn alter(client: &mut Client, user: &str, changes: &Changes) -> Result<()> {
    let requests: Vec<_> =
        changes.0.iter().map(|(key, value)| request(user, key, value.as_deref())).collect::<Result<_>>()?;
    requests.iter().try_for_each(|request| {
        client.retry(|client| {
            let result = single(client.call_any(request)?.results)?;
            check_message(result.error_code, &result.error_message)
        })
    })
}

fn request(user: &str, key: &str, credential: Option<&str>) -> Result<AlterUserScramCredentialsRequest> {
    let mixed = || Error::Invalid(format!("{key} cannot be altered together with SCRAM credentials"));
    let mechanism = Mechanism::named(key).ok_or_else(mixed)?;
    let request = AlterUserScramCredentialsRequest::default();
    let Some(credential) = credential else {
        let deletion = ScramCredentialDeletion::default().with_name(text(user)).with_mechanism(mechanism as i8);
        return Ok(request.with_deletions(vec![deletion]));
    };
    let (iterations, password) = parse(credential).ok_or_else(|| {
        let range = format!("N from {MIN_ITERATIONS} to {MAX_ITERATIONS}");
        Error::Invalid(format!(
            "invalid {key}: expected [password=PASSWORD] or [iterations=N,password=PASSWORD], {range}"
        ))
    })?;
    let salt = rand::random::<[u8; 32]>().to_vec();
    let upsertion = ScramCredentialUpsertion::default()
        .with_name(text(user))
        .with_mechanism(mechanism as i8)
        .with_iterations(iterations)
        .with_salted_password(mechanism.salted_password(password, &salt, iterations)?.into())
        .with_salt(salt.into());
    Ok(request.with_upsertions(vec![upsertion]))
}

fn parse(credential: &str) -> Option<(i32, &str)> {
    let (iterations, rest) =
        credential.strip_prefix("iterations=").map_or(Some(("-1", credential)), |s| s.split_once(','))?;
    let iterations = if iterations == "-1" { MIN_ITERATIONS } else { iterations.parse().ok()? };
    let password = rest.strip_prefix("password=").filter(|password| !password.is_empty())?;
    (MIN_ITERATIONS..=MAX_ITERATIONS).contains(&iterations).then_some((iterations, password))
}
