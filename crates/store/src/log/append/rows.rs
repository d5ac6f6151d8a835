//! Writes the rows of placed batches and commits.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use sqlx::PgConnection;

use super::{batcher::Work, placing::Placing, types::Append};
use crate::{
    database::{Bound, CopySink, PipelinedTransaction, Results, Statement, act_as, act_as_gateway},
    error::StoreError,
    log::Log,
    offset::Seq,
    record::{CopyEncoder, RowArrays, RowChunk, RowCursor, RowMaker},
    transactions::Written,
};

/// A pause between the chunks of a batch with very many rows, shorter than PostgreSQL needs to insert one. Yielding alone
/// starves tasks that yield often, such as the SCRAM authentication of a new connection.
const CHUNK_PAUSE: Duration = Duration::from_millis(1);

/// The batches that one transaction writes.
#[derive(Default)]
pub(super) struct Batches<'w> {
    batches: Vec<(&'w Append, RowCursor<'w>)>,
    /// The part of them that belongs to Kafka transactions, by partition and producer.
    written: Vec<Written>,
}

/// The commit failed.
pub(super) struct WriteError {
    pub(super) error: StoreError,
    /// The partitions whose row in `kafka_transaction_partition` may have caused a lock timeout.
    blocked: Vec<Written>,
}

impl<'w> Batches<'w> {
    /// `now_ms` is the database's time, if known.
    pub(super) fn add(&mut self, item: &'w mut Work, placing: &Placing, now_ms: Option<i64>) {
        let first = self.written.len();
        for (append, first_seq) in placing.writes(&item.pending) {
            let mut cursor =
                RowCursor::new(&append.batch, append.placement(first_seq, now_ms), item.memory.max_timestamp);
            let seqs = first_seq..first_seq.plus(append.batch.header.records_count.into());
            cursor.duplicates.extend(placing.duplicates.range(seqs));
            item.memory.max_timestamp = cursor.final_max_timestamp();
            self.batches.push((append, cursor));
            if append.batch.header.is_transactional() {
                self.add_written(first, append, first_seq);
            }
        }
    }

    /// The entries of the batch's partition start at `first`.
    fn add_written(&mut self, first: usize, append: &Append, first_seq: Seq) {
        let (producer_id, records) = (append.batch.header.producer_id, i64::from(append.batch.header.records_count));
        let last_seq = first_seq.plus(records - 1);
        match self.written[first..].iter_mut().find(|before| before.producer_id == producer_id) {
            Some(before) => (before.last_seq, before.records) = (last_seq, before.records + records),
            None => {
                self.written.push(Written { partition: append.partition, producer_id, first_seq, last_seq, records });
            }
        }
    }

    /// Binds all rows to one INSERT.
    pub(super) fn bind(self, statement: Statement<'_>, mut rows: RowMaker) -> Bound {
        let mut arrays = RowArrays::default();
        for (_, mut cursor) in self.batches {
            while let Some(row) = rows.next_row(&mut cursor) {
                arrays.push(&row);
            }
        }
        arrays.bind(Bound::new(statement))
    }

    /// Sends the queued statements, the rows and the commit. If `is_predicted`, the partitions in
    /// `pgqueue.skipped_partitions` are not written.
    pub(super) async fn commit(
        self,
        log: &Log,
        mut transaction: PipelinedTransaction<'_>,
        mut rows: RowMaker,
        is_predicted: bool,
    ) -> Result<Results, WriteError> {
        let (mut copied, mut of_roles) = (Vec::new(), BTreeMap::<Arc<str>, Vec<RowCursor<'_>>>::new());
        for (append, cursor) in self.batches {
            match &append.role {
                Some(role) => of_roles.entry(Arc::clone(role)).or_default().push(cursor),
                None => copied.push((append, cursor)),
            }
        }
        for (role, cursors) in of_roles {
            insert_as(log, transaction.connection().await.map_err(StoreError::from)?, &role, cursors, &mut rows)
                .await?;
        }
        let statements = &log.state.statements;
        let statement = if is_predicted { statements.copy_predicted_rows() } else { statements.copy_rows() };
        let sink = (!copied.is_empty()).then(|| transaction.push_copy(statement));
        let extended =
            log.transactions.extend(&self.written, is_predicted).map(|statement| transaction.push(statement));
        let (results, ()) = tokio::join!(transaction.commit(), copy(sink, copied, rows));
        results.map_err(|failure| {
            let error = StoreError::from(failure.error);
            let is_blocked = extended == Some(failure.statement) && error.is_contended();
            WriteError { error, blocked: if is_blocked { self.written } else { Vec::new() } }
        })
    }
}

impl WriteError {
    /// Marks the partitions that must be retried alone, and returns the error.
    pub(super) fn isolate(self, work: &mut [Work]) -> StoreError {
        for item in work {
            item.is_isolated = self.blocked.iter().any(|written| written.partition == item.partition);
        }
        self.error
    }
}

impl From<StoreError> for WriteError {
    fn from(error: StoreError) -> WriteError {
        WriteError { error, blocked: Vec::new() }
    }
}

async fn copy(sink: Option<CopySink>, batches: Vec<(&Append, RowCursor<'_>)>, mut rows: RowMaker) {
    let Some(sink) = sink else { return };
    let mut encoder = CopyEncoder::new(sink);
    for (append, mut cursor) in batches {
        while let Some(row) = rows.next_row(&mut cursor) {
            encoder.push(&row);
            if encoder.is_full() {
                encoder.flush().await;
                if append.has_many_rows() {
                    tokio::time::sleep(CHUNK_PAUSE).await;
                }
            }
        }
    }
    encoder.finish().await;
}

async fn insert_as(
    log: &Log,
    connection: &mut PgConnection,
    role: &str,
    cursors: Vec<RowCursor<'_>>,
    rows: &mut RowMaker,
) -> Result<(), StoreError> {
    act_as(connection, role).await?;
    let mut chunk = RowChunk::default();
    let mut cursors = cursors.into_iter();
    while let Some(mut cursor) = cursors.next() {
        while let Some(row) = rows.next_row(&mut cursor) {
            chunk.push(&row);
            if chunk.is_full() || cursor.is_finished() && cursors.as_slice().is_empty() {
                let statement = chunk.take().bind(log.state.statements.insert_rows_of_role());
                statement.execute(&mut *connection).await.map_err(|error| StoreError::from(error).of_role())?;
            }
        }
    }
    sqlx::Connection::shrink_buffers(connection);
    act_as_gateway(connection).await
}
