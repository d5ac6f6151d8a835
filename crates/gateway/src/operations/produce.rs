//! Validates record batches and queues them for the store's writers.

mod failure;
mod prepare;
mod record;
mod schema_decoder;
mod schema_validation;
mod schema_watch;
mod validate;

use std::sync::Arc;

use bytes::Bytes;
use store::{Append, AppendReply, PartitionKey, StorageFormat, Topic};
use wire::{
    ErrorCode,
    batch::{ProduceLimits, ProducedBatch},
};

pub(crate) use self::{
    failure::Failure,
    record::{Data, NewRecord, Produced, produce_record, resend},
    schema_watch::SchemaWatch,
};
use self::{
    prepare::{Prepared, prepare},
    validate::{check_for_topic, validate_schemas},
};
use super::caller::Caller;
use crate::runtime::clock::now_ms;

/// The properties of a producer that affect its batches.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ProducerFeatures<'p> {
    pub(crate) transactional_id: Option<&'p Arc<str>>,
    pub(crate) supports_zstd: bool,
    /// Sequence numbers restart at zero in each epoch (KIP-890).
    pub(crate) begins_at_zero: bool,
}

/// Queues one batch, and returns the result of its commit. `topic` must have been resolved for WRITE.
pub(crate) async fn append(
    caller: Caller<'_>,
    topic: &Topic,
    partition: PartitionKey,
    sent: Bytes,
    producer: ProducerFeatures<'_>,
) -> Result<AppendReply, Failure> {
    let shared = caller.shared;
    if shared.shutdown.turns_away() {
        return Err(ErrorCode::NotLeaderOrFollower.into());
    }
    let config = topic.config;
    let default_max_bytes = shared.config.topics.message_max_bytes as usize;
    let limits = ProduceLimits {
        max_batch_bytes: config.max_message_bytes.unwrap_or(default_max_bytes),
        max_decompressed_bytes: shared.config.limits.max_request_bytes as usize,
    };
    let supports_zstd = producer.supports_zstd;
    let check = move |batch: &ProducedBatch| check_for_topic(batch, supports_zstd, &config, now_ms());
    let Prepared { mut batch, format, scheduling, unique_window_ms, schemas, memory } =
        prepare(&shared.limits.budgets.batches, sent, limits, config, check).await?;
    shared.schema_watch.record(topic, &schemas);
    if config.validates_schemas() {
        Box::pin(validate_schemas(caller, topic, &batch)).await?;
        if format == StorageFormat::Batches {
            batch.records = Bytes::new();
        }
    }
    let waits = format == StorageFormat::Batches && config.storage_format == StorageFormat::Rows;
    Ok(shared.store.log.append(Append {
        partition,
        batch,
        format,
        log_append_time: config.log_append_time,
        scheduling,
        unique_window_ms,
        transactional_id: producer.transactional_id.cloned(),
        begins_at_zero: producer.begins_at_zero,
        // A batch row has no keys for a row security policy, which applies when the transaction commits instead.
        role: caller.session.principal().role().filter(|_| !waits).cloned(),
        reservation: Box::new(memory),
    }))
}
