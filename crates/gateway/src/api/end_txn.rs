//! EndTxn: commits or aborts a transaction (KIP-98), in one of Postgres (storage.md D7). What was committed is there when the
//! answer comes.
//!
//! From version 5 on the producer gets a new epoch with it, so that what it has sent before cannot become part of its next
//! transaction (KIP-890).

use kafka_protocol::messages::{EndTxnRequest, EndTxnResponse, ProducerId};
use store::{Producer, TransactionError};
use wire::ErrorCode;

use super::transaction_code::transaction_code;
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
};

/// First version with PRODUCER_FENCED.
const FENCED: i16 = 2;
/// First version whose clients know TRANSACTION_ABORTABLE (KIP-890).
const ABORTABLE: i16 = 4;
/// First version that renews the epoch.
const RENEWS: i16 = 5;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &EndTxnRequest,
) -> Result<EndTxnResponse, ApiError> {
    ctx.client().authorize(Operation::Write, Resource::TransactionalId(&request.transactional_id))?;
    if request.transactional_id.is_empty() {
        return Ok(error_response(version, request, ErrorCode::InvalidRequest));
    }
    let producer = Producer { id: request.producer_id.0, epoch: request.producer_epoch };
    let store = &ctx.shared.store;
    let (commits, renews) = (request.committed, version >= RENEWS);
    let role = ctx.session.principal().role().map(|role| &**role);
    match store
        .end_transaction(&request.transactional_id, producer, commits, renews, role, Some(&ctx.disconnected))
        .await
    {
        Ok(next) if renews => {
            Ok(EndTxnResponse::default().with_producer_id(ProducerId(next.id)).with_producer_epoch(next.epoch))
        }
        Ok(_) => Ok(EndTxnResponse::default()),
        Err(error @ TransactionError::Refused(_)) if version < ABORTABLE => {
            tracing::warn!(transactional_id = request.transactional_id.as_str(), %error, "transaction commit failed");
            Ok(error_response(version, request, ErrorCode::InvalidTxnState))
        }
        Err(error) => Ok(error_response(version, request, transaction_code(ctx, version >= FENCED, &error))),
    }
}

pub(super) fn error_response(_version: i16, _request: &EndTxnRequest, code: ErrorCode) -> EndTxnResponse {
    EndTxnResponse::default().with_error_code(code.code())
}
