//! Packing rows into record batches.

use bytes::{Bytes, BytesMut};
use wire::batch::{BatchBuilder, BatchHeader, TimestampType, passed_over};

use super::log_end::Isolation;
use crate::{
    offset::Offset,
    record::{RecordRow, Segment, Stored},
};

/// Milliseconds between records of one batch, which are 24 days: some readers (the crate kafka-protocol) have no more than 32
/// bits for them.
const MOST_APART: u64 = i32::MAX as u64;

/// How much one read may return.
#[derive(Debug, Clone, Copy)]
pub struct ReadLimit {
    /// Bytes of the record batches.
    pub max_bytes: usize,
    /// The first record comes even if it is larger (KIP-74: a consumer must get past it).
    pub at_least_one: bool,
}

/// Records that follow each other, in whole batches.
#[derive(Debug)]
pub(super) struct Range {
    pub(super) records: Bytes,
    /// `None`: there are none. Before the one that was asked for where that is within a batch. A replica read
    /// reports the requested offset if it has verified that a gap follows it. A read also reports `None` if it found a gap
    /// between two of its statements, which retention may have caused.
    pub(super) first_offset: Option<Offset>,
    /// After the last record; 0 if there is none.
    pub(super) next_offset: Offset,
    /// The limit has kept out what follows.
    pub(super) is_cut: bool,
}

/// Packs records into as few batches as their timestamp types allow, and takes whole batches as they are.
pub(super) struct RangeBuilder {
    leader_epoch: i32,
    limit: ReadLimit,
    isolation: Isolation,
    finished: BytesMut,
    open: Option<(TimestampType, BatchBuilder)>,
    pub(super) rows: usize,
    first_offset: Option<Offset>,
    pub(super) next_offset: Offset,
}

impl RangeBuilder {
    pub(super) fn new(leader_epoch: i32, limit: ReadLimit) -> Self {
        Self {
            leader_epoch,
            limit,
            isolation: Isolation::ReadUncommitted,
            finished: BytesMut::new(),
            open: None,
            rows: 0,
            first_offset: None,
            next_offset: Offset::ZERO,
        }
    }

    /// Of aborted transactions a reader of committed records gets to know where they end, and no more.
    pub(super) fn for_reader(self, isolation: Isolation) -> Self {
        Self { isolation, ..self }
    }

    /// `false`: there is no room for it, and it is left out.
    pub(super) fn push(&mut self, stored: &Stored<'_>) -> bool {
        self.first_offset.get_or_insert(stored.first_seq().offset());
        let is_in = match stored {
            Stored::Record(record) => self.push_record(record),
            Stored::Segment(segment) => self.push_segment(segment),
        };
        if is_in {
            self.next_offset = stored.last_seq().next().offset();
            self.rows += 1;
        }
        is_in
    }

    /// Leads the reader over what it may not see or is gone, of which there is something; as far as one batch can.
    pub(super) fn pass_over(&mut self, hidden: std::ops::Range<Offset>) {
        self.close();
        let first = hidden.start.get();
        let last = (hidden.end.get() - 1).min(first + i64::from(i32::MAX));
        self.finished.extend_from_slice(&passed_over(first, last, self.leader_epoch, &BatchHeader::default()));
        self.next_offset = Offset::new(last + 1);
    }

    fn push_segment(&mut self, segment: &Segment<'_>) -> bool {
        let (first, last) = (segment.first_seq.offset().get(), segment.last_seq.offset().get());
        let placeholder = (segment.is_aborted && self.isolation == Isolation::ReadCommitted)
            .then(|| passed_over(first, last, self.leader_epoch, segment.batch.header()));
        let size = self.size() + placeholder.as_ref().map_or(segment.batch.bytes().len(), |bytes| bytes.len());
        if size > self.limit.max_bytes && !(self.limit.at_least_one && self.rows == 0) {
            return false;
        }
        self.close();
        match placeholder {
            Some(bytes) => self.finished.extend_from_slice(&bytes),
            None => segment.batch.put_at(first, self.leader_epoch, &mut self.finished),
        }
        true
    }

    fn push_record(&mut self, record: &RecordRow<'_>) -> bool {
        let timestamp_type =
            if record.log_append_time { TimestampType::LogAppendTime } else { TimestampType::CreateTime };
        let is_apart = |(open_type, batch): &(TimestampType, BatchBuilder)| {
            let delta = batch.timestamp_delta(record.timestamp);
            let most = if timestamp_type == TimestampType::LogAppendTime { 0 } else { MOST_APART };
            *open_type != timestamp_type || delta.unsigned_abs() > most
        };
        if self.open.as_ref().is_some_and(is_apart) {
            self.close();
        }
        if !self.has_room(record, timestamp_type) {
            return false;
        }
        if self.try_push(record, timestamp_type).is_err() {
            // Full. A new batch takes it.
            self.close();
            let _ = self.try_push(record, timestamp_type);
        }
        true
    }

    pub(super) fn size(&self) -> usize {
        self.finished.len() + self.open.as_ref().map_or(0, |(_, batch)| batch.encoded_size())
    }

    /// Bytes of a record on average.
    pub(super) fn row_bytes(&self) -> Option<usize> {
        self.size().checked_div(self.rows).map(|bytes| bytes.max(1))
    }

    /// The batch that is open, or a new one that starts at `offset`.
    fn open(&mut self, offset: Offset, timestamp_type: TimestampType) -> &mut BatchBuilder {
        let leader_epoch = self.leader_epoch;
        let new = || (timestamp_type, BatchBuilder::new(offset.get(), leader_epoch, timestamp_type));
        &mut self.open.get_or_insert_with(new).1
    }

    fn has_room(&mut self, record: &RecordRow<'_>, timestamp_type: TimestampType) -> bool {
        let offset = record.seq.offset();
        let limit = self.limit;
        let finished = self.finished.len();
        let batch = self.open(offset, timestamp_type);
        if limit.at_least_one && finished == 0 && batch.is_empty() {
            return true;
        }
        let value = record.value.as_ref().map(|value| value.as_slice());
        let size = batch.encoded_size_with(offset.get(), record.timestamp, record.key, value, record.header_pairs());
        finished + size <= limit.max_bytes
    }

    fn try_push(
        &mut self,
        record: &RecordRow<'_>,
        timestamp_type: TimestampType,
    ) -> Result<(), wire::batch::BatchFull> {
        let offset = record.seq.offset();
        let value = record.value.as_ref().map(|value| value.as_slice());
        let batch = self.open(offset, timestamp_type);
        batch.push(offset.get(), record.timestamp, record.key, value, record.header_pairs())
    }

    fn close(&mut self) {
        if let Some((_, batch)) = self.open.take() {
            self.finished.extend_from_slice(&batch.finish());
        }
    }

    pub(super) fn finish(mut self) -> Range {
        let records = match self.open.take() {
            Some((_, batch)) if self.finished.is_empty() => batch.finish(),
            Some((_, batch)) => {
                self.finished.extend_from_slice(&batch.finish());
                self.finished.freeze()
            }
            None => self.finished.freeze(),
        };
        Range { records, first_offset: self.first_offset, next_offset: self.next_offset, is_cut: false }
    }
}
