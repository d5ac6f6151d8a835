use std::{
    collections::BTreeMap,
    net::IpAddr,
    time::{Duration, Instant},
};

use store::Security;
use tokio::time::sleep;
use tracing::{info, warn};

use super::{
    delegation_tokens::DelegationTokens,
    identity::{Identity, LoginError},
    oauth_bearer::OauthBearer,
    plain,
    scram::{self, Challenge, Step},
};
use crate::{
    authentication::{Principal, Session},
    config::{Mechanism, Passwords, PasswordsOf, ServerConfig},
    runtime::log_limit::{LogLimit, shortened},
};

/// Until somebody who was refused is told so (Kafka: `connection.failed.authentication.delay.ms`).
const REFUSAL_DELAY: Duration = Duration::from_millis(100);

/// Failures that are logged per client address and minute. Each of them has another user.
const LOGGED_FAILURES: u32 = 10;

/// Judges the tokens of clients.
pub(crate) struct Authenticator {
    security: Security,
    plain_passwords: PasswordsOf,
    /// By listener name, for the listeners that have their own PLAIN users.
    plain_users: BTreeMap<String, Passwords>,
    oauth_bearer: OauthBearer,
    pub(crate) delegation_tokens: DelegationTokens,
    /// Until a client has to log in again; 0: never.
    lifetime: Duration,
    log_limit: LogLimit,
    failures_by_address: LogLimit,
    failures_by_user: LogLimit<(IpAddr, Option<String>)>,
}

/// The answer to a token.
pub(crate) struct Answer {
    pub(crate) token: String,
    /// Until the client has to log in again; 0: never, or not yet known.
    pub(crate) lifetime: Duration,
}

impl std::fmt::Debug for Authenticator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Authenticator").field("lifetime", &self.lifetime).finish_non_exhaustive()
    }
}

impl Authenticator {
    pub(crate) fn new(server: &ServerConfig, security: Security) -> Self {
        let config = &server.sasl;
        let listeners = server.listener_security.iter();
        let plain_users = listeners.filter_map(|(name, own)| Some((name.clone(), own.plain_users.clone()?))).collect();
        let lifetime = Duration::from_millis(config.connections_max_reauth_ms);
        let oauth_bearer = OauthBearer::new(config.oauth_bearer.clone());
        let delegation_tokens = DelegationTokens::new(&config.delegation_tokens);
        Self {
            security,
            plain_passwords: config.sasl_plain_passwords,
            plain_users,
            oauth_bearer,
            delegation_tokens,
            lifetime,
            log_limit: LogLimit::default(),
            failures_by_address: LogLimit::per_minute(LOGGED_FAILURES),
            failures_by_user: LogLimit::default(),
        }
    }

    /// Takes a client's token. After an error the client is refused for good.
    pub(crate) async fn answer(&self, session: &Session, token: &[u8]) -> Result<Answer, LoginError> {
        let exchange = session.login.lock().exchange.take();
        let Some((mechanism, challenge)) = exchange else {
            return Err(LoginError::NoHandshake);
        };
        match self.step(session, mechanism, challenge, token).await? {
            Step::Challenge(token, challenge) => {
                session.login.lock().exchange = Some((mechanism, Some(challenge)));
                Ok(Answer { token, lifetime: Duration::ZERO })
            }
            Step::Done { token, identity } => {
                let configured = Some(self.lifetime).filter(|lifetime| !lifetime.is_zero());
                let lifetime = [identity.lifetime, configured].into_iter().flatten().min();
                Self::let_in(session, mechanism, &identity, lifetime);
                Ok(Answer { token, lifetime: lifetime.unwrap_or_default() })
            }
        }
    }

    /// Takes a password (PLAIN) or a token (OAUTHBEARER) that came with a single request, and counts for it alone.
    pub(crate) async fn take_once(
        &self,
        session: &Session,
        mechanism: Mechanism,
        token: &[u8],
    ) -> Result<(), LoginError> {
        self.step(session, mechanism, None, token).await.map(drop)
    }

    /// Rejects a client whose handshake names a mechanism that is unknown or not enabled.
    pub(crate) fn reject_mechanism(&self, session: &Session, requested: &str) {
        session.login.refuse();
        if self.log_limit.allows(session.peer.ip()) {
            // SASL mechanism names have at most 20 characters (RFC 4422).
            let mechanism: String = requested.chars().take(20).collect();
            warn!(
                target: "audit", peer = %session.peer, listener = session.listener.name, mechanism,
                "authentication failed: the SASL mechanism is not enabled; change the client's sasl.mechanism or \
                 --sasl-enabled-mechanisms"
            );
        }
    }

    /// Who is refused has to wait for it, and stands in the audit log.
    async fn step(
        &self,
        session: &Session,
        mechanism: Mechanism,
        challenge: Option<Box<Challenge>>,
        token: &[u8],
    ) -> Result<Step, LoginError> {
        // The step consumes the challenge, which has the user.
        let scram_user = challenge.as_deref().and_then(|challenge| scram::claimed_user(Some(challenge), token));
        let step = match changed_mechanism(session, mechanism) {
            Some(refusal) => Err(refusal),
            None => match mechanism {
                Mechanism::Plain => {
                    let users = self.plain_users.get(&session.listener.name);
                    plain::check(&self.security, self.plain_passwords, users, token).await
                }
                Mechanism::OauthBearer => self.oauth_bearer.check(token).await,
                Mechanism::ScramSha256 | Mechanism::ScramSha512 => {
                    scram::step(&self.security, &self.delegation_tokens, mechanism, challenge, token).await
                }
            },
        };
        let step = step.and_then(|step| keep_user(session, step));
        if let Err(error) = &step {
            session.login.refuse();
            let user = match mechanism {
                Mechanism::Plain => plain::claimed_user(token),
                Mechanism::OauthBearer => self.oauth_bearer.claimed_user(token),
                Mechanism::ScramSha256 | Mechanism::ScramSha512 => {
                    scram_user.or_else(|| scram::claimed_user(None, token))
                }
            };
            self.log_failure(session, mechanism, user.as_deref(), error);
            sleep(REFUSAL_DELAY).await;
        }
        step
    }

    fn log_failure(&self, session: &Session, mechanism: Mechanism, user: Option<&str>, error: &LoginError) {
        let (peer, listener, mechanism) = (session.peer, session.listener.name.as_str(), mechanism.name());
        let user = user.filter(|user| !user.is_empty()).map(shortened);
        if !self.failures_by_address.is_exhausted(&peer.ip())
            && let Some(suppressed) = self.failures_by_user.admit((peer.ip(), user.clone()))
            && self.failures_by_address.allows(peer.ip())
        {
            warn!(
                target: "audit", %peer, listener, mechanism, user, error = shortened(&error.to_string()),
                suppressed = (suppressed > 0).then_some(suppressed),
                "authentication failed (logged at most once per minute per client address and user)"
            );
        }
    }

    fn let_in(session: &Session, mechanism: Mechanism, identity: &Identity, lifetime: Option<Duration>) {
        let mut state = session.login.lock();
        let is_first = state.mechanism.replace(mechanism).is_none();
        state.has_delegation_token = identity.has_delegation_token;
        state.expires = lifetime.and_then(|lifetime| Instant::now().checked_add(lifetime));
        drop(state);
        if is_first {
            let (peer, listener, mechanism) = (session.peer, session.listener.name.as_str(), mechanism.name());
            let Identity { user, has_delegation_token, .. } = identity;
            info!(target: "audit", %peer, listener, mechanism, user, has_delegation_token, "authentication succeeded");
        }
    }
}

/// Who a client is does not change.
fn keep_user(session: &Session, step: Step) -> Result<Step, LoginError> {
    match step {
        Step::Done { identity, .. } if !session.set_user(principal(&identity)) => {
            let (before, user) = (session.principal(), identity.user);
            let words = format!("Cannot change principals during re-authentication from {before} to User:{user}");
            Err(LoginError::Refused(words))
        }
        step => Ok(step),
    }
}

fn principal(identity: &Identity) -> Principal {
    let name = identity.user.clone();
    if identity.acts_as_role { Principal::of_role(name) } else { name.into() }
}

fn changed_mechanism(session: &Session, mechanism: Mechanism) -> Option<LoginError> {
    let first = session.login.lock().mechanism.filter(|first| *first != mechanism)?;
    Some(LoginError::Refused(format!(
        "SASL mechanism '{}' requested by client is not supported for re-authentication of mechanism '{}'",
        mechanism.name(),
        first.name()
    )))
}
