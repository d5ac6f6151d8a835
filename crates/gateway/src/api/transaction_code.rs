//! Codes of the APIs of transactional producers.

use store::TransactionError;
use wire::ErrorCode;

use crate::api::RequestContext;

/// What the client is told. `knows_fencing`: its version of the API has PRODUCER_FENCED (KIP-588); others take
/// INVALID_PRODUCER_EPOCH for the same.
pub(super) fn transaction_code(ctx: &RequestContext, knows_fencing: bool, error: &TransactionError) -> ErrorCode {
    match error {
        TransactionError::UnknownProducer => ErrorCode::InvalidProducerIdMapping,
        TransactionError::Fenced if knows_fencing => ErrorCode::ProducerFenced,
        TransactionError::Fenced => ErrorCode::InvalidProducerEpoch,
        TransactionError::InvalidState => ErrorCode::InvalidTxnState,
        TransactionError::Abandoned => ErrorCode::CoordinatorLoadInProgress,
        // Only where records are written: clients that know the code abort, which has happened already.
        TransactionError::Refused(_) => ErrorCode::TransactionAbortable,
        TransactionError::Store(error) => ctx.store_code(error),
    }
}
