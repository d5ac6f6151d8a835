//! Dead letters whose copy SQL cannot make, because the record is in a compressed batch (queues.md section 4).

use std::sync::Arc;

use bytes::Bytes;
use sqlx::Row;
use wire::batch::{Compression, recompress};

use crate::{
    database::{Database, statements},
    error::StoreError,
};

/// Rows of `message` that one call decodes, so that the sweep of other queues is not delayed for long.
const MAX_ROWS: usize = 100;
const MAX_DECOMPRESSED_BYTES: usize = 256 * 1024 * 1024;

statements! {
    struct DeadLetterStatements;

    /// → queue_id, seq of a pending dead letter, and last_seq, batch of the batch row that has its record.
    next_pending: "SELECT d.queue_id, d.seq, m.seq AS last_seq, m.payload AS batch \
        FROM (SELECT * FROM {kafka_queue_dead} WHERE is_pending ORDER BY queue_id, seq LIMIT 1) d \
        JOIN {kafka_queue} q ON q.id = d.queue_id \
        LEFT JOIN LATERAL {kafka_queue_rows}(q.topic_id, q.partition_id, int8range(d.seq, d.seq + 1)) m ON m.flags & 16 <> 0";

    /// ($1 queue, $2 seq, $3 last seq of the batch, $4 the uncompressed batch).
    complete: "SELECT {kafka_queue_complete_dead_letters}($1, $2, $3, $4)";
}

/// Writes pending dead letters; cheap to clone.
#[derive(Clone)]
pub struct PendingDeadLetters {
    db: Database,
    statements: Arc<DeadLetterStatements>,
}

impl PendingDeadLetters {
    pub(crate) fn new(db: Database) -> Self {
        Self { statements: Arc::new(DeadLetterStatements::new(db.tables())), db }
    }

    /// Sends pending dead letters to the outbox. Each is sent once, even if several gateways call this concurrently.
    ///
    /// # Errors
    /// [`StoreError`] from PostgreSQL; the remaining letters stay pending.
    pub async fn write(&self) -> Result<(), StoreError> {
        for _ in 0..MAX_ROWS {
            let mut connection = self.db.acquire_for_coordination().await?;
            let Some(row) = self.statements.next_pending().fetch_optional(&mut *connection).await? else { break };
            // SQL reports a batch that cannot be decompressed, and writes its letters without a copy.
            let batch = row
                .try_get::<Option<Vec<u8>>, _>("batch")?
                .and_then(|batch| recompress(Bytes::from(batch), MAX_DECOMPRESSED_BYTES, |_| Compression::None).ok());
            self.statements
                .complete()
                .bind(row.try_get::<i64, _>("queue_id")?)
                .bind(row.try_get::<i64, _>("seq")?)
                .bind(row.try_get::<Option<i64>, _>("last_seq")?)
                .bind(batch.as_deref())
                .execute(&mut *connection)
                .await?;
        }
        Ok(())
    }
}
