//! InitProducerId: the identity of an idempotent or transactional producer (KIP-98, KIP-360).
//!
//! Without a transactional id always a new producer id with epoch 0, even if the producer names a
//! present one (v3+, librdkafka does): its epoch is raised for transactional producers only.
//!
//! With one, whoever had it before is fenced, and its open transaction aborted before the answer: Kafka says
//! CONCURRENT_TRANSACTIONS until that is done. An empty transactional id is INVALID_REQUEST, and so are a producer id without an
//! epoch and the reverse (Kafka: `TransactionCoordinator.handleInitProducerId`, `KafkaApis.handleInitProducerIdRequest`).

use kafka_protocol::messages::{InitProducerIdRequest, InitProducerIdResponse, ProducerId};
use store::{Producer, Transactions};
use wire::ErrorCode;

use super::transaction_code::transaction_code;
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
};

/// "None" for producer id and epoch alike.
const NONE: i64 = -1;
/// First version with PRODUCER_FENCED.
const FENCED: i16 = 4;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &InitProducerIdRequest,
) -> Result<InitProducerIdResponse, ApiError> {
    let (id, epoch) = (request.producer_id.0, request.producer_epoch);
    if (id == NONE) != (i64::from(epoch) == NONE) {
        return Ok(error_response(version, request, ErrorCode::InvalidRequest));
    }
    match &request.transactional_id {
        Some(id) => ctx.client().authorize(Operation::Write, Resource::TransactionalId(id))?,
        None if ctx.client().may_write_some_topic() => {}
        None => ctx.client().authorize(Operation::IdempotentWrite, Resource::Cluster)?,
    }
    let producer = match &request.transactional_id {
        None => Ok(Producer { id: ctx.shared.store.cluster.next_producer_id().await?, epoch: 0 }),
        Some(transactional_id) => {
            let expected = (id != NONE).then_some(Producer { id, epoch });
            begin(ctx, version, transactional_id, request.transaction_timeout_ms, expected).await
        }
    };
    Ok(match producer {
        Ok(producer) => InitProducerIdResponse::default()
            .with_producer_id(ProducerId(producer.id))
            .with_producer_epoch(producer.epoch),
        Err(code) => error_response(version, request, code),
    })
}

async fn begin(
    ctx: &RequestContext,
    version: i16,
    transactional_id: &str,
    timeout_ms: i32,
    expected: Option<Producer>,
) -> Result<Producer, ErrorCode> {
    if transactional_id.is_empty() || !Transactions::can_hold(transactional_id) {
        return Err(ErrorCode::InvalidRequest);
    }
    if !(1..=ctx.shared.config.transactions.transaction_max_timeout_ms).contains(&timeout_ms) {
        return Err(ErrorCode::InvalidTransactionTimeout);
    }
    let begun = ctx.shared.store.begin_producer(transactional_id, timeout_ms, expected, Some(&ctx.disconnected)).await;
    begun.map_err(|error| transaction_code(ctx, version >= FENCED, &error))
}

pub(super) fn error_response(
    _version: i16,
    _request: &InitProducerIdRequest,
    code: ErrorCode,
) -> InitProducerIdResponse {
    InitProducerIdResponse::default()
        .with_error_code(code.code())
        .with_producer_id(ProducerId(NONE))
        .with_producer_epoch(-1)
}
