use std::{
    collections::HashMap,
    net::SocketAddr,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use axum::{
    Extension, Json,
    extract::{Request, State},
    http::{
        HeaderMap, Method, StatusCode,
        header::{AUTHORIZATION, ORIGIN, WWW_AUTHENTICATE},
    },
    middleware::Next,
    response::{AppendHeaders, IntoResponse, Response},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use ring::digest::{SHA256, digest};
use serde::Serialize;
use tokio::net::TcpListener;
use tracing::info;

use crate::{
    acl::{Client, Operation, Resource},
    authentication::LoginError,
    config::Mechanism,
    context::Shared,
    session::{Listener, Session},
};

/// Logins that are remembered; whoever watches does it with few.
const MAX_KNOWN: usize = 100;

/// Since when a login may have been for the last time: the password may be another one by now.
const KNOWN_FOR: Duration = Duration::from_secs(600);

/// Who may ask for what.
///
/// Where `--http-security-protocol` has SASL, everybody says with each request who he is: by the password that he has for
/// Kafka, or by a token. To look takes DESCRIBE on the cluster, to change something ALTER, if there is an authorizer.
/// Elsewhere everybody may look; and whoever is on this machine may change something if Kafka's clients need not say who they
/// are either.
pub(super) struct Access {
    shared: Arc<Shared>,
    listener: Arc<Listener>,
    /// Who has logged in, by a digest of what he has shown. He may look while Postgres cannot say who he is.
    known: Mutex<HashMap<Vec<u8>, (Instant, String)>>,
}

/// Why a request is not served, in words.
#[derive(Serialize)]
struct Refused<'w> {
    error: &'w str,
}

/// Mechanism and token, as SASL has them.
type Credentials = (Mechanism, Vec<u8>);

/// Lets through who may.
pub(super) async fn check(
    State(access): State<Arc<Access>>,
    Extension(peer): Extension<SocketAddr>,
    request: Request,
    next: Next,
) -> Response {
    let (method, path) = (request.method().clone(), request.uri().path().to_owned());
    let credentials = credentials(request.headers());
    // A page in somebody's browser asks in his name, and he does not know.
    let is_from_page = request.headers().contains_key(ORIGIN);
    match access.admit(peer, credentials, &method, &path, is_from_page).await {
        Ok(()) => next.run(request).await,
        Err(refusal) => refusal,
    }
}

impl Access {
    pub(super) fn new(socket: &TcpListener, shared: Arc<Shared>) -> Self {
        let protocol = shared.config.http_security_protocol;
        let address = socket.local_addr().unwrap_or(shared.config.http_listen);
        let listener = Listener::new("HTTP".to_owned(), protocol, address.into(), None);
        Self { shared, listener, known: Mutex::default() }
    }

    /// Makes the session that of who shows this password or token.
    async fn log_in(&self, session: &Session, (mechanism, token): Credentials, is_look: bool) -> Result<(), Response> {
        let shown = digest(&SHA256, &token).as_ref().to_vec();
        let known = || self.known.lock().unwrap_or_else(PoisonError::into_inner);
        match self.shared.authenticator.take_once(session, mechanism, &token).await {
            Ok(()) => {
                let mut known = known();
                if known.len() >= MAX_KNOWN {
                    known.clear();
                }
                let user = session.principal().name().to_owned();
                // What he has shown before counts no more.
                known.retain(|_, (_, other)| *other != user);
                known.insert(shown, (Instant::now(), user));
                Ok(())
            }
            Err(LoginError::Refused(words)) => {
                known().remove(&shown);
                Err(unauthorized(&words))
            }
            Err(_) => {
                let user = known().get(&shown).filter(|(at, _)| is_look && at.elapsed() < KNOWN_FOR).cloned();
                let message = "authentication is temporarily unavailable; retry later";
                let user = user.ok_or_else(|| refuse(StatusCode::SERVICE_UNAVAILABLE, message))?;
                session.set_user(user.1.into());
                Ok(())
            }
        }
    }

    async fn admit(
        &self,
        peer: SocketAddr,
        credentials: Option<Credentials>,
        method: &Method,
        path: &str,
        is_from_page: bool,
    ) -> Result<(), Response> {
        let (shared, session) = (&self.shared, Session::new(peer, self.listener.clone(), None));
        let is_look = method.is_safe();
        if self.listener.protocol.has_sasl() {
            let credentials = credentials.ok_or_else(|| unauthorized("authentication required"))?;
            self.log_in(&session, credentials, is_look).await?;
        } else if is_look {
            return Ok(());
        } else if !peer.ip().to_canonical().is_loopback()
            || shared
                .listeners
                .iter()
                .any(|listener| shared.config.requires_authentication(&listener.name, listener.protocol))
        {
            let words = "write requests require authentication, which is disabled on the HTTP port; start the gateway \
                with --http-security-protocol SASL_SSL";
            return Err(refuse(StatusCode::FORBIDDEN, words));
        }
        if !shared.authorizer.is_ready() {
            return Err(refuse(StatusCode::SERVICE_UNAVAILABLE, "ACLs have not been loaded yet; retry later"));
        }
        if !is_look && is_from_page {
            let message = "write requests from a browser (with an Origin header) are not allowed";
            return Err(refuse(StatusCode::FORBIDDEN, message));
        }
        let operation = if is_look { Operation::Describe } else { Operation::Alter };
        let client = Client { authorizer: &shared.authorizer, session: &session, api: "HTTP" };
        client.authorize(operation, Resource::Cluster).map_err(|code| refuse(StatusCode::FORBIDDEN, code.message()))?;
        if !is_look {
            info!(target: "audit", %peer, principal = %session.principal(), %method, path,
                "HTTP write request authorized");
        }
        Ok(())
    }
}

/// Of `Authorization: Basic …` and `Authorization: Bearer …` (RFC 7617, RFC 6750).
fn credentials(headers: &HeaderMap) -> Option<Credentials> {
    let header = headers.get(AUTHORIZATION)?.to_str().ok()?;
    let (scheme, rest) = header.split_once(' ')?;
    if scheme.eq_ignore_ascii_case("bearer") {
        return Some((Mechanism::OauthBearer, format!("n,,\x01auth={header}\x01\x01").into_bytes()));
    }
    let decoded = BASE64_STANDARD.decode(rest.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))?;
    let colon = decoded.iter().position(|byte| *byte == b':')?;
    Some((Mechanism::Plain, [b"\0", &decoded[..colon], b"\0", &decoded[colon + 1..]].concat()))
}

fn unauthorized(words: &str) -> Response {
    let schemes = [r#"Basic realm="pgqueue-gateway", charset="UTF-8""#, r#"Bearer realm="pgqueue-gateway""#];
    let asked = AppendHeaders(schemes.map(|scheme| (WWW_AUTHENTICATE, scheme)));
    (asked, refuse(StatusCode::UNAUTHORIZED, words)).into_response()
}

pub(super) fn refuse(status: StatusCode, words: &str) -> Response {
    (status, Json(Refused { error: words })).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_and_tokens_in_headers() {
        let of = |header: &str| credentials(&HeaderMap::from_iter([(AUTHORIZATION, header.parse().unwrap())]));
        // Kafka's clients send the same by SASL. A password may have a colon, a user may not.
        assert_eq!(of("Basic YWxpY2U6YTpi"), Some((Mechanism::Plain, b"\0alice\0a:b".to_vec())));
        assert_eq!(of("bearer a.b.c"), Some((Mechanism::OauthBearer, b"n,,\x01auth=bearer a.b.c\x01\x01".to_vec())));
        for wrong in ["Basic", "Basic YWxpY2U=", "Basic ?", "Digest YWxpY2U6YTpi"] {
            assert_eq!(of(wrong), None, "{wrong}");
        }
    }
}
