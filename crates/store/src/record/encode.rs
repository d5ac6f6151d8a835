//! Records as rows; [`super::decode`] is the reverse.

use std::fmt::Write as _;

use bytes::Bytes;
use clap::ValueEnum;
use wire::batch::{ProducedBatch, Record, Records};

use super::{
    column::Json,
    columns::{PLAIN, Row, SNAPPY, flags, priority},
    headers,
    schedule::Schedule,
    storage_format::StorageFormat,
    timestamp::Timestamp,
};
use crate::{database::Encoding, offset::Seq, partition::PartitionKey};

/// `payload_compression` of the rows that the gateway writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum PayloadCompression {
    /// No compression by the gateway
    None,
    /// Raw Snappy blocks (payload_compression = 1 in pgQueue)
    Snappy,
}

/// Where a batch goes: what the partition's lock holder knows and the batch does not.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Placement {
    pub(crate) partition: PartitionKey,
    pub(crate) first_seq: Seq,
    pub(crate) format: StorageFormat,
    /// Set for LogAppendTime topics: the transaction's `now()` in milliseconds.
    pub(crate) log_append_time: Option<i64>,
    /// The scheduling headers of the records apply.
    pub(crate) is_scheduled: bool,
    /// The time of the append, from which delays count. Required if a record has a delay.
    pub(crate) delays_from: Option<Timestamp>,
}

/// A position in the rows of a batch, so that encoding can pause while rows are sent.
pub(crate) struct RowCursor<'b> {
    batch: &'b ProducedBatch,
    at: Placement,
    records: Records<'b>,
    index: i32,
    /// The partition's running maximum before the next row.
    max_timestamp: i64,
    /// The records that are stored as empty rows, in ascending order.
    pub(crate) duplicates: Vec<Seq>,
}

impl<'b> RowCursor<'b> {
    pub(crate) fn new(batch: &'b ProducedBatch, at: Placement, max_timestamp: i64) -> Self {
        Self { batch, at, records: Records::new(&batch.records), index: 0, max_timestamp, duplicates: Vec::new() }
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.index >= self.batch.header.records_count
    }

    /// The partition's running maximum after the whole batch.
    pub(crate) fn final_max_timestamp(&self) -> i64 {
        self.max_timestamp.max(self.at.log_append_time.unwrap_or(self.batch.summary.max_timestamp))
    }
}

/// Makes rows; keeps the buffers of what has to be encoded for them.
pub(crate) struct RowMaker {
    compression: PayloadCompression,
    encoding: Encoding,
    snappy: snap::raw::Encoder,
    compressed: Vec<u8>,
    hex: String,
    json: String,
    /// A batch whose header says when it was appended.
    stamped: Bytes,
}

impl RowMaker {
    pub(crate) fn new(compression: PayloadCompression, encoding: Encoding) -> Self {
        Self {
            compression,
            encoding,
            snappy: snap::raw::Encoder::new(),
            compressed: Vec::new(),
            hex: String::new(),
            json: String::new(),
            stamped: Bytes::new(),
        }
    }

    /// Hands the rows of `batch` to `take`; `max_timestamp` is the partition's running maximum and is moved on.
    pub(crate) fn each_row(
        &mut self,
        batch: &ProducedBatch,
        at: Placement,
        max_timestamp: &mut i64,
        mut take: impl FnMut(&Row<'_>),
    ) {
        let mut cursor = RowCursor::new(batch, at, *max_timestamp);
        while let Some(row) = self.next_row(&mut cursor) {
            take(&row);
        }
        *max_timestamp = cursor.max_timestamp;
    }

    /// The whole batch in one row.
    fn segment<'a>(&'a mut self, batch: &'a ProducedBatch, at: Placement, max_timestamp: &mut i64) -> Row<'a> {
        let header = &batch.header;
        let timestamp = at.log_append_time.unwrap_or(batch.summary.max_timestamp);
        let mut payload = &batch.bytes;
        let mut flags = flags::SEGMENT | if at.is_scheduled { flags::SCHEDULED } else { 0 };
        if let Some(time) = at.log_append_time {
            self.stamped = batch.appended_at(time);
            payload = &self.stamped;
            flags |= flags::LOG_APPEND_TIME;
        }
        let is_idempotent = header.producer_id >= 0;
        let before = *max_timestamp;
        *max_timestamp = timestamp.max(before);
        Row {
            partition: at.partition,
            seq: at.first_seq.plus(i64::from(header.records_count) - 1),
            priority: priority::SEGMENT,
            deliver_at: None,
            routing_key: "",
            payload,
            payload_compression: PLAIN,
            headers: None,
            key: None,
            flags: Some(flags),
            timestamp: at.log_append_time.is_none().then_some(timestamp),
            max_timestamp: (timestamp < before).then_some(before),
            producer_id: is_idempotent.then_some(header.producer_id),
            producer_epoch: is_idempotent.then_some(header.producer_epoch),
            base_sequence: is_idempotent.then_some(header.base_sequence),
            batch_records: Some(header.records_count),
        }
    }

    /// Returns the row at `cursor` and advances it.
    #[inline]
    pub(crate) fn next_row<'a, 'b: 'a>(&'a mut self, cursor: &mut RowCursor<'b>) -> Option<Row<'a>> {
        if cursor.is_finished() {
            return None;
        }
        let RowCursor { batch, at, index, max_timestamp, .. } = *cursor;
        let header = &batch.header;
        if at.format == StorageFormat::Batches {
            cursor.index = header.records_count;
            return Some(self.segment(batch, at, &mut cursor.max_timestamp));
        }
        let record = cursor.records.next()?.ok()?;
        let timestamp = at.log_append_time.unwrap_or_else(|| batch.timestamp(&record));
        cursor.index += 1;
        cursor.max_timestamp = timestamp.max(max_timestamp);
        let ends_batch = header.producer_id >= 0 && cursor.is_finished();
        let row = Row {
            seq: at.first_seq.plus(i64::from(index)),
            timestamp: at.log_append_time.is_none().then_some(timestamp),
            max_timestamp: (timestamp < max_timestamp).then_some(max_timestamp),
            producer_id: ends_batch.then_some(header.producer_id),
            producer_epoch: ends_batch.then_some(header.producer_epoch),
            base_sequence: ends_batch.then_some(header.base_sequence),
            batch_records: ends_batch.then_some(header.records_count),
            ..self.row(&record, at)
        };
        Some(if cursor.duplicates.binary_search(&row.seq).is_ok() { emptied(row) } else { row })
    }

    /// What comes from the record alone.
    fn row<'a>(&'a mut self, record: &Record<'a>, at: Placement) -> Row<'a> {
        let mut flags = if at.log_append_time.is_some() { flags::LOG_APPEND_TIME } else { 0 };
        if record.value.is_none() {
            flags |= flags::NULL_VALUE;
        }
        let (routing_key, key) = match record.key {
            None => {
                flags |= flags::NULL_KEY;
                ("", None)
            }
            Some(key) => match std::str::from_utf8(key).ok().filter(|text| self.encoding.holds(text)) {
                Some(text) => (text, None),
                None => {
                    flags |= flags::KEY_IN_BYTES;
                    fill_hex(key, &mut self.hex);
                    (self.hex.as_str(), Some(key))
                }
            },
        };
        let value = record.value.unwrap_or_default();
        let compressed = match self.compression {
            PayloadCompression::Snappy if !value.is_empty() => {
                self.compressed.resize(snap::raw::max_compress_len(value.len()), 0);
                // Fails only for inputs of 4 GiB and more, which no request can hold.
                self.snappy.compress(value, &mut self.compressed).ok()
            }
            _ => None,
        };
        let (payload, payload_compression) = match compressed {
            Some(length) => (&self.compressed[..length], SNAPPY),
            None => (value, PLAIN),
        };
        let headers = (!record.headers.is_empty()).then(|| {
            self.json.clear();
            headers::encode(record.headers.iter(), self.encoding, &mut self.json);
            Json(self.json.as_str())
        });
        let schedule = if at.is_scheduled { Schedule::of(record).ok().flatten() } else { None };
        let Schedule { priority, delay_ms } = schedule.unwrap_or_default();
        Row {
            partition: at.partition,
            seq: at.first_seq,
            priority,
            deliver_at: at.delays_from.filter(|_| delay_ms > 0).map(|time| time.plus_ms(delay_ms)),
            routing_key,
            payload,
            payload_compression,
            headers,
            key,
            flags: (flags != 0).then_some(flags),
            timestamp: None,
            max_timestamp: None,
            producer_id: None,
            producer_epoch: None,
            base_sequence: None,
            batch_records: None,
        }
    }
}

/// The row of a duplicate. It keeps the producer's state, and the key, on which a row security policy may depend.
fn emptied(row: Row<'_>) -> Row<'_> {
    Row {
        priority: priority::SEGMENT,
        deliver_at: None,
        payload: &[],
        payload_compression: PLAIN,
        headers: None,
        flags: Some(row.flags.unwrap_or(0) | flags::DUPLICATE),
        ..row
    }
}

/// A key that is no text, shown as Postgres shows a bytea: `\x00ff`.
fn fill_hex(key: &[u8], hex: &mut String) {
    hex.clear();
    hex.push_str("\\x");
    for byte in key {
        // A String takes everything.
        let _ = write!(hex, "{byte:02x}");
    }
}
