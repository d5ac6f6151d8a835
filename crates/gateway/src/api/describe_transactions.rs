//! DescribeTransactions: what transactional ids are about (KIP-664). An empty one is INVALID_REQUEST (Kafka:
//! `TransactionCoordinator.handleDescribeTransactions`).

use std::collections::BTreeMap;

use kafka_protocol::{
    messages::{
        DescribeTransactionsRequest, DescribeTransactionsResponse, ProducerId, TopicName, TransactionalId,
        describe_transactions_response::{TopicData, TransactionState},
    },
    protocol::StrBytes,
};
use store::DescribedTransaction;
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &DescribeTransactionsRequest,
) -> Result<DescribeTransactionsResponse, ApiError> {
    let ids: Vec<&str> = request.transactional_ids.iter().map(|id| id.as_str()).collect();
    let found = ctx.shared.store.transactions.describe(Some(&ids)).await?;
    let found: BTreeMap<&str, &DescribedTransaction> = found.iter().map(|t| (t.transactional_id.as_str(), t)).collect();
    let states = request.transactional_ids.iter().map(|id| match found.get(id.as_str()) {
        _ if id.is_empty() => failed(id, ErrorCode::InvalidRequest),
        found => match (ctx.client().authorize(Operation::Describe, Resource::TransactionalId(id)), found) {
            (Err(code), _) => failed(id, code),
            (Ok(()), None) => failed(id, ErrorCode::TransactionalIdNotFound),
            (Ok(()), Some(transaction)) => state(ctx, id, transaction),
        },
    });
    Ok(DescribeTransactionsResponse::default().with_transaction_states(states.collect()))
}

pub(super) fn error_response(
    _version: i16,
    request: &DescribeTransactionsRequest,
    code: ErrorCode,
) -> DescribeTransactionsResponse {
    let states = request.transactional_ids.iter().map(|id| failed(id, code));
    DescribeTransactionsResponse::default().with_transaction_states(states.collect())
}

fn failed(id: &TransactionalId, code: ErrorCode) -> TransactionState {
    TransactionState::default().with_transactional_id(id.clone()).with_error_code(code.code())
}

fn state(ctx: &RequestContext, id: &TransactionalId, transaction: &DescribedTransaction) -> TransactionState {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in &transaction.partitions {
        if !ctx.client().is_allowed(Operation::Describe, Resource::Topic(topic)) {
            continue;
        }
        topics.entry(topic).or_default().push(*partition);
    }
    let topics = topics.into_iter().map(|(name, partitions)| {
        let name = TopicName(StrBytes::from_string(name.to_owned()));
        TopicData::default().with_topic(name).with_partitions(partitions)
    });
    TransactionState::default()
        .with_transactional_id(id.clone())
        .with_transaction_state(StrBytes::from_static_str(transaction.state.name()))
        .with_transaction_timeout_ms(transaction.timeout_ms)
        .with_transaction_start_time_ms(transaction.started_ms)
        .with_producer_id(ProducerId(transaction.producer.id))
        .with_producer_epoch(transaction.producer.epoch)
        .with_topics(topics.collect())
}
