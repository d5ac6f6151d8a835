//! Authenticates API requests, enforces read-only mode and concurrency limits, and audits changes.

use std::{
    net::SocketAddr,
    sync::{Arc, OnceLock},
    time::Duration,
};

use axum::{
    Extension,
    extract::{Request, State},
    http::{HeaderMap, StatusCode, header::AUTHORIZATION},
    middleware::Next,
    response::{IntoResponse, Response},
};
use tokio::time::timeout;
use tracing::info;
use wire::ErrorCode;

use super::{
    error::{ConsoleError, Result},
    extract::read_body,
    sessions,
    state::Console,
};
use crate::{authentication::Session, error::Refusal, operations::Caller};

/// How long a session's credentials count as verified for reads. Every change verifies them again.
const VERIFIED_FOR: Duration = Duration::from_secs(10);
/// How long a request waits for its turn.
pub(super) const QUEUE_TIME: Duration = Duration::from_secs(10);
/// A cursor for 4,096 partitions fits.
const MAX_READ_BODY_BYTES: usize = 1024 * 1024;
const MAX_CHANGE_BODY_BYTES: usize = 16 * 1024 * 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RouteClass {
    Read,
    /// A read that limits its own concurrency.
    LimitedRead,
    Change,
}

/// The authenticated user of a request.
#[derive(Clone)]
pub(super) struct User {
    pub(super) console: Arc<Console>,
    session: Arc<Session>,
    object: Arc<OnceLock<String>>,
}

impl User {
    pub(super) fn anonymous(console: &Arc<Console>, peer: SocketAddr) -> Self {
        let peer = SocketAddr::new(peer.ip().to_canonical(), peer.port());
        let session = Arc::new(Session::new(peer, console.listener.clone(), None));
        Self { console: console.clone(), session, object: Arc::default() }
    }

    /// Accepts an `Authorization` header or a session cookie.
    pub(super) async fn authenticate(
        console: &Arc<Console>,
        peer: SocketAddr,
        headers: &HeaderMap,
        is_read: bool,
    ) -> Result<Self> {
        let user = Self::anonymous(console, peer);
        if !console.requires_login {
            return Ok(user);
        }
        let authenticator = &console.shared.endpoints.authenticator;
        let token = sessions::token(headers).unwrap_or_default();
        let Some(login) = console.sessions.find(token) else {
            if !headers.contains_key(AUTHORIZATION) {
                return Err(ConsoleError::unauthenticated("authentication required"));
            }
            let _permit = timeout(QUEUE_TIME, console.logins.acquire()).await.map_err(|_| busy())?;
            console.login.authenticate(authenticator, &user.session, headers, is_read).await?;
            return Ok(user);
        };
        if is_read && login.verified_at.elapsed() < VERIFIED_FOR {
            user.session.set_user(login.principal);
            return Ok(user);
        }
        let verified = console.login.verify(authenticator, &user.session, &login.credentials, is_read).await;
        match verified.map_err(ConsoleError::from) {
            Ok(()) => console.sessions.mark_verified(token),
            Err(error) if error.is_unauthenticated() => {
                console.sessions.end(token);
                return Err(ConsoleError::unauthenticated("the credentials are no longer valid; log in again"));
            }
            Err(error) => return Err(error),
        }
        Ok(user)
    }

    pub(super) fn caller(&self) -> Caller<'_> {
        Caller {
            shared: &self.console.shared,
            session: &self.session,
            api: "Console",
            unavailable: Refusal::UNAVAILABLE,
            mutation_quota: None,
        }
    }

    /// Describes a change for the audit log. It must not contain passwords or record contents.
    pub(super) fn audit(&self, object: String) {
        self.object.get_or_init(|| object);
    }
}

pub(super) fn busy() -> ConsoleError {
    ConsoleError::unavailable("the console is busy, or PostgreSQL is responding slowly; retry later")
}

pub(super) async fn check(
    State((console, class)): State<(Arc<Console>, RouteClass)>,
    Extension(peer): Extension<SocketAddr>,
    request: Request,
    next: Next,
) -> Result<Response> {
    let response = admit_and_run(&console, class, peer, request, next);
    if class == RouteClass::Change {
        // A timeout would leave the outcome unknown.
        return response.await;
    }
    let query_timeout = Duration::from_millis(console.shared.config.console.console_query_timeout_ms);
    timeout(QUEUE_TIME + query_timeout, response).await.map_err(|_| busy())?
}

async fn admit_and_run(
    console: &Arc<Console>,
    class: RouteClass,
    peer: SocketAddr,
    request: Request,
    next: Next,
) -> Result<Response> {
    let is_change = class == RouteClass::Change;
    let (mut parts, body) = request.into_parts();
    let user = User::authenticate(console, peer, &parts.headers, !is_change).await?;
    if is_change && console.shared.config.console.is_read_only() {
        return Err(ConsoleError::new(
            StatusCode::FORBIDDEN,
            "READ_ONLY",
            "the console is read-only (--console read-only)",
        ));
    }
    if !console.shared.authorizer.is_ready() {
        return Err(ConsoleError::unavailable("ACLs have not been loaded yet; retry later"));
    }
    // Before the request takes its turn, which a slow upload would otherwise hold.
    let body = read_body(body, if is_change { MAX_CHANGE_BODY_BYTES } else { MAX_READ_BODY_BYTES }).await?;
    let permit = match class {
        RouteClass::LimitedRead => None,
        _ => Some(timeout(QUEUE_TIME, console.requests.clone().acquire_owned()).await.map_err(|_| busy())?),
    };
    parts.extensions.insert(user.clone());
    let action = format!("{} {}", parts.method, parts.uri.path());
    // In a task, so that a disconnect neither interrupts a change nor frees the turn while PostgreSQL still works.
    let (sender, response) = tokio::sync::oneshot::channel();
    console.shared.shutdown.spawn(async move {
        let response = tokio::select! {
            response = next.run(Request::from_parts(parts, body.into())) => response,
            () = user.console.shared.shutdown.aborted() => ConsoleError::unavailable("the gateway is shutting down").into_response(),
        };
        drop(permit);
        if is_change {
            let (principal, object, status) = (user.session.principal().to_string(), user.object.get(), response.status().as_u16());
            info!(target: "audit", peer = %user.session.peer, principal, action, object, status, "console change");
        }
        drop(sender.send(response));
    });
    response.await.map_err(|_| ErrorCode::UnknownServerError.into())
}
