//! The span of a request: from its last byte to that of its answer. There is none unless traces are exported.
//!
//! Attributes are named by OpenTelemetry's conventions for messaging where they have one.

use futures::{FutureExt, future::BoxFuture};
use tracing::{Instrument, Span, field, trace_span};
use wire::ErrorCode;
use wire::messages::RequestKind;

use crate::{
    api::{Api, Reply, Subject},
    authentication::Session,
};

pub(super) fn begin(
    api: &Api,
    version: i16,
    client_id: Option<&str>,
    session: &Session,
    request: &RequestKind,
) -> Span {
    let span = trace_span!(
        "request",
        otel.name = api.name,
        otel.kind = "server",
        otel.status_code = field::Empty,
        error.type = field::Empty,
        messaging.system = "kafka",
        messaging.operation.name = api.name,
        messaging.client.id = client_id,
        messaging.consumer.group.name = field::Empty,
        messaging.destination.name = field::Empty,
        kafka.api.version = version,
        kafka.topics = field::Empty,
        network.peer.address = %session.peer.ip(),
        network.peer.port = session.peer.port(),
    );
    if !span.is_disabled() {
        let subject = Subject::of(request);
        span.record("kafka.topics", subject.topics.len());
        span.record("messaging.consumer.group.name", subject.group);
        if let [topic] = subject.topics[..] {
            span.record("messaging.destination.name", topic);
        }
    }
    span
}

/// The same future; what it does belongs to the span.
pub(super) fn within(span: &Span, reply: BoxFuture<'static, Reply>) -> BoxFuture<'static, Reply> {
    if span.is_disabled() { reply } else { reply.instrument(span.clone()).boxed() }
}

pub(super) fn answered(span: &Span, error: ErrorCode) {
    if error != ErrorCode::None {
        span.record("otel.status_code", "ERROR");
        span.record("error.type", error.name());
    }
}
