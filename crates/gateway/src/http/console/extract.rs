//! Query parameters and JSON bodies, with errors in the API's format.

use std::time::Duration;

use axum::{
    Json,
    body::{Body as HttpBody, Bytes, to_bytes},
    extract::{FromRequest, FromRequestParts, Query, Request},
    http::{HeaderMap, StatusCode, header::CONTENT_TYPE, request::Parts},
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::time::timeout;
use wire::ErrorCode;

use super::error::{ConsoleError, Result};
use crate::{
    operations::{ListRequest, Listing},
    parsing::untrusted_json,
};

const BODY_TIME: Duration = Duration::from_secs(30);
const DEFAULT_LIMIT: u32 = 50;
const MAX_LIMIT: u32 = 500;

/// The result of a handler with a JSON response.
pub(super) type Reply = Result<Json<Value>>;

pub(super) struct Params<T>(pub(super) T);

/// A JSON body that [`read_body`] has limited.
pub(super) struct Body<T>(pub(super) T);

#[derive(Deserialize)]
pub(super) struct Named {
    pub(super) name: String,
}

/// A 64-bit integer in a string, because JavaScript's numbers are exact only up to 2^53.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Int64(pub(super) i64);

impl TryFrom<String> for Int64 {
    type Error = &'static str;

    fn try_from(text: String) -> std::result::Result<Self, Self::Error> {
        text.parse().map(Self).map_err(|_| "expected a 64-bit integer in a string")
    }
}

impl<S: Send + Sync, T: DeserializeOwned> FromRequestParts<S> for Params<T> {
    type Rejection = ConsoleError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        Query::try_from_uri(&parts.uri)
            .map(|Query(params)| Self(params))
            .map_err(|error| ConsoleError::invalid(error.body_text()))
    }
}

#[derive(Deserialize)]
struct ListParams {
    #[serde(default)]
    search: String,
    #[serde(default)]
    skip: u32,
    limit: Option<u32>,
}

pub(super) struct List(pub(super) ListRequest);

impl<S: Send + Sync> FromRequestParts<S> for List {
    type Rejection = ConsoleError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self> {
        let Params(ListParams { search, skip, limit }) = Params::from_request_parts(parts, state).await?;
        match limit.unwrap_or(DEFAULT_LIMIT) {
            limit @ 1..=MAX_LIMIT => Ok(Self(ListRequest::new(&search, skip, limit))),
            _ => Err(ConsoleError::invalid(format!("limit must be from 1 to {MAX_LIMIT}"))),
        }
    }
}

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Body<T> {
    type Rejection = ConsoleError;

    async fn from_request(request: Request, _: &S) -> Result<Self> {
        require_json(request.headers())?;
        let bytes = read_body(request.into_body(), usize::MAX).await?;
        untrusted_json::from_slice(&bytes)
            .map(Self)
            .map_err(|error| ConsoleError::invalid(format!("invalid request body: {error}")))
    }
}

/// Another site's form can send only other content types.
fn require_json(headers: &HeaderMap) -> Result<()> {
    let media_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
    if media_type.is_some_and(|name| name.trim().eq_ignore_ascii_case("application/json")) {
        return Ok(());
    }
    Err(ConsoleError::new(
        StatusCode::UNSUPPORTED_MEDIA_TYPE,
        ErrorCode::InvalidRequest.name(),
        "Content-Type must be application/json",
    ))
}

pub(super) async fn read_body(body: HttpBody, max_bytes: usize) -> Result<Bytes> {
    let too_large = |_| {
        let message = format!("the request body is incomplete or larger than {max_bytes} bytes");
        ConsoleError::new(StatusCode::PAYLOAD_TOO_LARGE, ErrorCode::MessageTooLarge.name(), message)
    };
    let received = timeout(BODY_TIME, to_bytes(body, max_bytes)).await;
    received.map_err(|_| ConsoleError::invalid("timed out waiting for the request body"))?.map_err(too_large)
}

pub(super) fn page_json<T>(Listing { total, items }: Listing<T>, item_json: impl Fn(&T) -> Value) -> Json<Value> {
    Json(json!({"total": total, "items": Value::from_iter(items.iter().map(item_json))}))
}
