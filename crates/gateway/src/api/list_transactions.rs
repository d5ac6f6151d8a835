//! ListTransactions: the transactional ids that are in use, by state, producer, duration or a pattern (KIP-664, KIP-994,
//! KIP-1152). Every gateway coordinates all of them, so a client that asks each of several gets each several times.
//!
//! States that do not exist are told (Kafka: `TransactionStateManager.listTransactionStates`), and a pattern that is no
//! regular expression is refused.

use kafka_protocol::{
    messages::{
        ListTransactionsRequest, ListTransactionsResponse, ProducerId, TransactionalId,
        list_transactions_response::TransactionState,
    },
    protocol::StrBytes,
};
use store::DescribedTransaction;
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    context::RequestContext,
    error::ApiError,
    re2,
};

/// Kafka: `org.apache.kafka.coordinator.transaction.TransactionState`.
const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &ListTransactionsRequest,
) -> Result<ListTransactionsResponse, ApiError> {
    let pattern = match &request.transactional_id_pattern {
        // The whole id must match, and an empty pattern is none.
        Some(pattern) if !pattern.is_empty() => match re2::compile(pattern) {
            Ok(pattern) => Some(pattern),
            Err(_) => return Ok(error_response(version, request, ErrorCode::InvalidRegularExpression)),
        },
        _ => None,
    };
    let is_wanted = |transaction: &DescribedTransaction| {
        let (states, ids) = (&request.state_filters, &request.producer_id_filters);
        (states.is_empty() || states.iter().any(|state| state.as_str() == transaction.state.name()))
            && (ids.is_empty() || ids.iter().any(|id| id.0 == transaction.producer.id))
            && (request.duration_filter < 0 || transaction.age_ms > request.duration_filter)
            && pattern.as_ref().is_none_or(|pattern| pattern.is_match(&transaction.transactional_id))
            && ctx.client().is_allowed(Operation::Describe, Resource::TransactionalId(&transaction.transactional_id))
    };
    let found = ctx.shared.store.transactions.describe(None).await?;
    let states = found.into_iter().filter(is_wanted).map(|transaction| {
        TransactionState::default()
            .with_transactional_id(TransactionalId(StrBytes::from_string(transaction.transactional_id)))
            .with_producer_id(ProducerId(transaction.producer.id))
            .with_transaction_state(StrBytes::from_static_str(transaction.state.name()))
    });
    let unknown = request.state_filters.iter().filter(|state| !STATES.contains(&state.as_str())).cloned();
    Ok(ListTransactionsResponse::default()
        .with_unknown_state_filters(unknown.collect())
        .with_transaction_states(states.collect()))
}

pub(super) fn error_response(
    _version: i16,
    _request: &ListTransactionsRequest,
    code: ErrorCode,
) -> ListTransactionsResponse {
    ListTransactionsResponse::default().with_error_code(code.code())
}
