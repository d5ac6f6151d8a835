//! The first and last row of a log, and the offsets that follow from them. `kafka_log_end` has the same rule in SQL.

use sqlx::{Row, postgres::PgRow};

use crate::{offset::Seq, record::Timestamp};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RowPosition {
    pub(super) seq: Seq,
    /// Lower than `seq` for a batch row.
    pub(super) first_seq: Seq,
    pub(super) enqueued_at: Timestamp,
}

impl RowPosition {
    /// From these columns, which are NULL if there is no such row.
    pub(super) fn read(row: &PgRow, [seq, first_seq, at]: [&str; 3]) -> Result<Option<RowPosition>, sqlx::Error> {
        let Some(seq) = row.try_get::<Option<i64>, _>(seq)?.map(Seq::new) else { return Ok(None) };
        Ok(Some(RowPosition { seq, first_seq: Seq::new(row.try_get(first_seq)?), enqueued_at: row.try_get(at)? }))
    }
}

/// Rows before the checkpoint's log start do not count, except that the last row may directly precede it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LogRows {
    pub(super) first: Option<RowPosition>,
    pub(super) last: Option<RowPosition>,
}

/// A log's row in `kafka_partition` (storage.md D3).
#[derive(Debug, Clone, Copy)]
pub(super) struct Checkpoint {
    pub(super) log_start: Seq,
    next: Seq,
    /// The records that compaction has removed, if it has ever run.
    pub(super) compacted_records: Option<i64>,
    first_open: Option<Seq>,
}

impl Checkpoint {
    pub(super) fn read(row: &PgRow) -> Result<Checkpoint, sqlx::Error> {
        Ok(Checkpoint {
            log_start: Seq::new(row.try_get("log_start_seq")?),
            next: Seq::new(row.try_get("next_seq")?),
            compacted_records: row.try_get("compacted_records")?,
            first_open: row.try_get::<Option<i64>, _>("first_open_seq")?.map(Seq::new),
        })
    }

    pub(super) fn bounds(&self, rows: LogRows) -> LogBounds {
        // Readers of a compacted log can resume from any offset, so compaction does not move its start.
        let first = rows.first.map_or(self.next, |row| row.first_seq);
        let start = if self.compacted_records.is_some() { self.log_start } else { self.log_start.max(first) };
        let next = rows.last.map_or(self.next, |row| row.seq.next().max(self.next));
        let retained = self.compacted_records.map_or(i64::MAX, |removed| next.get() - 1 - removed);
        LogBounds {
            start,
            stable: self.first_open.unwrap_or(next).max(start),
            next,
            records: (next.get() - start.get()).min(retained),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LogBounds {
    pub(crate) start: Seq,
    /// The first record of an open transaction, or `next`.
    pub(crate) stable: Seq,
    pub(crate) next: Seq,
    /// As `kafka_log_records` counts them.
    pub(crate) records: i64,
}
