//! Login and logout.

use std::{net::SocketAddr, sync::Arc};

use axum::{
    Extension, Json,
    extract::{FromRequest, Request, State},
    http::{HeaderMap, StatusCode, header::SET_COOKIE},
    response::{IntoResponse, Response},
};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::timeout;
use tracing::info;

use crate::{
    acl::{Operation, Resource},
    authentication::Credentials,
    http::console::{
        access::{QUEUE_TIME, User, busy},
        error::{ConsoleError, Result},
        extract::{Body, Reply, read_body},
        sessions,
        state::Console,
    },
};

const MAX_LOGIN_BYTES: usize = 64 * 1024;

#[derive(Deserialize)]
struct Login {
    #[serde(default)]
    user: String,
    #[serde(default)]
    password: String,
    token: Option<String>,
}

pub(super) async fn describe(
    State(console): State<Arc<Console>>,
    Extension(peer): Extension<SocketAddr>,
    headers: HeaderMap,
) -> Reply {
    match User::authenticate(&console, peer, &headers, true).await {
        Ok(user) => Ok(session_json(&console, Some(&user))),
        Err(error) if error.is_unauthenticated() => Ok(session_json(&console, None)),
        Err(error) => Err(error),
    }
}

pub(super) async fn log_in(
    State(console): State<Arc<Console>>,
    Extension(peer): Extension<SocketAddr>,
    request: Request,
) -> Result<Response> {
    let (parts, body) = request.into_parts();
    let (headers, body) = (parts.headers.clone(), read_body(body, MAX_LOGIN_BYTES).await?);
    let Body::<Login>(login) = Body::from_request(Request::from_parts(parts, body.into()), &()).await?;
    if !console.requires_login {
        return Err(ConsoleError::invalid("this console needs no login"));
    }
    let credentials = match login.token {
        Some(token) => Credentials::bearer(&format!("Bearer {}", token.trim())),
        None => Credentials::password(login.user.as_bytes(), login.password.as_bytes()),
    };
    let user = User::anonymous(&console, peer);
    let session = user.caller().session;
    let _permit = timeout(QUEUE_TIME, console.logins.acquire()).await.map_err(|_| busy())?;
    console.login.verify(&console.shared.endpoints.authenticator, session, &credentials, false).await?;
    info!(target: "audit", peer = %session.peer, principal = session.principal().to_string(), "console login");
    console.sessions.end(sessions::token(&headers).unwrap_or_default());
    let token = console.sessions.start(credentials, session.principal().clone());
    let cookie = sessions::set_cookie(&headers, Some(&token), console.listener.protocol.has_tls());
    Ok(([(SET_COOKIE, cookie)], session_json(&console, Some(&user))).into_response())
}

pub(super) async fn log_out(State(console): State<Arc<Console>>, headers: HeaderMap) -> Response {
    console.sessions.end(sessions::token(&headers).unwrap_or_default());
    let cookie = sessions::set_cookie(&headers, None, console.listener.protocol.has_tls());
    (StatusCode::NO_CONTENT, [(SET_COOKIE, cookie)]).into_response()
}

fn session_json(console: &Console, user: Option<&User>) -> Json<Value> {
    let config = &console.shared.config;
    let is_allowed =
        |operation| user.is_some_and(|user| user.caller().client().is_allowed(operation, Resource::Cluster));
    let permissions = [("describe", Operation::Describe), ("alter", Operation::Alter)];
    Json(json!({
        "user": user.filter(|_| console.requires_login).map(|user| user.caller().session.principal().name()),
        "login_required": console.requires_login,
        "accepts_tokens": config.enables_oauth_bearer(),
        "read_only": config.console.is_read_only(),
        "acls_enabled": console.shared.authorizer.is_on(),
        "version": env!("CARGO_PKG_VERSION"),
        "node_id": config.node_id,
        "permissions": Value::from_iter(permissions.into_iter().filter(|(_, operation)| is_allowed(*operation)).map(|(name, _)| name)),
    }))
}
