//! AddOffsetsToTxn: a transactional producer is about to commit offsets of a group (KIP-98). They are kept by TxnOffsetCommit;
//! this one begins the transaction.

use kafka_protocol::messages::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use store::Producer;
use tokio::time::Instant;
use wire::ErrorCode;

use super::{add_partitions_to_txn::add_partitions, transaction_code::transaction_code};
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
};

/// First version with PRODUCER_FENCED.
const FENCED: i16 = 2;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &AddOffsetsToTxnRequest,
) -> Result<AddOffsetsToTxnResponse, ApiError> {
    ctx.client().authorize(Operation::Write, Resource::TransactionalId(&request.transactional_id))?;
    ctx.client().authorize(Operation::Read, Resource::Group(&request.group_id))?;
    if request.transactional_id.is_empty() {
        return Ok(error_response(version, request, ErrorCode::InvalidRequest));
    }
    let producer = Producer { id: request.producer_id.0, epoch: request.producer_epoch };
    let received = Instant::now();
    let code = match add_partitions(ctx, &request.transactional_id, producer, &[]).await {
        Ok(()) => {
            ctx.shared.stalled_producers.expect_offsets(&ctx.session, &request.transactional_id, received);
            ErrorCode::None
        }
        Err(error) => transaction_code(ctx, version >= FENCED, &error),
    };
    Ok(error_response(version, request, code))
}

pub(super) fn error_response(
    _version: i16,
    _request: &AddOffsetsToTxnRequest,
    code: ErrorCode,
) -> AddOffsetsToTxnResponse {
    AddOffsetsToTxnResponse::default().with_error_code(code.code())
}
