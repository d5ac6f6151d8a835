//! A batch of a committing transaction, decompressed within the produce memory budget.

use std::time::Duration;

use sqlx::{Row as _, postgres::PgRow};
use tokio::time::timeout;
use wire::batch::ProducedBatch;

use crate::{
    conversion::of_segment,
    database::Database,
    error::StoreError,
    offset::Seq,
    partition::PartitionKey,
    record::{Placement, RecordColumns, Row, RowCursor, StorageFormat, Stored, Timestamp},
};

/// Smaller batches are not counted: only a few transactions end concurrently, each with one batch at a time.
const MIN_COUNTED_BYTES: usize = 2 * 1024 * 1024;
/// The wait happens inside a PostgreSQL transaction, so it must end before the session looks stalled.
const MAX_MEMORY_WAIT: Duration = Duration::from_secs(2);

pub(super) struct CommittedBatch {
    batch: ProducedBatch,
    placement: Placement,
    max_timestamp_before: i64,
    log_start: Seq,
    last_seq: Seq,
    _memory: Option<Box<dyn Send + Sync>>,
}

impl CommittedBatch {
    pub(super) async fn read(db: &Database, row: &PgRow, columns: &RecordColumns) -> Result<Self, StoreError> {
        let Stored::Segment(segment) = columns.decode(row)? else {
            return Err(StoreError::Corrupt(
                "expected a record batch in the transaction but found a single record".to_owned(),
            ));
        };
        let bytes = segment.batch.bytes().len().saturating_add(segment.batch.decompressed_size_hint());
        let mut memory = None;
        if let Some(limits) = db.contention().limits.get().filter(|_| bytes >= MIN_COUNTED_BYTES) {
            let exhausted = |_| {
                StoreError::Contended(
                    "other transaction commits are using the memory allowed by --produce-memory-bytes".to_owned(),
                )
            };
            memory = Some(timeout(MAX_MEMORY_WAIT, limits.reserve_for_commit(bytes)).await.map_err(exhausted)?);
        }
        let old = of_segment(row, &segment)?;
        Ok(Self {
            placement: Placement {
                partition: PartitionKey::read(row)?,
                first_seq: old.first_seq,
                format: StorageFormat::Rows,
                log_append_time: old.log_append_time,
                is_scheduled: row.try_get("is_scheduled")?,
                delays_from: Some(Timestamp(row.try_get("enqueued_us")?)),
            },
            max_timestamp_before: row.try_get::<Option<i64>, _>("max_timestamp_before")?.unwrap_or(-1),
            log_start: Seq::new(row.try_get("log_start_seq")?),
            last_seq: old.last_seq,
            batch: old.batch,
            _memory: memory,
        })
    }

    pub(super) fn cursor(&self) -> RowCursor<'_> {
        RowCursor::new(&self.batch, self.placement, self.max_timestamp_before)
    }

    /// Deleted records are not restored, except the last row, from which pgQueue clients derive the next sequence number.
    pub(super) fn keeps(&self, row: &Row<'_>) -> bool {
        row.seq >= self.log_start || row.seq == self.last_seq
    }
}
