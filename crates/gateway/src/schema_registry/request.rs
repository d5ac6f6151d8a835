//! An authenticated request and its JSON body.

use std::time::Duration;

use axum::{
    body::{Body, HttpBody},
    http::{header::CONTENT_TYPE, request::Parts},
};
use futures::StreamExt;
use registry::{
    Code, Registry, Result,
    name::{DEFAULT_CONTEXT, quoted},
};
use serde::de::DeserializeOwned;
use serde_json::error::Category;
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::timeout,
};

use super::{query::Query, response::MEDIA_TYPES};
use crate::{authentication::Session, operations::Shared, parsing::untrusted_json};

/// Allows for the escapes in a schema of the maximum size.
const MAX_BODY_BYTES: usize = 5 << 20;
/// An oversized body is discarded up to this size, because most clients read no response until they have sent it.
const MAX_DISCARDED_BYTES: usize = 128 << 20;
/// Smaller bodies need no reservation, and are parsed on the connection's thread.
const SMALL_BODY_BYTES: usize = 64 << 10;
const BODY_MEMORY_BYTES: usize = 64 << 20;
const BODY_TIME: Duration = Duration::from_secs(30);

/// Limits the total size of the large bodies of running requests.
pub(super) struct BodyMemory(Semaphore);

impl BodyMemory {
    pub(super) fn new() -> Self {
        Self(Semaphore::new(BODY_MEMORY_BYTES))
    }
}

pub(super) struct Call<'r> {
    pub(super) shared: &'r Shared,
    pub(super) registry: &'r Registry,
    pub(super) session: Session,
    pub(super) head: &'r Parts,
    pub(super) query: Query<'r>,
    /// The context of the path's `/contexts/NAME` prefix, if it has one.
    pub(super) path_context: Option<String>,
    /// Applies if the query has no `format`.
    pub(super) default_format: Option<&'static str>,
    body_memory: &'r BodyMemory,
    reservation: Option<SemaphorePermit<'r>>,
}

impl<'r> Call<'r> {
    pub(super) fn new(shared: &'r Shared, session: Session, head: &'r Parts, body_memory: &'r BodyMemory) -> Self {
        let query = Query::new(head.uri.query());
        Self {
            shared,
            registry: &shared.registry,
            session,
            head,
            query,
            path_context: None,
            default_format: None,
            body_memory,
            reservation: None,
        }
    }

    /// The context of unqualified subjects.
    pub(super) fn context(&self) -> &str {
        self.path_context.as_deref().unwrap_or(DEFAULT_CONTEXT)
    }

    /// `invalid` is the error code for well-formed JSON with a wrong member.
    pub(super) async fn json<T: DeserializeOwned + Send + 'static>(&mut self, body: Body, invalid: Code) -> Result<T> {
        self.check_content_type()?;
        let timed_out = |_| Code::RequestTimeout.error("The request body did not arrive in time");
        let bytes = timeout(BODY_TIME, self.read(body)).await.map_err(timed_out)??;
        let is_small = bytes.len() <= SMALL_BODY_BYTES;
        let parse = move || {
            untrusted_json::from_slice(bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes)).map_err(|error| {
                let code = if error.classify() == Category::Data { invalid } else { Code::BadRequest };
                code.error(format!("Invalid request body: {}", error.to_string().chars().take(300).collect::<String>()))
            })
        };
        if is_small { parse() } else { self.registry.run_for_api(parse).await }
    }

    fn check_content_type(&self) -> Result<()> {
        let Some(header) = self.head.headers.get(CONTENT_TYPE) else { return Ok(()) };
        let header = String::from_utf8_lossy(header.as_bytes());
        let name = header.split([';', ',']).next().unwrap_or_default().trim();
        if MEDIA_TYPES.iter().chain(&["application/octet-stream"]).any(|known| known.eq_ignore_ascii_case(name)) {
            return Ok(());
        }
        Err(Code::UnsupportedMediaType.error(format!(
            "Unsupported Content-Type {}; use {}",
            quoted(name),
            MEDIA_TYPES[0]
        )))
    }

    async fn read(&mut self, body: Body) -> Result<Vec<u8>> {
        let expected =
            body.size_hint().upper().map_or(MAX_BODY_BYTES, |bytes| usize::try_from(bytes).unwrap_or(usize::MAX));
        let (mut chunks, mut bytes, mut received) = (body.into_data_stream(), Vec::new(), 0);
        while expected <= MAX_DISCARDED_BYTES
            && received <= MAX_DISCARDED_BYTES
            && let Some(chunk) = chunks.next().await
        {
            let chunk =
                chunk.map_err(|error| Code::BadRequest.error(format!("Cannot read the request body: {error}")))?;
            received += chunk.len();
            if expected.max(received) > MAX_BODY_BYTES {
                continue;
            }
            if received > SMALL_BODY_BYTES && self.reservation.is_none() {
                self.reservation = self.body_memory.0.acquire_many(expected as u32).await.ok();
            }
            bytes.extend_from_slice(&chunk);
        }
        if expected.max(received) > MAX_BODY_BYTES {
            return Err(
                Code::RequestTooLarge.error(format!("The request body exceeds the maximum of {MAX_BODY_BYTES} bytes"))
            );
        }
        Ok(bytes)
    }
}
