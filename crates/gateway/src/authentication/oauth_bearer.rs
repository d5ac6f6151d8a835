//! OAUTHBEARER: the client shows a JSON Web Token that somebody else has issued (RFC 7628, KIP-255, KIP-768; Kafka:
//! `OAuthBearerSaslServer`, `BrokerJwtValidator`).
//!
//! Deliberate difference: who is refused is told so at once, without the one more message of RFC 7628, 3.2.3.

mod claims;
mod keys;
mod signature;
mod token;

use std::fmt::Display;

use serde_json::Value;

use self::{keys::Keys, token::Token};
use super::{
    identity::{Identity, LoginError},
    scram::Step,
};
use crate::config::OauthBearerConfig;

const SEPARATOR: char = '\x01';

/// Judges the tokens.
pub(super) struct OauthBearer {
    config: OauthBearerConfig,
    keys: Option<Keys>,
}

impl OauthBearer {
    pub(super) fn new(config: OauthBearerConfig) -> Self {
        let keys = config.sasl_oauthbearer_jwks_endpoint_url.clone().map(Keys::new);
        Self { config, keys }
    }

    /// The token's unverified subject, or else the authorization ID.
    pub(super) fn claimed_user(&self, message: &[u8]) -> Option<String> {
        let (authorization_id, token) = parse(message)?;
        let claims = token::unverified_claims(token).unwrap_or_default();
        let subject = claims.get(&self.config.sasl_oauthbearer_sub_claim).and_then(Value::as_str);
        Some(subject.unwrap_or(authorization_id).to_owned())
    }

    pub(super) async fn check(&self, message: &[u8]) -> Result<Step, LoginError> {
        let (authorization_id, token) =
            parse(message).ok_or_else(|| refused("the SASL message is malformed or has no bearer token"))?;
        let claims = &match &self.keys {
            Some(keys) => {
                let token = Token::parse(token).map_err(refused)?;
                if !keys.verify(&token).await.map_err(LoginError::Unavailable)? {
                    return Err(refused("the token's signature is invalid or its signing key is unknown"));
                }
                claims::check_signed(&token.claims, &self.config).map_err(refused)?;
                token.claims
            }
            None if self.config.sasl_oauthbearer_unsecured => token::unverified_claims(token).map_err(refused)?,
            None => return Err(refused("no keys are configured to verify the token's signature")),
        };
        let lifetime = claims::lifetime(claims, &self.config).map_err(refused)?;
        claims::check_scope(claims, &self.config).map_err(refused)?;
        let user = claims.get(&self.config.sasl_oauthbearer_sub_claim).and_then(Value::as_str);
        let user = user
            .filter(|user| !user.is_empty())
            .ok_or_else(|| refused("the token's subject claim is missing, empty or not a string"))?;
        if !authorization_id.is_empty() && authorization_id != user {
            return Err(refused(
                "Client requested an authorization id that is different from the token's principal name",
            ));
        }
        Ok(Step::Done { token: String::new(), identity: Identity { lifetime: Some(lifetime), ..user.into() } })
    }
}

/// With the word of RFC 6750, 3.1, by which clients know what it is about.
fn refused(reason: impl Display) -> LoginError {
    LoginError::Refused(format!("Authentication failed: invalid_token: {reason}"))
}

/// The authorization id and the token of `n,[a=ID],^Aauth=Bearer TOKEN^A[NAME=VALUE^A…]^A`.
fn parse(message: &[u8]) -> Option<(&str, &str)> {
    let (head, pairs) = std::str::from_utf8(message).ok()?.split_once(SEPARATOR)?;
    let authorization_id = head.strip_prefix("n,")?.strip_suffix(',')?;
    let authorization_id = if authorization_id.is_empty() { "" } else { authorization_id.strip_prefix("a=")? };
    let credentials = pairs.split(SEPARATOR).find_map(|pair| pair.strip_prefix("auth="))?;
    let (scheme, token) = credentials.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some((authorization_id, token.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clients_message() {
        assert_eq!(parse(b"n,,\x01auth=Bearer a.b.c\x01\x01"), Some(("", "a.b.c")));
        assert_eq!(parse(b"n,a=alice,\x01host=h\x01auth=bearer a.b.c\x01x=y\x01\x01"), Some(("alice", "a.b.c")));
        for wrong in [
            &b"n,,"[..],
            b"n,,\x01\x01",
            b"y,,\x01auth=Bearer t\x01\x01",
            b"n,,\x01auth=Basic t\x01\x01",
            b"n,x,\x01auth=Bearer t\x01\x01",
            b"\xff",
        ] {
            assert_eq!(parse(wrong), None, "{wrong:?}");
        }
    }
}
