//! GetTelemetrySubscriptions: which of its metrics a client is to report, how often, and how (KIP-714).
//!
//! By the subscriptions that IncrementalAlterConfigs makes. A client without an id is given one. Sums are to be those since
//! the client's start, as Prometheus has them; Kafka asks for those since the last report.

use std::time::Instant;

use kafka_protocol::{
    messages::{GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse},
    protocol::StrBytes,
};
use uuid::Uuid;
use wire::{ErrorCode, batch::Compression};

use crate::{
    api::RequestContext,
    error::ApiError,
    metrics::{Client, MAX_REPORT},
};

/// The one that is liked most first.
const CODECS: [Compression; 4] = [Compression::Zstd, Compression::Lz4, Compression::Gzip, Compression::Snappy];

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &GetTelemetrySubscriptionsRequest,
) -> Result<GetTelemetrySubscriptionsResponse, ApiError> {
    let id = if request.client_instance_id.is_nil() { Uuid::new_v4() } else { request.client_instance_id };
    let client = Client::new(id, ctx.client_id.as_deref(), &ctx.session);
    let wanted = match ctx.shared.metrics.clients.ask(&client, Instant::now()) {
        Ok(wanted) => wanted,
        Err(code) => return Ok(error_response(version, request, code)),
    };
    Ok(GetTelemetrySubscriptionsResponse::default()
        .with_client_instance_id(id)
        .with_subscription_id(wanted.subscription_id)
        .with_accepted_compression_types(CODECS.map(|codec| codec as i8).to_vec())
        .with_push_interval_ms(i32::try_from(wanted.interval.as_millis()).unwrap_or(i32::MAX))
        .with_telemetry_max_bytes(MAX_REPORT as i32)
        .with_delta_temporality(false)
        .with_requested_metrics(wanted.metrics.into_iter().map(StrBytes::from_string).collect()))
}

pub(super) fn error_response(
    _version: i16,
    _request: &GetTelemetrySubscriptionsRequest,
    code: ErrorCode,
) -> GetTelemetrySubscriptionsResponse {
    GetTelemetrySubscriptionsResponse::default().with_error_code(code.code())
}
