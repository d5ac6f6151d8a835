//! Finding offsets by time.
//!
//! Every row tells the running maximum of its partition's timestamps (`kafka_max_timestamp`, or its
//! own timestamp where that is the maximum). The first record with a timestamp of at least T is the
//! first row whose running maximum is at least T, and running maxima rise with the offset, so a
//! binary search by offset finds it in some twenty index look-ups, however long the log.
//!
//! A segment has the maximum of its records; which of them it is, is read from the batch itself.
//!
//! Rows of pgQueue's clients carry no maximum and count with their own `enqueued_at`; between them
//! and records whose producers' clocks run ahead, the search is exact to that difference.

use std::ops::Range;

use sqlx::{PgConnection, Row, postgres::PgRow};

use super::scope::{GROWTH, Scope};
use crate::{
    error::StoreError,
    locator::{BindBounds, Layout},
    log::{Log, LogEnd},
    offset::{Offset, Seq},
    partition::PartitionKey,
    record::{RecordColumns, Stored},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OffsetAndTimestamp {
    pub offset: Offset,
    /// Milliseconds.
    pub timestamp: i64,
}

/// A row as far as its time is concerned.
#[derive(Clone, Copy)]
pub(super) struct Dated {
    pub(super) first_seq: Seq,
    pub(super) last_seq: Seq,
    /// The largest of its records.
    timestamp: i64,
    running_max: i64,
}

impl Dated {
    fn read(row: &PgRow) -> Result<Dated, StoreError> {
        Ok(Dated {
            first_seq: Seq::new(row.try_get("first_seq")?),
            last_seq: Seq::new(row.try_get("enqueue_seq")?),
            timestamp: row.try_get("timestamp")?,
            running_max: row.try_get("running_max")?,
        })
    }
}

impl Log {
    /// The first record with a timestamp of at least `timestamp`; `None` if there is none.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub async fn offset_for_timestamp(
        &self,
        partition: PartitionKey,
        timestamp: i64,
        end: LogEnd,
    ) -> Result<Option<OffsetAndTimestamp>, StoreError> {
        let (mut low, mut high) = (end.start.seq(), end.high.seq());
        let mut candidate = None;
        while low < high {
            let middle = low.plus((high.get() - low.get()) / 2);
            match self.probe(partition, middle).await? {
                Some(row) if row.last_seq < high && row.running_max < timestamp => low = row.last_seq.next(),
                found => {
                    high = middle;
                    if let Some(row) = found.filter(|row| row.last_seq < end.high.seq()) {
                        candidate = Some(row);
                        high = middle.min(row.first_seq);
                    }
                }
            }
        }
        let mut next = match candidate {
            // A maximum above the truth, from a record that is gone or out of order by SQL.
            Some(row) if row.timestamp < timestamp => {
                self.first_with_timestamp(partition, row.last_seq, timestamp).await?
            }
            found => found,
        };
        while let Some(row) = next {
            let records = self.records(partition, row, end.start.seq()).await?;
            if let Some(found) = records.into_iter().find(|record| record.timestamp >= timestamp) {
                return Ok(Some(found));
            }
            // The log starts within that batch, after the record.
            next = self.first_with_timestamp(partition, row.last_seq.next(), timestamp).await?;
        }
        Ok(None)
    }

    /// The record with the largest timestamp, the first of them (`ListOffsets` −3, KIP-734).
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub async fn offset_of_max_timestamp(
        &self,
        partition: PartitionKey,
        end: LogEnd,
    ) -> Result<Option<OffsetAndTimestamp>, StoreError> {
        let found = match self.probe(partition, end.high.seq().plus(-1)).await? {
            Some(last) => self.offset_for_timestamp(partition, last.running_max, end).await?,
            None => None,
        };
        if found.is_some() || end.start == end.high {
            return Ok(found);
        }
        // That record is gone, and the maxima do not say which one is next.
        let mut largest: Option<OffsetAndTimestamp> = None;
        let mut next = self.largest_timestamp(partition, end.start.seq()).await?;
        while let Some(row) = next {
            for record in self.records(partition, row, end.start.seq()).await? {
                if largest.is_none_or(|largest| record.timestamp > largest.timestamp) {
                    largest = Some(record);
                }
            }
            // Of a batch in which the log starts the largest may be gone.
            let is_whole = row.first_seq >= end.start.seq();
            next = if is_whole { None } else { self.largest_timestamp(partition, row.last_seq.next()).await? };
        }
        Ok(largest)
    }

    /// The first row that ends at or after `seq`.
    async fn probe(&self, partition: PartitionKey, seq: Seq) -> Result<Option<Dated>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let hints = self.locator.layout(&mut connection, partition).await?;
        if let Some(scope) = self.hinted_scope(&hints, seq) {
            let found = self.first_row(&mut connection, &scope, partition, seq..Seq::MAX, i64::MIN).await?;
            if found.is_some_and(|row| row.first_seq <= seq) {
                return Ok(found);
            }
        }
        let layout = self.locator.layout(&mut connection, partition).await?;
        self.next_row(&mut connection, partition, &layout, seq, i64::MIN).await
    }

    async fn first_with_timestamp(
        &self,
        partition: PartitionKey,
        from_seq: Seq,
        timestamp: i64,
    ) -> Result<Option<Dated>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let layout = self.locator.layout(&mut connection, partition).await?;
        self.next_row(&mut connection, partition, &layout, from_seq, timestamp).await
    }

    /// The first row that ends at or after `from` and has at least this timestamp.
    pub(super) async fn next_row(
        &self,
        connection: &mut PgConnection,
        partition: PartitionKey,
        layout: &Layout,
        mut from: Seq,
        min_timestamp: i64,
    ) -> Result<Option<Dated>, StoreError> {
        let mut count = 1_usize;
        while from < Seq::MAX {
            let seqs = layout.head(from..Seq::MAX, count);
            let scope = Scope::Bounded(layout.bounds(&seqs));
            if let Some(row) = self.first_row(connection, &scope, partition, seqs.clone(), min_timestamp).await? {
                return Ok(Some(row));
            }
            count = count.max(seqs.end.get().abs_diff(from.get()) as usize).saturating_mul(GROWTH);
            from = seqs.end;
        }
        Ok(None)
    }

    async fn first_row(
        &self,
        connection: &mut PgConnection,
        scope: &Scope,
        partition: PartitionKey,
        seqs: Range<Seq>,
        min_timestamp: i64,
    ) -> Result<Option<Dated>, StoreError> {
        let (statements, bounds) = scope.statements(self);
        let statement = statements.timestamp_at().bind(partition.topic_id).bind(partition.partition_id);
        let statement = statement.bind(seqs.start.get()).bind(seqs.end.get()).bind(min_timestamp).bind_bounds(bounds);
        statement.fetch_optional(connection).await?.as_ref().map(Dated::read).transpose()
    }

    async fn largest_timestamp(&self, partition: PartitionKey, from_seq: Seq) -> Result<Option<Dated>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let statement = self.state.statements.largest_timestamp().bind(partition.topic_id).bind(partition.partition_id);
        let row = statement.bind(from_seq.get()).fetch_optional(&mut *connection).await?;
        row.as_ref().map(Dated::read).transpose()
    }

    /// The records of a row, from `start` on.
    async fn records(
        &self,
        partition: PartitionKey,
        row: Dated,
        start: Seq,
    ) -> Result<Vec<OffsetAndTimestamp>, StoreError> {
        if row.first_seq == row.last_seq {
            return Ok(vec![OffsetAndTimestamp { offset: row.first_seq.offset(), timestamp: row.timestamp }]);
        }
        let mut connection = self.db.acquire_for_reads().await?;
        let bounds =
            self.locator.layout(&mut connection, partition).await?.bounds(&(row.last_seq..row.last_seq.next()));
        let statement = self.state.read_statements.read_rows().bind(partition.topic_id).bind(partition.partition_id);
        let statement = statement.bind(row.last_seq.get()).bind(1_i64).bind(Seq::MAX.get()).bind_bounds(bounds);
        let found = statement.fetch_optional(&mut *connection).await?;
        let Some(found) = found else { return Ok(Vec::new()) };
        let Stored::Segment(segment) = RecordColumns::of(&found)?.decode(&found)? else { return Ok(Vec::new()) };
        let dated = segment.timestamps()?.into_iter().filter(|(seq, _)| *seq >= start);
        Ok(dated.map(|(seq, timestamp)| OffsetAndTimestamp { offset: seq.offset(), timestamp }).collect())
    }
}
