//! Validates a batch and brings it into its stored form, reserving memory before it is allocated.

use bytes::Bytes;
use store::{Scheduling, StorageFormat, TopicConfig, unique_key};
use wire::{
    ErrorCode,
    batch::{BatchError, BatchView, Compression, ProduceLimits, ProducedBatch},
};

use super::schema_watch::{SchemaUse, schema_uses};
use crate::net::batch_memory::{BatchMemory, BatchReservation};

/// Larger batches are processed on a blocking thread, so that they delay no other connection.
const MAX_INLINE_BYTES: usize = 2 * 1024 * 1024;
/// Smaller row buffers are not counted: each of the few writers encodes one row at a time.
const MIN_COUNTED_ROW_BYTES: usize = 4 * 1024 * 1024;

/// A batch that is ready to be queued.
pub(super) struct Prepared {
    pub(super) batch: ProducedBatch,
    pub(super) format: StorageFormat,
    pub(super) scheduling: Scheduling,
    pub(super) unique_window_ms: Option<i64>,
    pub(super) schemas: Vec<SchemaUse>,
    pub(super) memory: BatchReservation,
}

enum Attempt {
    Done(Box<Prepared>),
    /// The reservation was too small. It was released, because waiting for more while holding it could deadlock.
    Needs(usize),
}

/// `check` sees the batch with its decompressed records. The result keeps them for rows and for schema validation.
pub(super) async fn prepare<E: From<BatchError> + From<ErrorCode> + Send + 'static>(
    memory: &BatchMemory,
    sent: Bytes,
    limits: ProduceLimits,
    config: TopicConfig,
    check: impl Fn(&ProducedBatch) -> Result<(), E> + Copy + Send + 'static,
) -> Result<Prepared, E> {
    let view = BatchView::parse(&sent)?.0;
    let codec = view.header().compression().unwrap_or(Compression::None);
    let mut bytes = view.decompressed_size_hint().min(limits.max_decompressed_bytes);
    if config.storage_format == StorageFormat::Batches && config.compression.is_some_and(|wanted| wanted != codec) {
        bytes += 2 * bytes.max(sent.len());
    }
    loop {
        let input = Input { sent: sent.clone(), codec, limits, config, bytes, memory: memory.reserve(bytes).await };
        let attempt = if bytes.max(sent.len()) <= MAX_INLINE_BYTES {
            input.attempt(check)
        } else {
            tokio::task::spawn_blocking(move || input.attempt(check))
                .await
                .map_err(|_| ErrorCode::UnknownServerError)?
        };
        match attempt? {
            Attempt::Done(prepared) => return Ok(*prepared),
            Attempt::Needs(more) => bytes = more,
        }
    }
}

struct Input {
    sent: Bytes,
    codec: Compression,
    limits: ProduceLimits,
    config: TopicConfig,
    /// The size of `memory`.
    bytes: usize,
    memory: BatchReservation,
}

impl Input {
    fn attempt<E: From<BatchError>>(self, check: impl Fn(&ProducedBatch) -> Result<(), E>) -> Result<Attempt, E> {
        let Input { sent, codec, limits, config, bytes, mut memory } = self;
        let (is_compressed, maximum) = (codec != Compression::None, limits.max_decompressed_bytes);
        let max_decompressed_bytes = if is_compressed { bytes.min(maximum) } else { maximum };
        let mut batch = match ProducedBatch::validate(sent, ProduceLimits { max_decompressed_bytes, ..limits }) {
            Err(BatchError::DecompressedTooLarge { limit }) if limit < maximum => {
                return Ok(Attempt::Needs(limit.saturating_mul(4).max(MAX_INLINE_BYTES).min(maximum)));
            }
            batch => batch?,
        };
        check(&batch)?;
        let scheduling = if config.scheduling_headers { Scheduling::of(&batch) } else { Scheduling::None };
        let unique_window_ms = config.unique_window_ms.filter(|_| batch.records().any(|it| unique_key(&it).is_some()));
        let format = match scheduling {
            // A transactional batch becomes rows when its transaction commits.
            _ if batch.header.is_transactional() => StorageFormat::Batches,
            // A duplicate cannot be removed from a batch row.
            _ if unique_window_ms.is_some() => StorageFormat::Rows,
            Scheduling::None => config.storage_format,
            // Only record rows have a priority and a delay.
            Scheduling::Priorities | Scheduling::Delays => StorageFormat::Rows,
        };
        let recompresses = format == StorageFormat::Batches && batch.needs_recompression(config.compression);
        let derived = if recompresses { 2 * batch.records.len() } else { row_buffer_bytes(&batch, format) };
        let mut needed = derived + if is_compressed { batch.records.len() } else { 0 };
        if needed > bytes {
            return Ok(Attempt::Needs(needed));
        }
        let schemas = schema_uses(&batch);
        if format == StorageFormat::Batches {
            batch.settle(config.compression)?;
            if !config.validates_schemas() {
                batch.records = Bytes::new(); // `clear` would keep the allocation
            }
            needed = row_buffer_bytes(&batch, format) + if recompresses { batch.bytes.len() } else { 0 };
            needed += if is_compressed { batch.records.len() } else { 0 };
        }
        memory.shrink_to(needed);
        Ok(Attempt::Done(Box::new(Prepared { batch, format, scheduling, unique_window_ms, schemas, memory })))
    }
}

/// The memory that a writer needs to encode the largest row. Each part exists in its column's form and in the COPY
/// buffer: a value may be compressed, a key is also shown in hexadecimal, and headers become JSON.
fn row_buffer_bytes(batch: &ProducedBatch, format: StorageFormat) -> usize {
    let sizes = batch.sizes;
    let bytes = match format {
        StorageFormat::Rows => 2 * sizes.max_value_bytes + 5 * sizes.max_key_bytes + 18 * sizes.max_header_bytes,
        StorageFormat::Batches => 2 * batch.bytes.len(),
    };
    if bytes < MIN_COUNTED_ROW_BYTES { 0 } else { bytes }
}
