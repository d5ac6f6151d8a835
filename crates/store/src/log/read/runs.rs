//! Reads the records at given offsets, for share consumers. The cost depends on their number, not on their distance.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use futures::TryStreamExt;
use sqlx::{Connection, PgConnection, Row};

use super::scope::Scope;
use crate::{
    database::{Statement, act_as, stream_rows},
    error::StoreError,
    locator::{BindBounds, TimeBounds},
    log::{
        Isolation, Log, Reader,
        counters::ReadFrom,
        range::{RangeBuilder, ReadLimit},
    },
    offset::{Offset, Seq},
    partition::PartitionKey,
    record::RecordColumns,
};

impl Log {
    /// Returns record batches with every record of `runs` that exists and that the reader may see. They can include other
    /// records of the same batch rows. The runs must be ascending and disjoint, and the caller must limit their size.
    ///
    /// `may_use_tail` must be false for a compacted topic.
    ///
    /// # Errors
    /// [`StoreError::Forbidden`] if the reader's role may not read the table; otherwise if a query fails.
    pub async fn read_runs(
        &self,
        partition: PartitionKey,
        runs: &[Range<Offset>],
        may_use_tail: bool,
        reader: Reader<'_>,
    ) -> Result<Bytes, StoreError> {
        let runs = merge_adjacent(runs);
        if let [run] = runs.as_slice()
            && may_use_tail
            && reader.role.is_none()
            && !self.state.tail.is_off()
            && let Some(records) = self.read_run_from_tail(partition, run)
        {
            self.state.counters.read(ReadFrom::Tail);
            return Ok(records);
        }
        self.state.counters.read(ReadFrom::Postgres);
        let mut connection = self.db.acquire_for_reads().await?;
        match reader.role {
            Some(role) => self.read_runs_as(&mut connection, role, partition, &runs).await,
            None => self.read_runs_on(&mut connection, partition, &runs, reader.isolation).await,
        }
    }

    /// Keeps the partition's next appends in the tail cache, for a reader that has found nothing to read.
    pub fn expect_reader_at_end(&self, partition: PartitionKey) {
        if !self.state.tail.is_off() {
            self.state.waiters.note_reader_at_end(partition);
        }
    }

    /// # Errors
    /// [`StoreError::Forbidden`] unless the role may read the message table; otherwise if a query fails.
    pub async fn check_read_privilege(&self, role: &str) -> Result<(), StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        self.read_runs_as(&mut connection, role, PartitionKey::new(0, 0), &[]).await.map(drop)
    }

    fn read_run_from_tail(&self, partition: PartitionKey, run: &Range<Offset>) -> Option<Bytes> {
        let mut records = BytesMut::new();
        for entry in self.state.tail.covering(partition, run)? {
            wire::batch::slice(&entry, &(run.start.get()..run.end.get()), &mut records).ok()?;
        }
        Some(records.freeze())
    }

    /// Tries the time partition of the first record, and the time bounds of the runs if a record is missing (storage.md D15).
    async fn read_runs_on(
        &self,
        connection: &mut PgConnection,
        partition: PartitionKey,
        runs: &[Range<Offset>],
        isolation: Isolation,
    ) -> Result<Bytes, StoreError> {
        let Some(seqs) = seqs_of(runs) else { return Ok(Bytes::new()) };
        let statement = |scope: Scope| {
            let (statements, bounds) = scope.statements(self);
            bind_runs(statements.read_runs(), partition, runs).bind_bounds(bounds)
        };
        let hints = self.locator.layout(connection, partition).await?;
        if let Some(scope) = self.hinted_scope(&hints, seqs.start) {
            let (records, found) = self.pack(connection, statement(scope), runs, isolation).await?;
            if found == runs.iter().map(|run| run.end.get() - run.start.get()).sum::<i64>() {
                return Ok(records);
            }
        }
        let scope = Scope::Bounded(self.locator.layout(connection, partition).await?.bounds(&seqs));
        Ok(self.pack(connection, statement(scope), runs, isolation).await?.0)
    }

    /// Finds the rows as the gateway, because a search as the role would scan every row that a policy hides.
    async fn read_runs_as(
        &self,
        connection: &mut PgConnection,
        role: &str,
        partition: PartitionKey,
        runs: &[Range<Offset>],
    ) -> Result<Bytes, StoreError> {
        let statements = &self.state.read_statements;
        let bounds = match seqs_of(runs) {
            Some(seqs) => self.locator.layout(connection, partition).await?.bounds(&seqs),
            None => TimeBounds::ANY,
        };
        // One snapshot, because rows may be merged into a batch row between the statements.
        let mut transaction = connection.begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ").await?;
        let statement = bind_runs(statements.seqs_of_runs(), partition, runs).bind_bounds(bounds);
        let row = statement.fetch_one(&mut *transaction).await?;
        let seqs: Vec<i64> = row.try_get("seqs")?;
        act_as(&mut transaction, role).await?;
        let statement = statements.read_seqs().bind(partition.topic_id).bind(partition.partition_id).bind(seqs);
        let packed = self.pack(&mut transaction, statement.bind_bounds(bounds), runs, Isolation::ReadCommitted).await;
        let (records, _) = packed.map_err(StoreError::of_role)?;
        transaction.commit().await?;
        Ok(records)
    }

    /// Returns the statement's rows as record batches, and how many offsets of `runs` they cover.
    async fn pack(
        &self,
        connection: &mut PgConnection,
        statement: Statement<'_>,
        mut runs: &[Range<Offset>],
        isolation: Isolation,
    ) -> Result<(Bytes, i64), StoreError> {
        let unlimited = ReadLimit { max_bytes: usize::MAX, at_least_one: true };
        let mut batches = RangeBuilder::new(self.cluster.leader_epoch(), unlimited).for_reader(isolation);
        let (mut rows, mut columns, mut found) = (stream_rows(statement, connection), None, 0);
        while let Some(row) = rows.try_next().await? {
            let columns = match &columns {
                Some(columns) => columns,
                None => columns.insert(RecordColumns::of(&row)?),
            };
            let stored = columns.decode(&row)?;
            let (start, end) = (stored.first_seq().offset(), stored.last_seq().next().offset());
            runs = &runs[runs.partition_point(|run| run.end <= start)..];
            let overlapping = runs.iter().take_while(|run| run.start < end);
            found += overlapping.map(|run| run.end.min(end).get() - run.start.max(start).get()).sum::<i64>();
            batches.push(&stored);
        }
        Ok((batches.finish().records, found))
    }
}

fn bind_runs<'q>(statement: Statement<'q>, partition: PartitionKey, runs: &[Range<Offset>]) -> Statement<'q> {
    let (firsts, lasts): (Vec<i64>, Vec<i64>) =
        runs.iter().map(|run| (run.start.seq().get(), run.end.seq().get() - 1)).unzip();
    statement.bind(partition.topic_id).bind(partition.partition_id).bind(firsts).bind(lasts)
}

/// From the first run to the last.
fn seqs_of(runs: &[Range<Offset>]) -> Option<Range<Seq>> {
    Some(runs.first()?.start.seq()..runs.last()?.end.seq())
}

fn merge_adjacent(runs: &[Range<Offset>]) -> Vec<Range<Offset>> {
    let mut merged: Vec<Range<Offset>> = Vec::with_capacity(runs.len());
    for run in runs {
        match merged.last_mut() {
            Some(last) if last.end == run.start => last.end = run.end,
            _ => merged.push(run.clone()),
        }
    }
    merged
}
