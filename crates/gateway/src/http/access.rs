use std::{net::SocketAddr, sync::Arc};

use axum::{
    Extension, Json,
    extract::{Request, State},
    http::{
        HeaderMap, Method, StatusCode,
        header::{ORIGIN, WWW_AUTHENTICATE},
    },
    middleware::Next,
    response::{AppendHeaders, IntoResponse, Response},
};
use serde::Serialize;
use tokio::net::TcpListener;
use tracing::info;

use crate::{
    acl::{Client, Operation, Resource},
    authentication::{HTTP_CHALLENGES, HttpLogin, HttpLoginError, Listener, Session},
    operations::Shared,
};

/// Who may ask for what.
///
/// Where `--http-security-protocol` has SASL, everybody says with each request who he is: by the password that he has for
/// Kafka, or by a token. To look takes DESCRIBE on the cluster, to change something ALTER, if there is an authorizer.
/// Elsewhere everybody may look; and whoever is on this machine may change something if Kafka's clients need not say who they
/// are either.
pub(super) struct Access {
    shared: Arc<Shared>,
    listener: Arc<Listener>,
    login: HttpLogin,
}

/// Why a request is not served, in words.
#[derive(Serialize)]
struct Refused<'w> {
    error: &'w str,
}

/// Lets through who may.
pub(super) async fn check(
    State(access): State<Arc<Access>>,
    Extension(peer): Extension<SocketAddr>,
    request: Request,
    next: Next,
) -> Response {
    let (method, path) = (request.method().clone(), request.uri().path().to_owned());
    match access.admit(peer, request.headers(), &method, &path).await {
        Ok(()) => next.run(request).await,
        Err(refusal) => refusal,
    }
}

impl Access {
    pub(super) fn new(socket: &TcpListener, shared: Arc<Shared>) -> Self {
        let protocol = shared.config.http_security_protocol;
        let address = socket.local_addr().unwrap_or(shared.config.http_listen);
        let listener = Listener::new("HTTP".to_owned(), protocol, address.into(), None);
        Self { shared, listener, login: HttpLogin::default() }
    }

    async fn admit(&self, peer: SocketAddr, headers: &HeaderMap, method: &Method, path: &str) -> Result<(), Response> {
        let (shared, session) = (&self.shared, Session::new(peer, self.listener.clone(), None));
        let is_look = method.is_safe();
        if self.listener.protocol.has_sasl() {
            self.login
                .authenticate(&shared.endpoints.authenticator, &session, headers, is_look)
                .await
                .map_err(login_failed)?;
        } else if is_look {
            return Ok(());
        } else if !peer.ip().to_canonical().is_loopback()
            || shared
                .endpoints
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
        // Prevents cross-site request forgery: any web page can make a browser send a request with the user's credentials.
        if !is_look && headers.contains_key(ORIGIN) {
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

fn login_failed(error: HttpLoginError) -> Response {
    match error {
        HttpLoginError::Unauthorized(_) => {
            let challenges = AppendHeaders(HTTP_CHALLENGES.map(|scheme| (WWW_AUTHENTICATE, scheme)));
            (challenges, refuse(StatusCode::UNAUTHORIZED, error.message())).into_response()
        }
        HttpLoginError::Unavailable => refuse(StatusCode::SERVICE_UNAVAILABLE, error.message()),
    }
}

pub(super) fn refuse(status: StatusCode, words: &str) -> Response {
    (status, Json(Refused { error: words })).into_response()
}
