//! Dead letters whose copy SQL cannot make, because the record is in a compressed batch (queues.md section 4).

use std::sync::Arc;

use bytes::Bytes;
use sqlx::{PgConnection, Row};
use tracing::warn;
use wire::batch::{Compression, recompress};

use crate::{
    database::{Database, statements},
    error::StoreError,
};

/// Rows of `message` that one call decodes per queue, so that other queues are not delayed for long.
const MAX_ROWS: usize = 100;
const MAX_DECOMPRESSED_BYTES: usize = 256 * 1024 * 1024;

statements! {
    struct DeadLetterStatements;

    /// ($1 group or null for all) → id of each queue that has pending dead letters.
    pending_queues: "SELECT q.id FROM (SELECT DISTINCT queue_id FROM {kafka_queue_dead} WHERE is_pending) d \
        JOIN {kafka_queue} q ON q.id = d.queue_id WHERE q.consumer_group = coalesce($1, q.consumer_group) ORDER BY q.id";

    /// ($1 queue) → seq of its first pending dead letter, and last_seq, batch of the batch row that has the record.
    next_pending: "SELECT d.seq, m.seq AS last_seq, m.payload AS batch \
        FROM (SELECT seq FROM {kafka_queue_dead} WHERE queue_id = $1 AND is_pending ORDER BY seq LIMIT 1) d \
        JOIN {kafka_queue} q ON q.id = $1 \
        LEFT JOIN LATERAL {kafka_queue_rows}(q.topic_id, q.partition_id, int8range(d.seq, d.seq + 1)) m \
          ON m.flags & {FLAG_BATCH} <> 0";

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
    /// The last error of a queue, whose remaining letters stay pending. The letters of the other queues are still sent.
    pub async fn write(&self) -> Result<(), StoreError> {
        self.write_rows(None, MAX_ROWS).await
    }

    /// Sends all of a group's pending dead letters before its queues are reset or deleted, which would send them without a copy.
    pub(super) async fn flush(&self, group: &str) {
        if let Err(error) = self.write_rows(Some(group), usize::MAX).await {
            warn!(%error, group, "cannot copy records to the dead-letter topic before a reset or deletion");
        }
    }

    async fn write_rows(&self, group: Option<&str>, max_rows: usize) -> Result<(), StoreError> {
        let mut outcome = Ok(());
        for queue in self.pending_queues(group).await? {
            for _ in 0..max_rows {
                let mut connection = self.db.acquire_for_coordination().await?;
                match self.write_row(&mut connection, queue).await {
                    Ok(true) => continue,
                    Ok(false) => {}
                    Err(error) => outcome = Err(error.in_context(&format!("queue {queue}"))),
                }
                break;
            }
        }
        outcome
    }

    async fn pending_queues(&self, group: Option<&str>) -> Result<Vec<i64>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let statement = self.statements.pending_queues().bind(group.map(|group| encoding.stored(group)));
        statement.fetch_all(&mut *connection).await?.iter().map(|row| Ok(row.try_get("id")?)).collect()
    }

    /// Sends the letters of one row of `message`. Returns false if the queue had none.
    async fn write_row(&self, connection: &mut PgConnection, queue: i64) -> Result<bool, StoreError> {
        let Some(row) = self.statements.next_pending().bind(queue).fetch_optional(&mut *connection).await? else {
            return Ok(false);
        };
        // SQL reports a batch that cannot be decompressed, and writes its letters without a copy.
        let batch = row
            .try_get::<Option<Vec<u8>>, _>("batch")?
            .and_then(|batch| recompress(Bytes::from(batch), MAX_DECOMPRESSED_BYTES, |_| Compression::None).ok());
        self.statements
            .complete()
            .bind(queue)
            .bind(row.try_get::<i64, _>("seq")?)
            .bind(row.try_get::<Option<i64>, _>("last_seq")?)
            .bind(batch.as_deref())
            .execute(connection)
            .await?;
        Ok(true)
    }
}
