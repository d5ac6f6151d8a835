//! A scan without a filter, which merges the partitions by timestamp.
//!
//! The merge works on listings, so a record row is loaded only if it belongs to the page. A batch row is loaded when it
//! comes first, because the timestamps of its records are in its payload.

use std::{cmp::Reverse, collections::BinaryHeap};

use super::{
    candidates::{Candidate, Listing},
    decode::RowRecords,
    page::Capacity,
    request::ScannedRecord,
    scanner::Scanner,
    session::ScanError,
};

const RANGES_PER_STATEMENT: usize = 128;
const ROW_LIMIT_GROWTH: usize = 4;

/// Beyond this size, the unselected records of loaded batches are discarded, and loaded again when they come first.
const MAX_BUFFERED_BYTES: usize = 32 << 20;

/// The next rows of one range.
#[derive(Default)]
struct Cursor {
    listing: Listing,
    /// The unselected records of the first candidate, if that is a loaded batch row.
    batch: Option<RowRecords>,
    row_limit: usize,
}

enum Selected {
    Row(Candidate),
    Record { range: usize, record: ScannedRecord },
}

struct Merge<'s, 'a> {
    scanner: &'s mut Scanner<'a>,
    cursors: Vec<Cursor>,
    /// The ranges that have a candidate, by its priority.
    heads: BinaryHeap<(i64, Reverse<usize>)>,
    /// The unfinished ranges without a candidate. Any of them could have the next record.
    unlisted: Vec<usize>,
    selected: Vec<Selected>,
    /// Counts stored sizes for rows that are not loaded yet.
    capacity: Capacity,
    buffered_bytes: usize,
}

impl Scanner<'_> {
    pub(super) async fn merge(&mut self) -> Result<(), ScanError> {
        let (unlisted, capacity) = (self.unfinished(), self.page.capacity);
        let row_limit = (capacity.records / unlisted.len().max(1)).saturating_mul(2).saturating_add(2);
        let mut merge = Merge {
            cursors: self.ranges.iter().map(|_| Cursor { row_limit, ..Cursor::default() }).collect(),
            scanner: self,
            heads: BinaryHeap::new(),
            unlisted,
            selected: Vec::new(),
            capacity,
            buffered_bytes: 0,
        };
        let outcome = merge.select().await;
        let mut selected = merge.selected.into_iter();
        let outcome = match outcome {
            Ok(()) => self.fill_page(&mut selected).await,
            failure => failure,
        };
        for omitted in selected {
            let (range, offset) = match omitted {
                Selected::Row(row) => (row.range, row.seq.offset()),
                Selected::Record { range, record } => (range, record.offset),
            };
            self.ranges[range].rewind_to(offset, self.direction);
        }
        outcome
    }

    /// Moves selected records to the page. Compressed values can fill it before all are taken.
    async fn fill_page(&mut self, selected: &mut std::vec::IntoIter<Selected>) -> Result<(), ScanError> {
        let mut loaded = Vec::new().into_iter();
        while !self.page.capacity.is_exhausted() {
            if loaded.len() == 0 && matches!(selected.as_slice(), [Selected::Row(_), ..]) {
                let rows = selected.as_slice().iter().filter_map(|item| match item {
                    Selected::Row(row) => Some(*row),
                    Selected::Record { .. } => None,
                });
                let rows: Vec<Candidate> = rows.take(self.pace.rows()).collect();
                loaded = self.load(&rows, self.page.capacity, None).await?.into_iter();
            }
            match selected.next() {
                Some(Selected::Record { range, record }) => self.page.push(range, record),
                Some(Selected::Row(row)) => {
                    let records = loaded.next().into_iter().flat_map(|row| row.records);
                    records.for_each(|record| self.page.push(row.range, record));
                }
                None => break,
            }
        }
        Ok(())
    }
}

impl Merge<'_, '_> {
    /// Selects the records of the page and advances the ranges past them. The time slice limits only the statements.
    async fn select(&mut self) -> Result<(), ScanError> {
        while !self.capacity.is_exhausted() {
            if !self.unlisted.is_empty() {
                if self.scanner.is_out_of_time() {
                    break;
                }
                self.list().await?;
                continue;
            }
            let Some((_, Reverse(range))) = self.heads.pop() else { break };
            let cursor = &mut self.cursors[range];
            let Some(&head) = cursor.listing.candidates.front() else { continue };
            if !head.is_batch {
                cursor.listing.candidates.pop_front();
                self.select_row(head);
            } else if let Some(record) = cursor.batch.as_mut().and_then(|batch| batch.records.pop_front()) {
                self.select_record(range, record);
            } else if self.scanner.is_out_of_time() {
                break;
            } else {
                self.load_batch(head).await?;
            }
            self.enqueue(range);
        }
        Ok(())
    }

    fn select_row(&mut self, row: Candidate) {
        // A damaged batch can claim the offsets of other rows.
        if self.scanner.ranges[row.range].contains(row.seq.offset()) {
            self.scanner.advance_past(row.range, row.seq.offset());
            self.capacity.consume(row.bytes);
            self.selected.push(Selected::Row(row));
        }
    }

    fn select_record(&mut self, range: usize, record: ScannedRecord) {
        self.scanner.advance_past(range, record.offset);
        self.capacity.consume(record.size());
        self.buffered_bytes -= buffered_size(&record);
        self.selected.push(Selected::Record { range, record });
    }

    async fn list(&mut self) -> Result<(), ScanError> {
        let count = self.unlisted.len().min(RANGES_PER_STATEMENT).min(self.scanner.pace.rows());
        let with_limit = |range: usize| (range, self.cursors[range].row_limit.min(self.capacity.records));
        let wanted: Vec<_> = self.unlisted.drain(..count).map(with_limit).collect();
        for ((range, limit), listing) in wanted.iter().zip(self.scanner.list(&wanted).await?) {
            self.cursors[*range] = Cursor { listing, batch: None, row_limit: limit.saturating_mul(ROW_LIMIT_GROWTH) };
            self.enqueue(*range);
        }
        Ok(())
    }

    async fn load_batch(&mut self, row: Candidate) -> Result<(), ScanError> {
        if self.buffered_bytes > MAX_BUFFERED_BYTES {
            self.cursors.iter_mut().for_each(|cursor| cursor.batch = None);
            self.buffered_bytes = 0;
        }
        let batch = self.scanner.load(&[row], self.capacity, None).await?.pop();
        self.buffered_bytes += batch.iter().flat_map(|batch| &batch.records).map(buffered_size).sum::<usize>();
        self.cursors[row.range].batch = batch;
        Ok(())
    }

    /// Advances the range over a finished batch or window, and adds it to `heads` or `unlisted` unless it is finished.
    fn enqueue(&mut self, range: usize) {
        let Cursor { listing, batch, .. } = &mut self.cursors[range];
        if let Some(end) = batch.take_if(|batch| batch.records.is_empty()).and_then(|batch| batch.complete_through) {
            self.scanner.advance_past(range, end);
            listing.candidates.pop_front();
        }
        if let Some(head) = listing.candidates.front_mut() {
            if let Some(record) = batch.as_ref().and_then(|batch| batch.records.front()) {
                head.timestamp = record.timestamp;
            }
            self.heads.push((self.scanner.direction.priority(head.timestamp), Reverse(range)));
            return;
        }
        if let Some(end) = listing.complete_through {
            self.scanner.advance_past(range, end);
        }
        if !self.scanner.ranges[range].is_empty() {
            self.unlisted.push(range);
        }
    }
}

fn buffered_size(record: &ScannedRecord) -> usize {
    size_of::<ScannedRecord>() + record.size()
}
