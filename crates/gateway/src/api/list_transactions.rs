//! ListTransactions: the transactional ids that are in use, by state, producer, duration or a pattern (KIP-664, KIP-994,
//! KIP-1152). Clients combine the responses of all brokers, so only one gateway lists each ID.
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
    api::{RequestContext, broker},
    error::ApiError,
    membership::leader::transaction_coordinator,
    parsing::re2,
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
    _version: i16,
    request: &ListTransactionsRequest,
) -> Result<ListTransactionsResponse, ApiError> {
    // The whole id must match, and an empty pattern is none.
    let pattern = request.transactional_id_pattern.as_ref().filter(|pattern| !pattern.is_empty());
    let leadership = broker::leadership(ctx).ok_or(ErrorCode::CoordinatorLoadInProgress)?;
    let is_wanted = |transaction: &DescribedTransaction| {
        let (states, ids) = (&request.state_filters, &request.producer_id_filters);
        transaction_coordinator(&leadership, &transaction.transactional_id)
            .is_some_and(|node| node.node_id == ctx.shared.config.node_id)
            && (states.is_empty() || states.iter().any(|state| state.as_str() == transaction.state.name()))
            && (ids.is_empty() || ids.iter().any(|id| id.0 == transaction.producer.id))
            && (request.duration_filter < 0 || transaction.age_ms > request.duration_filter)
            && ctx.client().is_allowed(Operation::Describe, Resource::TransactionalId(&transaction.transactional_id))
    };
    let mut found = ctx.shared.store.transactions.describe(None).await?;
    if let Some(pattern) = pattern {
        let ids = found.iter().map(|transaction| transaction.transactional_id.as_str());
        let matches = re2::matches(pattern, ids).map_err(|_| ErrorCode::InvalidRegularExpression)?;
        found = found
            .into_iter()
            .zip(matches)
            .filter_map(|(transaction, is_match)| is_match.then_some(transaction))
            .collect();
    }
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
