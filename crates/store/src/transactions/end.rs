//! The end of a transaction: what waited as record batches becomes what its topic stores, or is marked as aborted.
//!
//! No partition is locked for it: the records have had their seqs since they came.

use sqlx::{AssertSqlSafe, Connection, Execute, PgConnection, Row as _, postgres::PgRow};

use super::{committed_batch::CommittedBatch, handle::Transactions, rules::Producer};
use crate::{
    database::{act_as, act_as_gateway},
    error::StoreError,
    partition::PartitionKey,
    record::{CopyEncoder, RecordColumns, RowChunk, RowMaker},
};

/// A large one takes longer than any other statement may. And the plans of the statements outlive the moment at which they were
/// made: those for a small message table would read all of it when it is large. The last rows of a log are written again at once,
/// so its end needs no note in the ledger.
const SETTINGS: &str = "SET LOCAL statement_timeout = 0; SET LOCAL enable_seqscan = off; \
    SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off; SET LOCAL pgqueue.ends_stay = 'on'";

impl Transactions {
    /// Within the transaction of Postgres that holds the transactional id. `role`: of the database, as which rows are written.
    /// Returns the partitions that the producer has written to.
    pub(super) async fn finish(
        &self,
        connection: &mut PgConnection,
        producer: Producer,
        commits: bool,
        role: Option<&str>,
    ) -> Result<Vec<PartitionKey>, StoreError> {
        // The short lock timeout must not apply to writing records, which may wait to extend a table.
        let (lock, limit) = (&self.db.tables().kafka_lock_transaction, self.db.config().postgres.lock_timeout);
        let setup = format!(
            "SELECT {lock}({}, {commits}); SET LOCAL lock_timeout = {}; {SETTINGS}",
            producer.id,
            limit.as_millis()
        );
        sqlx::raw_sql(AssertSqlSafe(setup)).execute(&mut *connection).await?;
        if commits {
            self.require_all_records(connection, producer).await?;
            self.write_rows(connection, producer, role).await?;
        } else {
            self.statements.mark_aborted().bind(producer.id).execute(&mut *connection).await?;
            self.statements.note_aborted().bind(producer.id).execute(&mut *connection).await?;
        }
        self.settle_offsets(connection, producer, commits).await?;
        let partitions = self.statements.end_partitions().bind(producer.id).fetch_all(&mut *connection).await?;
        partitions.iter().map(|row| Ok(PartitionKey::read(row)?)).collect()
    }

    /// Rejects the commit if SQL has deleted some of the transaction's batches.
    async fn require_all_records(&self, connection: &mut PgConnection, producer: Producer) -> Result<(), StoreError> {
        let incomplete = self.statements.incomplete_partition().bind(producer.id).fetch_optional(connection).await?;
        let Some(row) = incomplete else { return Ok(()) };
        let (topic, partition): (String, i32) = (row.try_get("topic_name")?, row.try_get("partition_id")?);
        Err(StoreError::Refused(format!(
            "records of the transaction were deleted from {topic}-{partition} before its commit"
        )))
    }

    /// Of the record batches in topics that are stored as rows, a few megabytes at a time.
    async fn write_rows(
        &self,
        connection: &mut PgConnection,
        producer: Producer,
        role: Option<&str>,
    ) -> Result<(), StoreError> {
        let encoding = self.db.encoding(connection).await?;
        let mut rows = RowMaker::new(self.db.config().append.payload_compression, encoding);
        loop {
            let taken = self.statements.take_batches().bind(producer.id).fetch_all(&mut *connection).await?;
            let Some(first) = taken.first() else { return Ok(()) };
            let columns = RecordColumns::of(first)?;
            match role {
                Some(role) => self.insert(connection, role, &taken, &columns, &mut rows).await?,
                None => self.copy(connection, &taken, &columns, &mut rows).await?,
            }
            if first.try_get("are_last")? {
                return Ok(());
            }
        }
    }

    async fn copy(
        &self,
        connection: &mut PgConnection,
        batches: &[PgRow],
        columns: &RecordColumns,
        rows: &mut RowMaker,
    ) -> Result<(), StoreError> {
        let statement = self.statements.copy_rows().sql();
        let mut copy = connection.copy_in_raw(statement.as_str()).await?;
        let mut encoder = CopyEncoder::new();
        for batch in batches {
            let enqueued_us: i64 = batch.try_get("enqueued_us")?;
            let committed = CommittedBatch::read(&self.db, batch, columns).await?;
            let mut cursor = committed.cursor();
            while let Some(row) = rows.next_row(&mut cursor) {
                if committed.keeps(&row) {
                    encoder.push_at(&row, enqueued_us);
                }
                if encoder.is_full() {
                    encoder.flush(&mut copy).await?;
                }
            }
        }
        copy.send(encoder.finish()).await?;
        copy.finish().await?;
        Ok(())
    }

    async fn insert(
        &self,
        connection: &mut PgConnection,
        role: &str,
        batches: &[PgRow],
        columns: &RecordColumns,
        rows: &mut RowMaker,
    ) -> Result<(), StoreError> {
        act_as(connection, role).await?;
        for batch in batches {
            let enqueued_at: &str = batch.try_get("enqueued_at")?;
            let committed = CommittedBatch::read(&self.db, batch, columns).await?;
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
