//! PLAIN: user and password as they are (RFC 4616; Kafka: `PlainSaslServer`).

use ring::digest::{SHA256, digest};
use store::Security;
use subtle::ConstantTimeEq;

use super::{
    identity::{Identity, LoginError},
    scram::{self, Step},
};
use crate::config::{Passwords, PasswordsOf};

/// Judges `[authorization id] NUL user NUL password`. The listener's own `users`, if it has any, replace `passwords`.
pub(super) async fn check(
    security: &Security,
    passwords: PasswordsOf,
    users: Option<&Passwords>,
    token: &[u8],
) -> Result<Step, LoginError> {
    let refused = |words: &str| Err(LoginError::Refused(words.to_owned()));
    let parts: Vec<_> = token.split(|byte| *byte == 0).map(std::str::from_utf8).collect();
    let [Ok(authorization_id), Ok(user), Ok(password)] = parts[..] else {
        return refused("Invalid SASL/PLAIN response: expected an authorization ID, a username and a password");
    };
    if user.is_empty() || password.is_empty() {
        return refused("Authentication failed: username or password not specified");
    }
    if !authorization_id.is_empty() && authorization_id != user {
        return refused("Authentication failed: Client requested an authorization id that is different from username");
    }
    let acts_as_role = users.is_none() && passwords == PasswordsOf::ActingRoles;
    let is_right = match passwords {
        _ if let Some(users) = users => is_listed(users, user, password),
        PasswordsOf::Users => scram::is_password(security, user, password).await?,
        PasswordsOf::Roles => security.is_role(user, password).await?,
        PasswordsOf::ActingRoles => security.is_role(user, password).await? && security.can_act_as(user).await?,
    };
    match is_right {
        true => Ok(Step::Done { token: String::new(), identity: Identity { acts_as_role, ..user.into() } }),
        false => refused("Authentication failed: Invalid username or password"),
    }
}

/// The user that a message names. In a malformed message, that field could be the password.
pub(super) fn claimed_user(token: &[u8]) -> Option<String> {
    match token.splitn(4, |byte| *byte == 0).collect::<Vec<_>>()[..] {
        [_, user, _] => Some(String::from_utf8_lossy(user).into_owned()),
        _ => None,
    }
}

/// Compares digests, so that the time taken reveals neither a password's length nor whether the user exists.
fn is_listed(users: &Passwords, user: &str, password: &str) -> bool {
    let expected = users.get(user);
    let [given, stored] =
        [password, expected.map_or("", |secret| secret.expose())].map(|text| digest(&SHA256, text.as_bytes()));
    bool::from(given.as_ref().ct_eq(stored.as_ref())) && expected.is_some()
}
