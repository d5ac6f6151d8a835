//! Limits the duration of an append transaction, because every batch in it waits for the whole (storage.md D2).

use std::time::Duration;

use super::types::Append;
use crate::{contention::TableSpace, record::StorageFormat};

/// A batch beyond either limit is written in a transaction of its own.
const LARGE_ROWS: usize = 20_000;
const LARGE_BYTES: usize = 8 * 1024 * 1024;
/// Record headers that count as one row.
const HEADERS_PER_ROW: usize = 8;
/// Rows that a record counts as if it claims a unique key.
const ROWS_PER_UNIQUE_RECORD: usize = 5;
/// Batches up to this size may exceed the row limit by a tenth, so that they need not queue behind a backlog.
const SMALL_ROWS: usize = 128;
/// Long enough to make the cost of the commit negligible.
const TARGET_DURATION: Duration = Duration::from_millis(250);
const MAX_ROWS: usize = 200_000;
/// The header and the fixed columns of a row.
const ROW_OVERHEAD_BYTES: u64 = 128;
/// PostgreSQL stores larger values in the TOAST table.
const MAX_INLINE_BYTES: u64 = 1_900;

impl Append {
    /// The work for PostgreSQL, in rows.
    pub(super) fn weight(&self) -> usize {
        let rows_per_record = if self.unique_window_ms.is_some() { ROWS_PER_UNIQUE_RECORD } else { 1 };
        match self.format {
            StorageFormat::Rows => {
                rows_per_record * self.batch.record_count() + self.batch.sizes.headers / HEADERS_PER_ROW
            }
            StorageFormat::Batches => 1,
        }
    }

    pub(super) fn has_many_rows(&self) -> bool {
        self.weight() > LARGE_ROWS
    }

    pub(super) fn is_large(&self) -> bool {
        self.has_many_rows() || self.bytes() > LARGE_BYTES
    }
}

/// Estimates the space that the rows of these batches take, without their index entries.
pub(super) fn table_space<'a>(appends: impl Iterator<Item = &'a Append>) -> TableSpace {
    let mut space = TableSpace::default();
    for append in appends {
        let (rows, bytes) = (u64::from(append.rows().unsigned_abs()), append.bytes() as u64);
        space.table_bytes += rows * ROW_OVERHEAD_BYTES;
        *(if bytes > rows * MAX_INLINE_BYTES { &mut space.toast_bytes } else { &mut space.table_bytes }) += bytes;
    }
    space
}

/// The number of rows that PostgreSQL recently wrote in the target duration.
#[derive(Clone, Copy)]
pub(super) struct RowLimit(usize);

impl Default for RowLimit {
    fn default() -> Self {
        Self(LARGE_ROWS)
    }
}

impl RowLimit {
    /// `None` if the transaction was too small to show the rate.
    pub(super) fn measured(rows: usize, elapsed: Duration) -> Option<Self> {
        let limit = rows as f64 * TARGET_DURATION.div_duration_f64(elapsed);
        (rows >= LARGE_ROWS / 2).then(|| Self((limit as usize).clamp(LARGE_ROWS, MAX_ROWS)))
    }
}

/// The space in a transaction that is being filled.
pub(super) struct Capacity {
    max_bytes: usize,
    max_rows: usize,
    accepts_large: bool,
    pub(super) bytes: usize,
    rows: usize,
    has_large: bool,
}

impl Capacity {
    pub(super) fn new(max_bytes: usize, RowLimit(max_rows): RowLimit, accepts_large: bool) -> Self {
        Self { max_bytes, max_rows, accepts_large, bytes: 0, rows: 0, has_large: false }
    }

    pub(super) fn is_full(&self) -> bool {
        self.has_large || self.bytes >= self.max_bytes
    }

    /// Counts the batch if it fits. The first batch may exceed the limits.
    pub(super) fn admit(&mut self, append: &Append) -> bool {
        let (bytes, rows) = (self.bytes + append.bytes(), self.rows + append.weight());
        let max_rows = self.max_rows + if append.weight() <= SMALL_ROWS { self.max_rows / 10 } else { 0 };
        let fits = match self.rows {
            0 => self.accepts_large || !append.is_large(),
            _ => !self.has_large && !append.is_large() && bytes <= self.max_bytes && rows <= max_rows,
        };
        if fits {
            (self.bytes, self.rows, self.has_large) = (bytes, rows, append.is_large());
        }
        fits
    }
}
