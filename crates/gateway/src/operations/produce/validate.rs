//! Checks a batch against its topic's configuration.

use kafka_protocol::protocol::StrBytes;
use store::{Schedule, StorageFormat, Topic, TopicConfig, unique_key};
use wire::{
    ErrorCode,
    batch::{Compression, ProducedBatch, Record},
};

use super::{
    failure::{Failure, MAX_RECORD_ERRORS},
    schema_validation::{Invalid, Validation},
};
use crate::operations::{Caller, schema_id::Part};

pub(super) async fn validate_schemas(caller: Caller<'_>, topic: &Topic, batch: &ProducedBatch) -> Result<(), Failure> {
    for (part, check) in [(Part::Key, topic.config.key_check), (Part::Value, topic.config.value_check)] {
        let Some(check) = check else { continue };
        let validation = Validation { registry: &caller.shared.registry, topic: &topic.name, part, check, batch };
        validation.run().await.map_err(|invalid| match invalid {
            Invalid::Store(error) => Failure::from(caller.store_code(&error)),
            Invalid::Records(records) => Failure {
                code: ErrorCode::InvalidRecord,
                message: records.first().map(|(_, reason)| format!("Schema validation failed. {reason}")),
                records: records.into_iter().map(|(index, reason)| (index, StrBytes::from_string(reason))).collect(),
            },
        })?;
    }
    Ok(())
}

/// What depends on the producer's version and the topic's configuration.
pub(super) fn check_for_topic(
    batch: &ProducedBatch,
    supports_zstd: bool,
    config: &TopicConfig,
    now_ms: i64,
) -> Result<(), Failure> {
    if !supports_zstd && matches!(batch.header.compression(), Ok(Compression::Zstd)) {
        return Err(ErrorCode::UnsupportedCompressionType.into());
    }
    let summary = batch.summary;
    if config.compacted && summary.has_null_key {
        refuse_records(batch, ErrorCode::InvalidRecord, NO_KEY, |record| record.key.is_none())?;
    }
    if config.scheduling_headers && batch.sizes.headers > 0 {
        reject_records(batch, ErrorCode::InvalidRecord, |record| Schedule::of(record).err())?;
    }
    let deduplicates = config.unique_window_ms.is_some();
    if deduplicates && batch.sizes.headers > 0 {
        reject_records(batch, ErrorCode::InvalidRecord, |record| unique_key_error(batch, record))?;
    }
    let may_become_rows = config.storage_format == StorageFormat::Rows || config.scheduling_headers || deduplicates;
    if may_become_rows && batch.sizes.headers > MAX_HEADERS {
        refuse_records(batch, ErrorCode::InvalidRecord, TOO_MANY_HEADERS, |record| record.headers.len() > MAX_HEADERS)?;
    }
    let allowed = config.timestamp_range(now_ms);
    let is_in_range = allowed.contains(&summary.min_timestamp) && allowed.contains(&summary.max_timestamp);
    if !config.log_append_time && !is_in_range {
        // Records without a timestamp carry -1 and are always accepted (`LogValidator.validateTimestamp`).
        refuse_records(batch, ErrorCode::InvalidTimestamp, BAD_TIME, |record| {
            let timestamp = batch.timestamp(record);
            timestamp != -1 && !allowed.contains(&timestamp)
        })?;
    }
    Ok(())
}

/// Bounds the time and memory that claiming the keys of one batch takes.
const MAX_UNIQUE_RECORDS: usize = 100_000;

fn unique_key_error(batch: &ProducedBatch, record: &Record<'_>) -> Option<&'static str> {
    if unique_key(record)?.is_empty() {
        Some("Header pgqueue.unique.key must not be null or empty")
    } else if batch.header.is_transactional() {
        Some("Header pgqueue.unique.key is not supported in transactions; use a producer without transactional.id")
    } else if batch.record_count() > MAX_UNIQUE_RECORDS {
        Some("A batch with header pgqueue.unique.key can have at most 100000 records; reduce batch.size")
    } else {
        None
    }
}

const NO_KEY: &str = "Compacted topic cannot accept message without key";
const BAD_TIME: &str =
    "Timestamp is outside the range allowed by message.timestamp.before.max.ms and message.timestamp.after.max.ms";
const TOO_MANY_HEADERS: &str = "Record has more headers than a PostgreSQL jsonb value can hold";
/// A jsonb array holds 256 MiB, and an empty header takes 20 bytes. Checked before gigabytes of JSON are built.
const MAX_HEADERS: usize = (1 << 28) / 20;

/// Refuses the whole batch if it has such a record (Kafka: `LogValidator.processRecordErrors`).
fn refuse_records(
    batch: &ProducedBatch,
    code: ErrorCode,
    reason: &'static str,
    is_bad: impl Fn(&Record<'_>) -> bool,
) -> Result<(), Failure> {
    reject_records(batch, code, |record| is_bad(record).then_some(reason))
}

/// The same with a reason per record.
fn reject_records(
    batch: &ProducedBatch,
    code: ErrorCode,
    reason: impl Fn(&Record<'_>) -> Option<&'static str>,
) -> Result<(), Failure> {
    let bad =
        batch.records().filter_map(|record| Some((record.offset_delta, StrBytes::from_static_str(reason(&record)?))));
    let records: Vec<_> = bad.take(MAX_RECORD_ERRORS).collect();
    if records.is_empty() {
        return Ok(());
    }
    let cause = if code == ErrorCode::InvalidTimestamp { " due to invalid timestamp" } else { "" };
    let message = Some(format!("One or more records have been rejected{cause}"));
    Err(Failure { code, message, records })
}
