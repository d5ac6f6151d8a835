//! Basic and Bearer authentication of HTTP requests (RFC 7617, RFC 6750), with the credentials of Kafka clients.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use axum::http::{HeaderMap, header::AUTHORIZATION};
use base64::{Engine, prelude::BASE64_STANDARD};
use ring::digest::{SHA256, digest};

use super::{authenticator::Authenticator, identity::LoginError};
use crate::{
    authentication::{Principal, Session},
    config::Mechanism,
};

/// The values of the `WWW-Authenticate` headers of a 401 response.
pub(crate) const CHALLENGES: [&str; 2] =
    [r#"Basic realm="pgqueue-gateway", charset="UTF-8""#, r#"Bearer realm="pgqueue-gateway""#];

const MAX_KNOWN: usize = 1_000;

/// How long credentials are accepted after their last verification while PostgreSQL is unavailable.
const KNOWN_FOR: Duration = Duration::from_secs(600);

/// A mechanism and its SASL token.
#[derive(Clone)]
pub(crate) struct Credentials(Mechanism, Vec<u8>);

impl Credentials {
    pub(crate) fn password(user: &[u8], password: &[u8]) -> Self {
        Self(Mechanism::Plain, [b"\0", user, b"\0", password].concat())
    }

    /// `authorization` is the token with its scheme, `Bearer`.
    pub(crate) fn bearer(authorization: &str) -> Self {
        Self(Mechanism::OauthBearer, format!("n,,\x01auth={authorization}\x01\x01").into_bytes())
    }
}

pub(crate) enum HttpLoginError {
    /// Status 401, with the reason.
    Unauthorized(String),
    /// Status 503.
    Unavailable,
}

impl HttpLoginError {
    pub(crate) fn message(&self) -> &str {
        match self {
            Self::Unauthorized(message) => message,
            Self::Unavailable => "authentication is temporarily unavailable; retry later",
        }
    }
}

#[derive(Default)]
pub(crate) struct HttpLogin {
    /// The time of the last verification and the user, by the digest of the credentials.
    known: Mutex<HashMap<Vec<u8>, (Instant, Principal)>>,
}

impl HttpLogin {
    /// Sets the session's principal. While PostgreSQL is unavailable, recently verified credentials are accepted for a
    /// read request.
    pub(crate) async fn authenticate(
        &self,
        authenticator: &Authenticator,
        session: &Session,
        headers: &HeaderMap,
        is_read: bool,
    ) -> Result<(), HttpLoginError> {
        let required = || HttpLoginError::Unauthorized("authentication required".to_owned());
        self.verify(authenticator, session, &credentials(headers).ok_or_else(required)?, is_read).await
    }

    /// The same for credentials from elsewhere than the `Authorization` header.
    pub(crate) async fn verify(
        &self,
        authenticator: &Authenticator,
        session: &Session,
        Credentials(mechanism, token): &Credentials,
        is_read: bool,
    ) -> Result<(), HttpLoginError> {
        let shown = digest(&SHA256, token).as_ref().to_vec();
        let known = || self.known.lock().unwrap_or_else(PoisonError::into_inner);
        match authenticator.take_once(session, *mechanism, token).await {
            Ok(()) => {
                let (mut known, user) = (known(), session.principal().clone());
                if !known.contains_key(&shown) {
                    // The user's previous credentials may have been revoked.
                    known.retain(|_, (_, other)| *other != user);
                    if known.len() >= MAX_KNOWN {
                        known.clear();
                    }
                }
                known.insert(shown, (Instant::now(), user));
                Ok(())
            }
            Err(LoginError::Refused(message)) => {
                known().remove(&shown);
                Err(HttpLoginError::Unauthorized(message))
            }
            Err(_) => {
                let recent = known().get(&shown).filter(|(at, _)| is_read && at.elapsed() < KNOWN_FOR).cloned();
                let (_, user) = recent.ok_or(HttpLoginError::Unavailable)?;
                session.set_user(user);
                Ok(())
            }
        }
    }
}

fn credentials(headers: &HeaderMap) -> Option<Credentials> {
    let header = headers.get(AUTHORIZATION)?.to_str().ok()?;
    let (scheme, rest) = header.split_once(' ')?;
    if scheme.eq_ignore_ascii_case("bearer") {
        return Some(Credentials::bearer(header));
    }
    let decoded = BASE64_STANDARD.decode(rest.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))?;
    let colon = decoded.iter().position(|byte| *byte == b':')?;
    Some(Credentials::password(&decoded[..colon], &decoded[colon + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_and_tokens_in_headers() {
        let of = |header: &str| {
            credentials(&HeaderMap::from_iter([(AUTHORIZATION, header.parse().unwrap())]))
                .map(|found| (found.0, found.1))
        };
        // Kafka's clients send the same by SASL. A password may have a colon, a user may not.
        assert_eq!(of("Basic YWxpY2U6YTpi"), Some((Mechanism::Plain, b"\0alice\0a:b".to_vec())));
        assert_eq!(of("bearer a.b.c"), Some((Mechanism::OauthBearer, b"n,,\x01auth=bearer a.b.c\x01\x01".to_vec())));
        for wrong in ["Basic", "Basic YWxpY2U=", "Basic ?", "Digest YWxpY2U6YTpi"] {
            assert_eq!(of(wrong), None, "{wrong}");
        }
    }
}
