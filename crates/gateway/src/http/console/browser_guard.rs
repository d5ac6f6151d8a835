//! Keeps other websites from using the console through a visitor's browser.

use std::{net::IpAddr, sync::Arc};

use axum::{
    extract::{Request, State},
    http::{
        HeaderMap, HeaderName, HeaderValue, StatusCode,
        header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, HOST, ORIGIN, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS},
        uri::Authority,
    },
    middleware::Next,
    response::{IntoResponse, Response},
};

use super::{error::ConsoleError, state::Console};

const RESPONSE_HEADERS: [(HeaderName, &str); 5] = [
    (
        CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    ),
    (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (REFERRER_POLICY, "same-origin"),
    (CACHE_CONTROL, "no-store"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
];

pub(super) async fn check(State(console): State<Arc<Console>>, request: Request, next: Next) -> Response {
    // Another site may link to a page, which holds no data.
    let is_api = request.uri().path().starts_with("/console/api/");
    let checked = check_host(&console, request.headers())
        .and_then(|host| if is_api { check_origin(&console, request.headers(), &host) } else { Ok(()) });
    let mut response = match checked {
        Ok(()) => next.run(request).await,
        Err(error) => error.into_response(),
    };
    for (name, value) in RESPONSE_HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

pub(super) fn host(headers: &HeaderMap) -> Option<Authority> {
    Authority::try_from(headers.get(HOST)?.as_bytes()).ok()
}

/// With DNS rebinding, a site points its own name at this address, and the browser then treats both as one origin.
fn check_host(console: &Console, headers: &HeaderMap) -> Result<Authority, ConsoleError> {
    let rejected = |message| ConsoleError::new(StatusCode::FORBIDDEN, "HOST_NOT_ALLOWED", message);
    let authority = host(headers).ok_or_else(|| rejected("the request has no valid Host header".to_owned()))?;
    let name = authority.host().trim_end_matches('.').to_ascii_lowercase();
    let is_allowed = name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
        || name == "localhost"
        || name.ends_with(".localhost")
        || is_listed(console, &name)
        || console
            .shared
            .endpoints
            .listeners
            .iter()
            .any(|listener| listener.advertised().host.eq_ignore_ascii_case(&name));
    if is_allowed {
        Ok(authority)
    } else {
        Err(rejected(format!("host name {name} is not allowed; add it to --console-allowed-hosts")))
    }
}

fn is_listed(console: &Console, name: &str) -> bool {
    console.shared.config.console.console_allowed_hosts.iter().any(|allowed| allowed.eq_ignore_ascii_case(name))
}

/// Browsers send `Sec-Fetch-Site` only to HTTPS and loopback origins, and otherwise `Origin` with every change. A change
/// also needs a method or content type for which they require a CORS preflight, which the console never grants.
fn check_origin(console: &Console, headers: &HeaderMap, host: &Authority) -> Result<(), ConsoleError> {
    let is_same_origin = match (headers.get("sec-fetch-site"), headers.get(ORIGIN)) {
        (Some(site), _) => site == "same-origin" || site == "none",
        (None, Some(origin)) => {
            let origin = origin.to_str().ok().and_then(|origin| origin.split_once("://")?.1.parse::<Authority>().ok());
            // A reverse proxy may have replaced the Host header.
            origin.is_some_and(|origin| {
                origin == *host || (origin.host() != host.host() && is_listed(console, origin.host()))
            })
        }
        (None, None) => true,
    };
    let message =
        "requests from other websites are not allowed; behind a proxy, add its host name to --console-allowed-hosts";
    if is_same_origin { Ok(()) } else { Err(ConsoleError::new(StatusCode::FORBIDDEN, "CROSS_SITE_REQUEST", message)) }
}
