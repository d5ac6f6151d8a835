//! AddPartitionsToTxn: partitions to which a transactional producer is about to write (KIP-98).
//!
//! If one of them does not exist, none is added: the others are told OPERATION_NOT_ATTEMPTED (Kafka:
//! `KafkaApis.handleAddPartitionsToTxnRequest`). Versions 4 and 5 are what brokers ask one another, and are not served.

use kafka_protocol::messages::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    add_partitions_to_txn_response::{AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult},
};
use store::{PartitionKey, Producer, TopicRef, TransactionError};
use wire::ErrorCode;

use super::transaction_code::transaction_code;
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
    request: &AddPartitionsToTxnRequest,
) -> Result<AddPartitionsToTxnResponse, ApiError> {
    ctx.client().authorize(Operation::Write, Resource::TransactionalId(&request.v3_and_below_transactional_id))?;
    if request.v3_and_below_transactional_id.is_empty() {
        return Ok(error_response(version, request, ErrorCode::InvalidRequest));
    }
    let asked = &request.v3_and_below_topics;
    let names = asked.iter().map(|topic| (TopicRef::Name(&topic.name), topic.partitions.iter().copied()));
    let topics = ctx.resolve_partitions(Operation::Write, names).await?;
    let mut keys = Vec::new();
    let mut missing = false;
    for (asked, topic) in asked.iter().zip(&topics) {
        for index in &asked.partitions {
            match topic.partition(*index) {
                Ok(key) => keys.push(key),
                Err(_) => missing = true,
            }
        }
    }
    if missing {
        let mut topics = topics.iter();
        return Ok(response(request, |_| {
            let topic = topics.next();
            move |index| match topic.map(|topic| topic.partition(index)) {
                Some(Err(code)) => code,
                _ => ErrorCode::OperationNotAttempted,
            }
        }));
    }
    let producer = Producer { id: request.v3_and_below_producer_id.0, epoch: request.v3_and_below_producer_epoch };
    let id = &request.v3_and_below_transactional_id;
    let code = match add_partitions(ctx, id, producer, &keys).await {
        Ok(()) => ErrorCode::None,
        Err(error) => transaction_code(ctx, version >= FENCED, &error),
    };
    Ok(error_response(version, request, code))
}

/// Stops when the client disconnects, because a late attempt could begin a transaction that the producer never ends.
pub(super) async fn add_partitions(
    ctx: &RequestContext,
    transactional_id: &str,
    producer: Producer,
    partitions: &[PartitionKey],
) -> Result<(), TransactionError> {
    let adding = ctx.shared.store.transactions.add_partitions(transactional_id, producer, partitions);
    ctx.disconnected.run_until_cancelled(adding).await.unwrap_or(Err(TransactionError::Abandoned))
}

pub(super) fn error_response(
    _version: i16,
    request: &AddPartitionsToTxnRequest,
    code: ErrorCode,
) -> AddPartitionsToTxnResponse {
    response(request, |_| move |_| code)
}

/// `code_of`: of the partitions of each topic in turn.
fn response<F: Fn(i32) -> ErrorCode>(
    request: &AddPartitionsToTxnRequest,
    mut code_of: impl FnMut(&str) -> F,
) -> AddPartitionsToTxnResponse {
    let topics = request.v3_and_below_topics.iter().map(|topic| {
        let code = code_of(&topic.name);
        let partition = |index: &i32| {
            AddPartitionsToTxnPartitionResult::default()
                .with_partition_index(*index)
                .with_partition_error_code(code(*index).code())
        };
        AddPartitionsToTxnTopicResult::default()
            .with_name(topic.name.clone())
            .with_results_by_partition(topic.partitions.iter().map(partition).collect())
    });
    AddPartitionsToTxnResponse::default().with_results_by_topic_v3_and_below(topics.collect())
}
