//! The end of a transaction: what waited as record batches becomes what its topic stores, or is marked as aborted.
//!
//! No partition is locked for it: the records have had their seqs since they came.

use std::sync::Arc;

use sqlx::{Connection, PgConnection, Row as _, postgres::PgRow};

use super::{
    batch_statements::BatchStatements, committed_batch::CommittedBatch, handle::Transactions, rules::Producer,
};
use crate::{
    database::{Bind, Bound, CopySink, Encoding, PipelinedTransaction, Results, Ticket, act_as, act_as_gateway},
    error::StoreError,
    partition::PartitionKey,
    record::{CopyEncoder, RecordColumns, RowChunk, RowMaker},
};

/// A commit or an abort.
#[derive(Clone, Copy)]
pub(super) struct End<'a> {
    pub(super) producer: Producer,
    pub(super) commits: bool,
    /// The database role that writes the rows.
    pub(super) role: Option<&'a str>,
    pub(super) encoding: Encoding,
}

impl End<'_> {
    pub(super) fn abort(producer: Producer, encoding: Encoding) -> Self {
        End { producer, commits: false, role: None, encoding }
    }
}

/// The queued statements of an end's first round trip.
pub(super) struct Preparing {
    statements: Arc<BatchStatements>,
    locked: Ticket,
    /// For a commit that searches all time partitions.
    incomplete: Option<Ticket>,
    /// For a commit: the first batches.
    batches: Option<Ticket>,
    offsets: Ticket,
}

/// Their results.
pub(super) struct Prepared {
    statements: Arc<BatchStatements>,
    batches: Vec<PgRow>,
    offsets: Vec<PgRow>,
}

impl Preparing {
    /// `None` if the statements had no effect. Rejects the commit if SQL has deleted some of the transaction's batches.
    pub(super) fn read(self, results: &mut Results) -> Result<Option<Prepared>, StoreError> {
        if results.rows(self.locked).is_empty() {
            return Ok(None);
        }
        if let Some(row) = self.incomplete.and_then(|incomplete| results.rows(incomplete).first()) {
            let (topic, partition): (String, i32) = (row.try_get("topic_name")?, row.try_get("partition_id")?);
            return Err(StoreError::Refused(format!(
                "records of the transaction were deleted from {topic}-{partition} before its commit"
            )));
        }
        let batches = self.batches.map(|batches| results.take(batches)).unwrap_or_default();
        Ok(Some(Prepared { statements: self.statements, batches, offsets: results.take(self.offsets) }))
    }
}

impl Transactions {
    /// Queues the first half of an end, after the statement that locks the transactional ID. With `unchecked_id`, the
    /// caller has not seen that statement's result yet, and these take effect only if the producer can end its transaction.
    /// They also have no effect if the transaction needs rows outside the recent time partitions.
    pub(super) fn prepare(
        &self,
        transaction: &mut PipelinedTransaction<'_>,
        end: &End<'_>,
        unchecked_id: Option<&str>,
    ) -> Preparing {
        self.prepare_with(self.batch_searches.recent(self.db.tables()), transaction, end, unchecked_id)
    }

    fn prepare_with(
        &self,
        statements: Arc<BatchStatements>,
        transaction: &mut PipelinedTransaction<'_>,
        end: &End<'_>,
        unchecked_id: Option<&str>,
    ) -> Preparing {
        let (producer, searches_all) = (end.producer, Arc::ptr_eq(&statements, &self.batch_searches.all));
        let lock_timeout_ms = i64::try_from(self.db.config().postgres.lock_timeout.as_millis()).unwrap_or(0);
        let prepare = Bound::new(statements.prepare_end()).bind(producer.id).bind(end.commits).bind(lock_timeout_ms);
        let locked = transaction.push(prepare.bind(unchecked_id).bind(producer.epoch));
        let mut push = |statement| transaction.push(Bound::new(statement).bind(producer.id));
        let incomplete = (end.commits && searches_all).then(|| push(statements.incomplete_partition()));
        let batches = end.commits.then(|| push(statements.take_batches()));
        Preparing { locked, incomplete, batches, offsets: push(self.statements.kept_offsets()), statements }
    }

    /// Ends the transaction, runs `save` and commits. Returns the partitions that the producer has written to.
    pub(super) async fn finish(
        &self,
        mut transaction: PipelinedTransaction<'_>,
        end: &End<'_>,
        mut prepared: Option<Prepared>,
        save: Bound,
    ) -> Result<Vec<PartitionKey>, StoreError> {
        // The caller of a commit has already tried the recent time partitions.
        if prepared.is_none() && !end.commits {
            prepared = self.prepare(&mut transaction, end, None).read(&mut transaction.flush().await?)?;
        }
        if prepared.is_none() {
            let preparing = self.prepare_with(Arc::clone(&self.batch_searches.all), &mut transaction, end, None);
            prepared = preparing.read(&mut transaction.flush().await?)?;
        }
        let Prepared { statements, batches, offsets } =
            prepared.ok_or_else(|| StoreError::Internal("the transaction's rows were not locked".to_owned()))?;
        let mut rows = RowMaker::new(self.db.config().append.payload_compression, end.encoding);
        let last_batches = self.write_earlier_batches(&mut transaction, &statements, end, batches, &mut rows).await?;
        let sink = (!last_batches.is_empty()).then(|| transaction.push_copy(self.statements.copy_rows()));
        let of_producer = |statement| Bound::new(statement).bind(end.producer.id);
        if !end.commits {
            transaction.push(of_producer(statements.mark_aborted()));
            transaction.push(of_producer(self.statements.note_aborted()));
        }
        self.settle_offsets(transaction.queued(), &offsets, end)?;
        let partitions = transaction.push(of_producer(self.statements.end_partitions()));
        transaction.push(save);
        let (results, copied) = tokio::join!(transaction.commit(), self.copy(sink, &last_batches, &mut rows));
        copied?;
        results?.rows(partitions).iter().map(|row| Ok(PartitionKey::read(row)?)).collect()
    }

    /// Converts batches to record rows, a few megabytes per round trip. Returns the last ones if they are to be copied
    /// together with the commit.
    async fn write_earlier_batches(
        &self,
        transaction: &mut PipelinedTransaction<'_>,
        statements: &BatchStatements,
        end: &End<'_>,
        mut batches: Vec<PgRow>,
        rows: &mut RowMaker,
    ) -> Result<Vec<PgRow>, StoreError> {
        while let Some(first) = batches.first() {
            let are_last = first.try_get("are_last")?;
            let mut sink = None;
            match end.role {
                Some(role) => self.insert(transaction.connection().await?, role, &batches, rows).await?,
                None if are_last => return Ok(batches),
                None => sink = Some(transaction.push_copy(self.statements.copy_rows())),
            }
            if are_last {
                break;
            }
            let next = transaction.push(Bound::new(statements.take_batches()).bind(end.producer.id));
            let (results, copied) = tokio::join!(transaction.flush(), self.copy(sink, &batches, rows));
            copied?;
            batches = results?.take(next);
        }
        Ok(Vec::new())
    }

    async fn copy(&self, sink: Option<CopySink>, batches: &[PgRow], rows: &mut RowMaker) -> Result<(), StoreError> {
        let Some((sink, first)) = sink.zip(batches.first()) else { return Ok(()) };
        let (mut encoder, columns) = (CopyEncoder::new(sink), RecordColumns::of(first)?);
        for batch in batches {
            let enqueued_us: i64 = batch.try_get("enqueued_us")?;
            let committed = CommittedBatch::read(&self.db, batch, &columns).await?;
            let mut cursor = committed.cursor();
            while let Some(row) = rows.next_row(&mut cursor) {
                if committed.keeps(&row) {
                    encoder.push_at(&row, enqueued_us);
                }
                if encoder.is_full() {
                    encoder.flush().await;
                }
            }
        }
        encoder.finish().await;
        Ok(())
    }

    async fn insert(
        &self,
        connection: &mut PgConnection,
        role: &str,
        batches: &[PgRow],
        rows: &mut RowMaker,
    ) -> Result<(), StoreError> {
        let Some(first) = batches.first() else { return Ok(()) };
        let columns = RecordColumns::of(first)?;
        act_as(connection, role).await?;
        for batch in batches {
            let enqueued_at: &str = batch.try_get("enqueued_at")?;
            let committed = CommittedBatch::read(&self.db, batch, &columns).await?;
            let mut cursor = committed.cursor();
            let mut chunk = RowChunk::default();
            while let Some(row) = rows.next_row(&mut cursor) {
                if committed.keeps(&row) {
                    chunk.push(&row);
                }
                if chunk.is_full() || cursor.is_finished() {
                    let statement = chunk.take().bind(self.statements.insert_rows()).bind(enqueued_at);
                    statement.execute(&mut *connection).await.map_err(|error| StoreError::from(error).of_role())?;
                }
            }
        }
        connection.shrink_buffers();
        act_as_gateway(connection).await
    }
}
