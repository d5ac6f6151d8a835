//! PushTelemetry: the metrics that a client was asked for by GetTelemetrySubscriptions (KIP-714). `GET /metrics` tells them.

use std::time::Instant;

use kafka_protocol::messages::{PushTelemetryRequest, PushTelemetryResponse};
use wire::{
    ErrorCode,
    batch::{BatchError, Compression, decompress},
};

use crate::{
    api::RequestContext,
    error::ApiError,
    metrics::{Client, MAX_REPORT},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &PushTelemetryRequest,
) -> Result<PushTelemetryResponse, ApiError> {
    let code = take(ctx, request).err().unwrap_or(ErrorCode::None);
    Ok(error_response(version, request, code))
}

pub(super) fn error_response(_version: i16, _request: &PushTelemetryRequest, code: ErrorCode) -> PushTelemetryResponse {
    PushTelemetryResponse::default().with_error_code(code.code())
}

fn take(ctx: &RequestContext, request: &PushTelemetryRequest) -> Result<(), ErrorCode> {
    if request.client_instance_id.is_nil() {
        return Err(ErrorCode::InvalidRequest);
    }
    let codec = Compression::ALL.into_iter().find(|codec| *codec as i8 == request.compression_type);
    let codec = codec.ok_or(ErrorCode::UnsupportedCompressionType)?;
    if request.metrics.len() > MAX_REPORT {
        return Err(ErrorCode::TelemetryTooLarge);
    }
    // A client that ends may have nothing to tell, which no codec can say.
    let codec = if request.metrics.is_empty() { Compression::None } else { codec };
    let report = decompress(codec, &request.metrics, MAX_REPORT).map_err(|error| match error {
        BatchError::DecompressedTooLarge { .. } => ErrorCode::TelemetryTooLarge,
        _ => ErrorCode::InvalidRecord,
    })?;
    let client = Client::new(request.client_instance_id, ctx.client_id.as_deref(), &ctx.session);
    let clients = &ctx.shared.metrics.clients;
    clients.tell(&client, request.subscription_id, request.terminating, &report, Instant::now())
}
