//! Periodic upkeep of the delivery state (queues.md sections 4 and 6).

use std::sync::Arc;

use sqlx::Row;

use crate::{
    database::{Database, statements},
    error::StoreError,
};

/// Dead rows deleted per transaction.
const PURGE_BATCH: i64 = 10_000;

statements! {
    pub(super) struct SweepStatements;

    /// → id of each queue that needs a sweep.
    unswept: "SELECT id FROM {kafka_queue_unswept}() id";

    /// ($1 queue). Commits asynchronously to release the queue's lock sooner; a sweep lost in a crash is repeated.
    sweep: "WITH asynchronously AS MATERIALIZED (SELECT set_config('synchronous_commit', 'off', true)) \
        SELECT {kafka_queue_sweep}($1) FROM asynchronously";

    /// → id, log_start_seq of each queue that has dead records below its log start.
    with_expired_dead: "SELECT q.id, e.log_start_seq FROM {kafka_queue} q \
        CROSS JOIN LATERAL (SELECT d.seq FROM {kafka_queue_dead} d WHERE d.queue_id = q.id ORDER BY d.seq LIMIT 1) first \
        CROSS JOIN LATERAL {kafka_log_end}(q.topic_id, q.partition_id) e \
        WHERE first.seq < e.log_start_seq";

    /// ($1 queue, $2 after seq, $3 before seq, $4 rows to examine) → last_seq examined (NULL if none), deleted.
    purge_dead: include_str!("purge_dead.sql");
}

/// Sweeps queues; cheap to clone.
#[derive(Clone)]
pub struct QueueSweeper {
    db: Database,
    statements: Arc<SweepStatements>,
}

impl QueueSweeper {
    pub(crate) fn new(db: Database) -> Self {
        Self { statements: Arc::new(SweepStatements::new(db.tables())), db }
    }

    /// Takes back records whose lock has expired and publishes start offsets, in one transaction per queue.
    ///
    /// # Errors
    /// The last error of a queue. The other queues are still swept, unless PostgreSQL is unavailable.
    pub async fn sweep(&self) -> Result<(), StoreError> {
        let unswept = self.statements.unswept().fetch_all(&mut *self.db.acquire_for_coordination().await?).await?;
        let mut outcome = Ok(());
        for row in unswept {
            let id: i64 = row.try_get("id")?;
            let mut connection = self.db.acquire_for_coordination().await?;
            if let Err(error) = self.statements.sweep().bind(id).execute(&mut *connection).await {
                outcome = Err(StoreError::from(error).in_context(&format!("queue {id}")));
            }
        }
        outcome
    }

    /// Deletes the dead rows that can no longer be redriven, and returns their number.
    ///
    /// # Errors
    /// As every statement; earlier batches remain deleted.
    pub async fn purge_dead(&self) -> Result<i64, StoreError> {
        let queues = self.statements.with_expired_dead();
        let queues = queues.fetch_all(&mut *self.db.acquire_for_coordination().await?).await?;
        let mut deleted = 0;
        for queue in queues {
            let (id, log_start): (i64, i64) = (queue.try_get("id")?, queue.try_get("log_start_seq")?);
            let mut position = Some(0_i64);
            while let Some(after) = position {
                let batch = self.statements.purge_dead().bind(id).bind(after).bind(log_start).bind(PURGE_BATCH);
                let row = batch.fetch_one(&mut *self.db.acquire_for_coordination().await?).await?;
                deleted += row.try_get::<i64, _>("deleted")?;
                position = row.try_get("last_seq")?;
            }
        }
        Ok(deleted)
    }
}
