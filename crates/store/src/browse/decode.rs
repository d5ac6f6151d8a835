//! Extracts the matching records from loaded rows. This can decompress large batches, so it runs on a blocking thread.

use std::{collections::VecDeque, fmt::Display, sync::Arc, time::Instant};

use bytes::Bytes;
use sqlx::{Row, postgres::PgRow};
use wire::batch::{Record, Records};

use super::{
    filter::RecordFilter,
    page::{Capacity, record_size},
    range::{Direction, ScanRange},
    request::ScannedRecord,
};
use crate::{
    error::StoreError,
    offset::Offset,
    record::{RecordColumns, RecordRow, Segment, Stored, Value},
};

/// Above the default of `--max-request-bytes`, which limits the decompressed size of a produced batch.
const MAX_BATCH_BYTES: usize = 256 << 20;

/// A row that was requested, and the range to which its records are clipped.
#[derive(Clone, Copy)]
pub(super) struct RowTarget {
    pub(super) range: ScanRange,
    /// The offset of the row's last record.
    pub(super) offset: Offset,
}

/// The matching records of one row, in scan order.
pub(super) struct RowRecords {
    pub(super) records: VecDeque<ScannedRecord>,
    /// The row's last offset in scan order, unless the capacity has cut off further matches.
    pub(super) complete_through: Option<Offset>,
}

pub(super) struct Decoder {
    pub(super) topic_id: i64,
    pub(super) direction: Direction,
    pub(super) filter: Arc<RecordFilter>,
    pub(super) capacity: Capacity,
    pub(super) deadline: Option<Instant>,
}

impl Decoder {
    /// Returns the records of the first targets, at least one target, until the capacity or the time is used up.
    pub(super) fn decode(mut self, targets: &[RowTarget], rows: &[PgRow]) -> Result<Vec<RowRecords>, StoreError> {
        let columns = rows.first().map(RecordColumns::of).transpose()?;
        let mut rows = rows.iter().peekable();
        let mut decoded = Vec::with_capacity(targets.len());
        for (target, number) in targets.iter().zip(1_i64..) {
            // A volatile policy can hide a row that it allowed in the listing.
            let row = rows.next_if(|row| row.try_get(0).is_ok_and(|n: i64| n == number));
            let stored = row.zip(columns.as_ref()).map(|(row, columns)| columns.decode(row));
            // Clipped, so that a backward scan also advances over a damaged row above its range.
            let end = target.offset.min(target.range.last());
            let mut found = RowRecords { records: VecDeque::new(), complete_through: Some(end) };
            match stored {
                Some(Ok(Stored::Record(record))) => found.records.extend(self.single_record(&record, target)),
                Some(Ok(Stored::Segment(batch))) => found = self.batch_records(&batch, target, end),
                Some(Err(error)) => self.warn_unreadable(target, &error),
                None => {}
            }
            found.records.iter().for_each(|record| self.capacity.consume(record.size()));
            decoded.push(found);
            if self.capacity.is_exhausted() || self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                break;
            }
        }
        Ok(decoded)
    }

    fn single_record(&self, record: &RecordRow<'_>, target: &RowTarget) -> Option<ScannedRecord> {
        let value = record.value.as_ref().map(Value::as_slice);
        self.filter.matches(record.key, value, || record.header_pairs()).then(|| {
            let position = (target.range.partition, target.offset);
            copy_record(position, record.timestamp, record.key, value, record.header_pairs())
        })
    }

    fn batch_records(&self, batch: &Segment<'_>, target: &RowTarget, end: Offset) -> RowRecords {
        let end = if self.direction == Direction::Backward { end.min(batch.first_seq.offset()) } else { end };
        let mut found = RowRecords { records: VecDeque::new(), complete_through: Some(end) };
        if batch.is_aborted || batch.batch.header().is_control() {
            return found;
        }
        let bytes = match batch.batch.decompress(MAX_BATCH_BYTES) {
            Ok(bytes) => bytes,
            Err(error) => {
                self.warn_unreadable(target, &error);
                return found;
            }
        };
        let matches = self.readable_records(batch, &bytes, target).filter(|(offset, record)| {
            target.range.contains(*offset) && self.filter.matches(record.key, record.value, || record.headers.iter())
        });
        let (kept, truncated) = match self.direction {
            Direction::Forward => first_fitting(matches, self.capacity),
            Direction::Backward => last_fitting(matches, self.capacity),
        };
        found.records.extend(kept.into_iter().map(|(offset, record)| {
            let position = (target.range.partition, offset);
            copy_record(position, batch.timestamp(&record), record.key, record.value, record.headers.iter())
        }));
        found.complete_through = (!truncated).then_some(end);
        found
    }

    /// Ends before the first record that is malformed or out of order.
    fn readable_records<'r>(
        &self,
        batch: &Segment<'_>,
        bytes: &'r [u8],
        target: &RowTarget,
    ) -> impl Iterator<Item = BatchRecord<'r>> {
        let first = batch.first_seq.offset();
        let mut allowed = first..target.offset.next();
        Records::new(bytes).map_while(move |record| {
            let record = record.inspect_err(|error| self.warn_unreadable(target, error)).ok()?;
            let offset = first.plus(i64::from(record.offset_delta));
            if !allowed.contains(&offset) {
                self.warn_unreadable(target, &"a record has an invalid offset delta");
                return None;
            }
            allowed.start = offset.next();
            Some((offset, record))
        })
    }

    fn warn_unreadable(&self, target: &RowTarget, error: &dyn Display) {
        tracing::warn!(
            topic_id = self.topic_id,
            partition = target.range.partition,
            offset = target.offset.get(),
            %error,
            "cannot decode a stored row; browsing and searching skip its unreadable records"
        );
    }
}

type BatchRecord<'r> = (Offset, Record<'r>);

fn size((_, record): &BatchRecord<'_>) -> usize {
    record_size(record.key, record.value, record.headers.iter())
}

/// Returns the first records that fit, and whether any were omitted.
fn first_fitting<'r>(
    records: impl Iterator<Item = BatchRecord<'r>>,
    mut capacity: Capacity,
) -> (VecDeque<BatchRecord<'r>>, bool) {
    let mut kept = VecDeque::new();
    for record in records {
        if capacity.is_exhausted() {
            return (kept, true);
        }
        capacity.consume(size(&record));
        kept.push_back(record);
    }
    (kept, false)
}

/// Returns the last records that fit, in reverse order, and whether any were omitted.
fn last_fitting<'r>(
    records: impl Iterator<Item = BatchRecord<'r>>,
    capacity: Capacity,
) -> (VecDeque<BatchRecord<'r>>, bool) {
    let (mut kept, mut bytes, mut truncated) = (VecDeque::new(), 0, false);
    for record in records {
        bytes += size(&record);
        kept.push_front(record);
        while let Some(oldest) = kept.back().map(size)
            && (kept.len() > capacity.records || bytes - oldest >= capacity.bytes)
        {
            kept.pop_back();
            bytes -= oldest;
            truncated = true;
        }
    }
    (kept, truncated)
}

/// Copies, so that a small record does not retain its whole batch.
fn copy_record<'r>(
    (partition, offset): (i32, Offset),
    timestamp: i64,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
    headers: impl Iterator<Item = (&'r [u8], Option<&'r [u8]>)>,
) -> ScannedRecord {
    let copy = Bytes::copy_from_slice;
    let headers = headers.map(|(key, value)| (copy(key), value.map(copy))).collect();
    ScannedRecord { partition, offset, timestamp, key: key.map(copy), value: value.map(copy), headers }
}
