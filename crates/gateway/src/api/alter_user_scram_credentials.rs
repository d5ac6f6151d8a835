//! AlterUserScramCredentials: sets and removes passwords (KIP-554; Kafka: `ScramControlManager.alterCredentials`).
//!
//! The client salts and hashes the password; what it sends cannot be turned back, but whoever has it can log in, so only
//! what is made of it is stored. Each user may be in a request once. It is all done or, while Postgres is away, nothing.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::{
    messages::{
        AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
        alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion},
        alter_user_scram_credentials_response::AlterUserScramCredentialsResult,
    },
    protocol::StrBytes,
};
use store::ScramChange;
use wire::ErrorCode;

use crate::{
    api::RequestContext,
    authentication::{ITERATIONS, ScramMechanism},
    error::{ApiError, Refusal},
    operations::users::UserAdmin,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &AlterUserScramCredentialsRequest,
) -> Result<AlterUserScramCredentialsResponse, ApiError> {
    let admin = UserAdmin::authorize(ctx.caller()).map_err(|refusal| refusal.code)?;
    let security = &ctx.shared.store.security;
    let there: BTreeSet<(String, i8)> = match request.deletions.is_empty() {
        true => BTreeSet::new(),
        false => {
            let users: Vec<&str> = request.deletions.iter().map(|deletion| deletion.name.as_str()).collect();
            let found = security.scram_users(Some(&users)).await?.into_iter();
            found.map(|(user, mechanism, _)| (user, ScramMechanism::named(&mechanism) as i8)).collect()
        }
    };
    let mut results: BTreeMap<&StrBytes, Result<ScramChange, Refusal>> = BTreeMap::new();
    let deletions = request.deletions.iter().map(|deletion| (&deletion.name, remove(deletion, &there)));
    let upsertions = request.upsertions.iter().map(|upsertion| (&upsertion.name, set(upsertion)));
    for (user, change) in deletions.chain(upsertions) {
        let change = match results.contains_key(user) {
            true => Err(Refusal::new(
                ErrorCode::DuplicateResource,
                "A user credential cannot be altered twice in the same request",
            )),
            false => change,
        };
        results.insert(user, change);
    }
    let changes: Vec<ScramChange> = results.values().filter_map(|change| change.as_ref().ok().cloned()).collect();
    admin.apply(&changes).await?;
    let results = results.into_iter().map(|(user, change)| {
        let (code, message) = Refusal::told(change.map(drop));
        AlterUserScramCredentialsResult::default()
            .with_user(user.clone())
            .with_error_code(code)
            .with_error_message(message)
    });
    Ok(AlterUserScramCredentialsResponse::default().with_results(results.collect()))
}

pub(super) fn error_response(
    _version: i16,
    request: &AlterUserScramCredentialsRequest,
    code: ErrorCode,
) -> AlterUserScramCredentialsResponse {
    let deletions = request.deletions.iter().map(|deletion| &deletion.name);
    let users: BTreeSet<_> = deletions.chain(request.upsertions.iter().map(|upsertion| &upsertion.name)).collect();
    let results = users.into_iter().map(|user| {
        AlterUserScramCredentialsResult::default()
            .with_user(user.clone())
            .with_error_code(code.code())
            .with_error_message(Some(StrBytes::from_static_str(code.message())))
    });
    AlterUserScramCredentialsResponse::default().with_results(results.collect())
}

fn remove(deletion: &ScramCredentialDeletion, there: &BTreeSet<(String, i8)>) -> Result<ScramChange, Refusal> {
    let mechanism = checked(&deletion.name, deletion.mechanism)?;
    if !there.contains(&(deletion.name.to_string(), deletion.mechanism)) {
        let message = "Attempt to delete a user credential that does not exist";
        return Err(Refusal::new(ErrorCode::ResourceNotFound, message));
    }
    Ok(ScramChange { user: deletion.name.to_string(), mechanism: mechanism.name(), credential: None })
}

fn set(upsertion: &ScramCredentialUpsertion) -> Result<ScramChange, Refusal> {
    let mechanism = checked(&upsertion.name, upsertion.mechanism)?;
    let unacceptable = |message| Refusal::new(ErrorCode::UnacceptableCredential, message);
    let iterations = u32::try_from(upsertion.iterations).unwrap_or(0);
    if iterations < *ITERATIONS.start() {
        return Err(unacceptable("Too few iterations"));
    }
    if iterations > *ITERATIONS.end() {
        return Err(unacceptable("Too many iterations"));
    }
    let credential = mechanism.credential_of(upsertion.salt.to_vec(), &upsertion.salted_password, iterations);
    Ok(ScramChange { user: upsertion.name.to_string(), mechanism: mechanism.name(), credential: Some(credential) })
}

fn checked(user: &str, number: i8) -> Result<ScramMechanism, Refusal> {
    if user.is_empty() {
        return Err(Refusal::new(ErrorCode::UnacceptableCredential, "Username must not be empty"));
    }
    let known = ScramMechanism::ALL.into_iter().find(|mechanism| *mechanism as i8 == number);
    known.ok_or_else(|| Refusal::new(ErrorCode::UnsupportedSaslMechanism, "Unknown SCRAM mechanism"))
}
