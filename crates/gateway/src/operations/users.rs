//! Lists and changes SCRAM credentials.

use store::{ScramChange, StoreError};
use tracing::info;
use wire::ErrorCode;

use super::caller::Caller;
use crate::{
    acl::{Operation, Resource},
    authentication::{DEFAULT_ITERATIONS, ScramMechanism},
    error::{ApiError, Refusal},
};

/// Longer names may not fit in an index entry.
pub(super) const MAX_NAME_BYTES: usize = 1_000;

/// The user, mechanism and iteration count of each credential of these users or of all. Needs DESCRIBE on the cluster.
pub(crate) async fn list(caller: Caller<'_>, users: Option<&[&str]>) -> Result<Vec<(String, String, u32)>, ApiError> {
    caller.client().authorize(Operation::Describe, Resource::Cluster)?;
    Ok(caller.shared.store.security.scram_users(users).await?)
}

/// A caller that may change credentials.
pub(crate) struct UserAdmin<'a>(Caller<'a>);

impl<'a> UserAdmin<'a> {
    /// Needs ALTER on the cluster.
    pub(crate) fn authorize(caller: Caller<'a>) -> Result<Self, Refusal> {
        caller.require(Operation::Alter, Resource::Cluster)?;
        // A database role could create a user that is not subject to the role's privileges.
        match caller.session.principal().role() {
            Some(_) => Err(Refusal::new(
                ErrorCode::ClusterAuthorizationFailed,
                "a database role cannot change users, because they would bypass its privileges",
            )),
            None => Ok(Self(caller)),
        }
    }

    /// Stores the changes atomically.
    pub(crate) async fn apply(&self, changes: &[ScramChange]) -> Result<(), StoreError> {
        let Caller { shared, session, .. } = self.0;
        shared.store.security.change_scram_credentials(changes).await?;
        for ScramChange { user, mechanism, credential } in changes {
            let (peer, principal, is_set) = (session.peer, session.principal(), credential.is_some());
            info!(target: "audit", user, mechanism, is_set, %peer, %principal, "SCRAM credential changed");
        }
        Ok(())
    }

    /// Sets a user's password for both mechanisms, or deletes the user if `password` is `None`.
    pub(crate) async fn set_password(&self, user: &str, password: Option<&str>) -> Result<(), Refusal> {
        // SASL PLAIN separates its fields with NUL.
        if [Some(user), password].into_iter().flatten().any(|text| text.is_empty() || text.contains('\0')) {
            return Err(Refusal::new(
                ErrorCode::UnacceptableCredential,
                "the user name and the password must not be empty or contain NUL",
            ));
        }
        if password.is_some() && user.len() > MAX_NAME_BYTES {
            return Err(Refusal::invalid_request(format!(
                "the maximum length of a user name is {MAX_NAME_BYTES} bytes"
            )));
        }
        if password.is_none() && self.0.shared.store.security.scram_users(Some(&[user])).await?.is_empty() {
            return Err(Refusal::new(ErrorCode::ResourceNotFound, format!("user {user} does not exist")));
        }
        Ok(self.apply(&ScramMechanism::password_changes(user, password, DEFAULT_ITERATIONS)).await?)
    }
}
