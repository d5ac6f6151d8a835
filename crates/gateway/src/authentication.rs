//! Who clients are, where a listener asks them by SASL (api.md 3.1; Kafka: `SaslServerAuthenticator`).
//!
//! A client names a mechanism (SaslHandshake) and then sends tokens (SaslAuthenticate, or bare ones after version 0 of the
//! handshake) until it is somebody or refused. It may do so again on the same connection (KIP-368), as the same user.
//! Until then its connection takes nothing else (`server::connection::requests`).
//!
//! Users are those with a password in the database, with a token of somebody whom the gateway believes, or with one that
//! another user has asked for. Who has no password is asked for one all the same, and told what everybody is told whose
//! password is wrong, after as much work.

mod authenticator;
mod delegation_tokens;
mod http;
mod identity;
mod login;
mod oauth_bearer;
mod plain;
mod scram;
mod scram_mechanism;
mod session;

pub use self::scram_mechanism::{DEFAULT_ITERATIONS, ITERATIONS, ScramMechanism};
pub(crate) use self::{
    authenticator::Authenticator,
    http::{CHALLENGES as HTTP_CHALLENGES, Credentials, HttpLogin, HttpLoginError},
    identity::LoginError,
    login::Login,
    session::{Listener, Principal, Session},
};
