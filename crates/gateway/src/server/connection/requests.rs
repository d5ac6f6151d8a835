//! The read half: frames from the socket become requests on the queue.
//!
//! A request that may change the session is answered before the next one is read. So whatever a session is
//! asked about a request holds when the request is accepted, and not only when it has its turn.

use std::{fmt::Display, future::ready, sync::Arc, time::Instant};

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::ApiKey;
use tokio::{
    io::{AsyncRead, AsyncReadExt, BufReader},
    sync::{mpsc, oneshot},
    time::timeout,
};
use tracing::{Instrument, Span};
use wire::{FrameHead, FrameLimits, RequestHeader};

use super::{
    pace::Pace,
    span,
    state::{Connection, Pending},
};
use crate::{
    api::{self, Api, Kind, Reply, RequestContext, api_versions},
    config::LimitsConfig,
    net::budget::{AnswerMemory, Arriving, Evicted},
    quotas::Usage,
};

/// Read buffer of a connection: most requests fit, a large body bypasses it.
const READ_BUFFER: usize = 8 * 1024;
/// Memory taken for a body before its bytes have arrived; the rest is taken as it fills, so that
/// claiming a large frame costs the client its bytes.
const FIRST_BODY_BYTES: usize = 64 * 1024;

/// Frames of clients that have not logged in: an ApiVersions request, or a token.
const BEFORE_LOGIN: FrameLimits = FrameLimits { produce: 64 * 1024, other: 64 * 1024 };

fn frame_limits(limits: &LimitsConfig) -> FrameLimits {
    FrameLimits { produce: limits.max_request_bytes as usize, other: limits.max_other_request_bytes as usize }
}

/// Why no further request is read.
pub(super) enum End {
    /// The client closed the connection, or it broke.
    Gone,
    /// Bytes that no Kafka client sends, or a request that is not served.
    Refused(String),
    Idle,
    Draining,
    /// Other gateways may do what this one can not.
    CutOff,
    /// The client may be waiting for a group coordinator that has left the cluster.
    StalledLookup,
}

pub(super) struct Requests<'c, R> {
    connection: &'c Connection,
    input: BufReader<R>,
}

impl<'c, R: AsyncRead + Unpin> Requests<'c, R> {
    pub(super) fn new(connection: &'c Connection, input: R) -> Self {
        Self { connection, input: BufReader::with_capacity(READ_BUFFER, input) }
    }

    /// Reads until there is nothing more to read, or to be read.
    pub(super) async fn read(mut self, queue: mpsc::Sender<Box<Pending>>) -> End {
        loop {
            let Ok(slot) = queue.reserve().await else { return End::Gone };
            let mut request = match self.next().await {
                Ok(request) => Box::new(request),
                Err(end) => return end,
            };
            if request.api.kind != Kind::Session {
                slot.send(request);
                continue;
            }
            let (answered, is_answered) = oneshot::channel();
            request.answered = Some(answered);
            slot.send(request);
            let _ = is_answered.await;
        }
    }

    async fn next(&mut self) -> Result<Pending, End> {
        let Connection { session, shared, activity, mute, .. } = self.connection;
        let mut head = [0; 8];
        let mut size = [0; 4];
        self.input.read_exact(&mut size).await.map_err(|_| End::Gone)?;
        activity.touch();
        mute.is_over().await;
        head[..4].copy_from_slice(&size);
        let is_known = !session.is_unauthenticated();
        let limits = if is_known { frame_limits(&shared.config.limits) } else { BEFORE_LOGIN };
        // Before more is waited for: a stranger may never send it.
        limits.check_size(size).map_err(|error| stranger(&head, &error))?;
        if session.login.expects_bare_token() {
            return self.bare_token(u32::from_be_bytes(size) as usize).await;
        }
        self.input.read_exact(&mut head[4..]).await.map_err(|_| End::Gone)?;
        let frame = FrameHead::parse(&head).map_err(|error| stranger(&head, &error))?;
        let size = limits.check(&frame).map_err(|error| stranger(&head, &error))?;
        let Some(api) = api::find(frame.api_key) else {
            return Err(stranger(&head, &format!("unsupported API key {}", frame.api_key)));
        };
        if api.kind != Kind::Session && (!is_known || session.login.is_expired()) {
            return Err(End::Refused(format!(
                "{} request from a client that has not authenticated or whose SASL session has expired; check the \
                 client's security.protocol and SASL settings",
                api.name
            )));
        }
        if api.kind != Kind::Session && !shared.authorizer.is_ready() {
            return Err(End::Refused("the gateway has not loaded the ACLs from PostgreSQL yet".to_owned()));
        }
        if api.key == ApiKey::Metadata as i16 || api.key == ApiKey::DescribeCluster as i16 {
            // A client that gets different broker lists from different gateways drops connections with their requests.
            shared.membership.joined().await;
        }
        let is_produce = api.key == ApiKey::Produce as i16;
        let mut arriving = match is_known {
            true if is_produce => shared.limits.budgets.produce(),
            true => shared.limits.budgets.other(),
            false => shared.limits.budgets.stranger(),
        };
        let body = self.body(size, &mut arriving).await?;
        shared.metrics.requests.received(api, head.len() + size);
        self.accept(api, frame.api_version, body, arriving).await
    }

    /// A token of a client that has shaken hands by version 0 of SaslHandshake: nothing is around it but its length.
    async fn bare_token(&mut self, size: usize) -> Result<Pending, End> {
        let Connection { session, shared, .. } = self.connection;
        let api = api::find(ApiKey::SaslAuthenticate as i16).ok_or(End::Gone)?;
        let mut arriving = shared.limits.budgets.stranger();
        let token = self.body(size, &mut arriving).await?;
        shared.metrics.requests.received(api, size_of::<u32>() + size);
        let (session, shared) = (Arc::clone(session), Arc::clone(shared));
        let reply = async move {
            match shared.endpoints.authenticator.answer(&session, &token).await {
                Ok(answer) => Reply::Token(answer.token.into()),
                Err(_) => Reply::Disconnect("authentication failed"),
            }
        };
        Ok(Pending {
            api,
            version: 0,
            correlation_id: 0,
            arrived: Instant::now(),
            reply: Box::pin(reply),
            usage: None,
            memory: (arriving, AnswerMemory::default()),
            span: Span::none(),
            answered: None,
        })
    }

    async fn body(&mut self, size: usize, arriving: &mut Arriving) -> Result<Bytes, End> {
        let mut pace = Pace::new();
        let mut body = BytesMut::new();
        if self.input.buffer().len() < size {
            arriving.expect(size);
        }
        let evicted = |received: usize| {
            End::Refused(format!(
                "the client is sending a request too slowly while others need its memory: received {received} of \
                 {size} bytes; check the client's network, or raise --produce-memory-bytes or --other-memory-bytes"
            ))
        };
        let mut input = (&mut self.input).take(size as u64);
        while body.len() < size {
            if body.len() == body.capacity() {
                let more = body.len().max(FIRST_BODY_BYTES).min(size - body.len());
                arriving.grow(more).await.map_err(|Evicted| evicted(body.len()))?;
                body.reserve(more);
            }
            let start = Instant::now();
            let read = arriving.receive(input.read_buf(&mut body), |read| *read.as_ref().unwrap_or(&0));
            match timeout(pace.left, read).await {
                Ok(Ok(Ok(read))) if read > 0 => {}
                Ok(Err(Evicted)) => return Err(evicted(body.len())),
                Ok(_) => return Err(End::Gone),
                Err(_) => {
                    let reason = format!("timed out reading a request: received {} of {size} bytes", body.len());
                    return Err(End::Refused(reason));
                }
            }
            pace.note(body.len(), start.elapsed());
            self.connection.activity.touch();
        }
        arriving.complete();
        Ok(body.freeze())
    }

    /// Decodes a request and hands it on. For a two-phase API this waits until the request has its
    /// place in the store's queue, which is what keeps Produce in arrival order.
    async fn accept(
        &self,
        api: &'static Api,
        version: i16,
        mut body: Bytes,
        arriving: Arriving,
    ) -> Result<Pending, End> {
        let (arrived, size) = (Instant::now(), body.len());
        let refuse = |reason: &dyn Display| End::Refused(format!("{} v{version}: {reason}", api.name));
        let header = RequestHeader::decode(api.key, version, &mut body).map_err(|error| refuse(&error))?;
        let correlation_id = header.correlation_id;
        let answer = AnswerMemory::default();
        let Connection { session, shared, .. } = self.connection;
        let mut usage = (!shared.limits.quotas.are_empty()).then(|| Usage::new(header.client_id.as_deref(), size));
        let pending = |version, reply, usage, answer, span| Pending {
            api,
            version,
            correlation_id,
            arrived,
            reply,
            usage,
            memory: (arriving, answer),
            span,
            answered: None,
        };
        if !api.serves(version) {
            if api.key != ApiKey::ApiVersions as i16 {
                return Err(refuse(&"unsupported API version"));
            }
            // KIP-511: the body of an unknown version is not parsed, the answer is a v0 one.
            let reply = Reply::Respond(api_versions::unsupported_version(api));
            return Ok(pending(0, Box::pin(ready(reply)), usage, answer, Span::none()));
        }
        let request = wire::decode_request(api.key, version, body).map_err(|error| refuse(&error))?;
        shared.stalled_producers.observe(&self.connection.role, &request);
        let span = span::begin(api, version, header.client_id.as_deref(), session, &request);
        let ctx = RequestContext {
            shared: shared.clone(),
            sessions: self.connection.sessions.clone(),
            session: session.clone(),
            api,
            client_id: header.client_id,
            disconnected: self.connection.stop.clone(),
            answer_memory: answer.clone(),
        };
        // Boxed, because every idle connection would otherwise hold room for the state of a Produce request.
        let dispatched = Box::pin(api::dispatch(ctx, version, request).instrument(span.clone()));
        match Usage::of(&mut usage, dispatched).await {
            Some(reply) => Ok(pending(version, span::within(&span, reply), usage, answer, span)),
            None => Err(refuse(&"unsupported request")),
        }
    }
}

/// Names the usual strangers; their bytes otherwise read as a senseless frame length.
fn stranger(head: &[u8; 8], error: &dyn Display) -> End {
    let hint = match head {
        [0x16, 0x03, ..] => " (this looks like TLS on a plaintext listener; check the client's security.protocol)",
        [b'G' | b'P' | b'H' | b'D' | b'O' | b'C', b'A'..=b'Z', b'A'..=b'Z' | b' ', ..] => {
            " (this looks like HTTP on a Kafka listener; use the --http-listen address)"
        }
        _ => "",
    };
    End::Refused(format!("{error}{hint}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strangers_are_named() {
        let reason = |head: &[u8; 8]| match stranger(head, &"error") {
            End::Refused(reason) => reason,
            _ => unreachable!(),
        };
        assert!(reason(b"\x16\x03\x01\x02\x00\x01\x00\x01").contains("TLS"));
        assert!(reason(b"GET / HT").contains("HTTP"));
        assert!(reason(b"POST /a ").contains("HTTP"));
        assert_eq!(reason(b"\xff\xff\xff\xff\0\0\0\0"), "error");
    }
}
