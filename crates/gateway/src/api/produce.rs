//! Produce (key 0).
//!
//! A two-phase handler: batches are checked and queued in the order in which requests arrive, and
//! the answer follows when Postgres has committed them, so one pipelining connection can fill a
//! group commit.
//!
//! Deliberate differences from Apache Kafka:
//! - acks=1 and acks=-1 mean the same: the answer comes after the commit. There is no weaker
//!   promise that would be honest.
//! - `timeout_ms` is the time that replicas get. There are none, so it is not looked at.
//! - Codec ids 5 to 7 get UNSUPPORTED_COMPRESSION_TYPE (76), where Kafka fails with -1.
//! - A partition that is named twice gets both batches and two answers. Kafka forgets the first.
//! - An error has no log start offset (-1), and the repeat of a batch no append time of its own:
//!   Kafka gives the batch's last timestamp there.
//! - A batch that Postgres does not accept, because a trigger or a constraint of the database's owner
//!   refuses a record, gets INVALID_RECORD (87) with Postgres' words in `error_message`: no client sends
//!   it again, and idempotent ones go on behind it with a new epoch. Batches of other partitions and
//!   other producers are stored all the same.
//! - `record_errors` names the first 100 records, so that an answer stays smaller than its request.
//!
//! From version 13 on topics are named by id (KIP-516); answers name each as the request did.
//!
//! Rules: `KafkaApis.handleProduceRequest`, `ProduceRequest.validateRecords`, `LogValidator`.

use std::sync::Arc;

use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use kafka_protocol::{
    messages::{
        ProduceRequest, ProduceResponse, TopicName,
        produce_request::{PartitionProduceData, TopicProduceData},
        produce_response::{BatchIndexAndErrorMessage, PartitionProduceResponse, TopicProduceResponse},
    },
    protocol::StrBytes,
};
use store::{AppendError, AppendReply, Producer};
use uuid::Uuid;
use wire::messages::ResponseKind;
use wire::{
    ErrorCode,
    batch::{BatchHeader, BatchView},
};

use super::{Reply, topic_ref::topic_ref, transaction_code::transaction_code};
use crate::{
    acl::{Operation, Resolved, Resource},
    api::RequestContext,
    operations::produce::{Failure, ProducerFeatures, append},
};

/// First version whose clients know KAFKA_STORAGE_ERROR.
const STORAGE_ERROR: i16 = 4;
/// First version in which a producer may use zstd (KIP-110).
const FIRST_ZSTD_VERSION: i16 = 7;
/// First version whose clients know TRANSACTION_ABORTABLE (KIP-890).
const ABORTABLE: i16 = 11;
/// First version that need not be announced by AddPartitionsToTxn.
const ADDS_PARTITIONS: i16 = 12;
/// First version whose topics have ids instead of names.
const BY_ID: i16 = 13;

/// Queues every batch of the request; the future that comes back waits for their commits.
pub(super) async fn accept(ctx: RequestContext, version: i16, request: ProduceRequest) -> BoxFuture<'static, Reply> {
    let acks = request.acks;
    if !(-1..=1).contains(&acks) {
        return answer(error_response(&request, ErrorCode::InvalidRequiredAcks));
    }
    let names = request.topic_data.iter().map(|topic| {
        let partitions = topic.partition_data.iter().map(|partition| partition.index);
        (topic_ref(version >= BY_ID, &topic.name, topic.topic_id), partitions)
    });
    let resolved = match ctx.resolve_partitions(Operation::Write, names).await {
        Ok(resolved) => resolved,
        Err(error) => return refuse(acks, &request, ctx.store_code(&error)),
    };
    if let Err(code) = join_transaction(&ctx, version, &request, &resolved).await {
        return refuse(acks, &request, code);
    }
    let mut topics = Vec::with_capacity(resolved.len());
    let transactional_id = request.transactional_id.map(|id| Arc::from(id.as_str()));
    for (data, topic) in request.topic_data.into_iter().zip(&resolved) {
        topics.push(accept_topic(&ctx, version, transactional_id.as_ref(), data, topic).await);
    }
    async move {
        let response = finish(topics, version, ctx.api.unavailable).await;
        let response = response.with_throttle_time_ms(ctx.shared.limits.budgets.produce_throttle_ms());
        if acks != 0 {
            return Reply::Respond(ResponseKind::Produce(response));
        }
        let failed = response.responses.iter().flat_map(|t| &t.partition_responses).any(|p| p.error_code != 0);
        if failed { Reply::Disconnect("a Produce request with acks=0 failed") } else { Reply::Silent }
    }
    .boxed()
}

/// Refuses batches of a transaction without a transactional id. From version 12 on the request makes their partitions part of
/// the transaction (KIP-890); before, AddPartitionsToTxn has.
async fn join_transaction(
    ctx: &RequestContext,
    version: i16,
    request: &ProduceRequest,
    topics: &[Resolved],
) -> Result<(), ErrorCode> {
    let asked = request.topic_data.iter().zip(topics);
    let sent = asked.flat_map(|(data, topic)| data.partition_data.iter().map(move |partition| (topic, partition)));
    let header = |records: &Option<Bytes>| Some(BatchView::parse(records.as_deref()?).ok()?.0.header().clone());
    let mut producer = None;
    let mut partitions = Vec::new();
    for (topic, partition) in sent {
        let Some(header) = header(&partition.records).filter(BatchHeader::is_transactional) else { continue };
        producer = Some(Producer { id: header.producer_id, epoch: header.producer_epoch });
        partitions.extend(topic.partition(partition.index));
    }
    let Some(producer) = producer else { return Ok(()) };
    let id = request.transactional_id.as_ref().filter(|id| !id.is_empty());
    let id = id.ok_or(ErrorCode::TransactionalIdAuthorizationFailed)?;
    ctx.client().authorize(Operation::Write, Resource::TransactionalId(id))?;
    if version >= ADDS_PARTITIONS {
        let added = ctx.shared.store.transactions.add_partitions(id, producer, &partitions).await;
        added.map_err(|error| transaction_code(ctx, false, &error))?;
    }
    Ok(())
}

/// The answer with one error for every partition of the request.
pub(super) fn error_response(request: &ProduceRequest, code: ErrorCode) -> ProduceResponse {
    let topics = request.topic_data.iter().map(|topic| {
        let partitions = topic.partition_data.iter().map(|partition| failed(partition.index, &Failure::from(code)));
        TopicProduceResponse::default()
            .with_name(topic.name.clone())
            .with_topic_id(topic.topic_id)
            .with_partition_responses(partitions.collect())
    });
    ProduceResponse::default().with_responses(topics.collect())
}

fn answer(response: ProduceResponse) -> BoxFuture<'static, Reply> {
    futures::future::ready(Reply::Respond(ResponseKind::Produce(response))).boxed()
}

fn refuse(acks: i16, request: &ProduceRequest, code: ErrorCode) -> BoxFuture<'static, Reply> {
    if acks == 0 {
        return futures::future::ready(Reply::Disconnect("a Produce request with acks=0 was rejected")).boxed();
    }
    answer(error_response(request, code))
}

struct AcceptedTopic {
    name: TopicName,
    id: Uuid,
    partitions: Vec<(i32, Result<AppendReply, Failure>)>,
}

async fn accept_topic(
    ctx: &RequestContext,
    version: i16,
    transactional_id: Option<&Arc<str>>,
    data: TopicProduceData,
    topic: &Resolved,
) -> AcceptedTopic {
    let mut partitions = Vec::with_capacity(data.partition_data.len());
    let features = ProducerFeatures {
        transactional_id,
        supports_zstd: version >= FIRST_ZSTD_VERSION,
        begins_at_zero: version >= ADDS_PARTITIONS,
    };
    for PartitionProduceData { index, records, .. } in data.partition_data {
        let queued = match (topic.topic(), topic.partition(index)) {
            (Ok(topic), Ok(key)) => append(ctx.caller(), topic, key, records.unwrap_or_default(), features).await,
            (Err(code), _) | (_, Err(code)) => Err(code.into()),
        };
        partitions.push((index, queued));
    }
    AcceptedTopic { name: data.name, id: data.topic_id, partitions }
}

async fn finish(topics: Vec<AcceptedTopic>, version: i16, unavailable: ErrorCode) -> ProduceResponse {
    let mut responses = Vec::with_capacity(topics.len());
    for topic in topics {
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for (index, accepted) in topic.partitions {
            partitions.push(match accepted {
                Ok(reply) => stored(index, reply, version, unavailable).await,
                Err(failure) => failed(index, &failure),
            });
        }
        let response = TopicProduceResponse::default().with_name(topic.name).with_topic_id(topic.id);
        responses.push(response.with_partition_responses(partitions));
    }
    ProduceResponse::default().with_responses(responses)
}

async fn stored(index: i32, reply: AppendReply, version: i16, unavailable: ErrorCode) -> PartitionProduceResponse {
    match reply.await {
        Ok(Ok(appended)) => PartitionProduceResponse::default()
            .with_index(index)
            .with_base_offset(appended.base_offset.get())
            .with_log_append_time_ms(appended.log_append_time.unwrap_or(-1))
            .with_log_start_offset(appended.log_start_offset.get()),
        // Clients that know the code abort; for others the state of the producer is in disorder.
        Ok(Err(AppendError::NotInTransaction)) if version >= ABORTABLE => {
            failed(index, &ErrorCode::TransactionAbortable.into())
        }
        Ok(Err(error)) => match Failure::not_stored(&error, unavailable) {
            Failure { code: ErrorCode::KafkaStorageError, .. } if version < STORAGE_ERROR => {
                failed(index, &unavailable.into())
            }
            failure => failed(index, &failure),
        },
        // The writer has gone; it is unknown whether the batch is stored.
        Err(_) => failed(index, &unavailable.into()),
    }
}

fn failed(index: i32, failure: &Failure) -> PartitionProduceResponse {
    let records = failure.records.iter().map(|(batch_index, message)| {
        BatchIndexAndErrorMessage::default()
            .with_batch_index(*batch_index)
            .with_batch_index_error_message(Some(message.clone()))
    });
    PartitionProduceResponse::default()
        .with_index(index)
        .with_error_code(failure.code.code())
        .with_base_offset(-1)
        .with_log_append_time_ms(-1)
        .with_log_start_offset(-1)
        .with_record_errors(records.collect())
        .with_error_message(failure.message.clone().map(StrBytes::from_string))
}
