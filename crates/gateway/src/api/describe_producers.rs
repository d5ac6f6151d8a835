//! DescribeProducers: idempotent producers that have written to a partition and have not expired (KIP-664).
//!
//! They are read from their last batches (storage.md D6), whichever gateway wrote those. A producer expires after
//! `producer.id.expiration.ms`; a producer whose records were all deleted is omitted. Any gateway responds for any
//! partition.

use std::collections::HashMap;

use kafka_protocol::messages::{
    DescribeProducersRequest, DescribeProducersResponse,
    describe_producers_request::TopicRequest,
    describe_producers_response::{PartitionResponse, ProducerState, TopicResponse},
};
use store::{ActiveProducer, Offset, PartitionKey, TopicRef};
use wire::{ErrorCode, TopicName};

use crate::{
    acl::{Operation, Resolved},
    api::RequestContext,
    error::ApiError,
};

/// No coordinator has written a marker: transactions end without.
const NO_COORDINATOR: i32 = -1;

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &DescribeProducersRequest,
) -> Result<DescribeProducersResponse, ApiError> {
    let names = request.topics.iter().map(|topic| TopicRef::Name(&topic.name));
    let topics = Resolved::with_offsets_topic(ctx.resolve(Operation::Read, names).await?);
    let asked = || request.topics.iter().zip(&topics);
    let keys: Vec<PartitionKey> = asked()
        .flat_map(|(asked, topic)| asked.partition_indexes.iter().flat_map(|index| topic.partition(*index)))
        .collect();
    let producers = ctx.shared.store.log.active_producers(&keys).await?;
    let responses = asked().map(|(asked, topic)| {
        response(asked, |index| match TopicName::parse(&asked.name) {
            Ok(_) => Ok(of_partition(&producers, topic.partition(index)?)),
            Err(_) => Err(ErrorCode::InvalidTopicException),
        })
    });
    Ok(DescribeProducersResponse::default().with_topics(responses.collect()))
}

pub(super) fn error_response(
    _version: i16,
    request: &DescribeProducersRequest,
    code: ErrorCode,
) -> DescribeProducersResponse {
    let topics = request.topics.iter().map(|topic| response(topic, |_| Err(code)));
    DescribeProducersResponse::default().with_topics(topics.collect())
}

fn response(asked: &TopicRequest, find: impl Fn(i32) -> Result<Vec<ProducerState>, ErrorCode>) -> TopicResponse {
    let partition = |index: &i32| {
        let found = find(*index);
        PartitionResponse::default()
            .with_partition_index(*index)
            .with_error_code(found.as_ref().err().copied().unwrap_or(ErrorCode::None).code())
            .with_error_message(None)
            .with_active_producers(found.unwrap_or_default())
    };
    TopicResponse::default()
        .with_name(asked.name.clone())
        .with_partitions(asked.partition_indexes.iter().map(partition).collect())
}

fn of_partition(producers: &HashMap<PartitionKey, Vec<ActiveProducer>>, partition: PartitionKey) -> Vec<ProducerState> {
    let state = |producer: &ActiveProducer| {
        ProducerState::default()
            .with_producer_id(producer.producer_id.into())
            .with_producer_epoch(producer.epoch.into())
            .with_last_sequence(producer.last_sequence)
            .with_last_timestamp(producer.last_timestamp)
            .with_coordinator_epoch(NO_COORDINATOR)
            .with_current_txn_start_offset(producer.transaction_start.map_or(-1, Offset::get))
    };
    producers.get(&partition).into_iter().flatten().map(state).collect()
}
