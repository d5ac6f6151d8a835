//! Reads the records at given offsets, for share consumers. The cost depends on their number, not on their distance.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use futures::TryStreamExt;
use sqlx::{Connection, PgConnection, Row};

use super::statements::ReadStatements;
use crate::{
    database::{Statement, act_as},
    error::StoreError,
    log::{
        Isolation, Log, Reader,
        counters::ReadFrom,
        range::{RangeBuilder, ReadLimit},
    },
    offset::Offset,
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

    /// Tries the time partition of the first record, and all of them if a record is missing (storage.md D15).
    async fn read_runs_on(
        &self,
        connection: &mut PgConnection,
        partition: PartitionKey,
        runs: &[Range<Offset>],
        isolation: Isolation,
    ) -> Result<Bytes, StoreError> {
        let Some(first) = runs.first() else { return Ok(Bytes::new()) };
        let statement = |statements: &ReadStatements| bind_runs(statements.read_runs(), partition, runs);
        let mut found_in_one = None;
        if let Some(one) = self.statements_for(connection, partition, first.start.seq()).await? {
            let (records, found) = self.pack(connection, statement(&one), runs, isolation).await?;
            if found == runs.iter().map(|run| run.end.get() - run.start.get()).sum::<i64>() {
                return Ok(records);
            }
            found_in_one = Some(found);
        }
        let (records, found) = self.pack(connection, statement(&self.state.read_statements), runs, isolation).await?;
        if found_in_one == Some(0) && found > 0 {
            self.state.seq_ranges.were_wrong(partition);
        }
        Ok(records)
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
        // One snapshot, because rows may be merged into a batch row between the statements.
        let mut transaction = connection.begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ").await?;
        let row = bind_runs(statements.seqs_of_runs(), partition, runs).fetch_one(&mut *transaction).await?;
        let seqs: Vec<i64> = row.try_get("seqs")?;
        act_as(&mut transaction, role).await?;
        let statement = statements.read_seqs().bind(partition.topic_id).bind(partition.partition_id).bind(seqs);
        let packed = self.pack(&mut transaction, statement, runs, Isolation::ReadCommitted).await;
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
        let (mut rows, mut columns, mut found) = (statement.fetch(connection), None, 0);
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
