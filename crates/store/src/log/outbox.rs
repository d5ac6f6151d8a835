//! Records that SQL sends within transactions of its own: `{prefix}_send` (storage.md D19).

use std::{
    sync::PoisonError,
    time::{Duration, Instant},
};

use sqlx::{Connection, Row};

use crate::{
    error::{StoreError, is_query_canceled},
    log::Log,
    partition::PartitionKey,
};

/// Between two looks while something is sent.
const TICK: Duration = Duration::from_millis(10);
/// After a transaction that has sent something the next one is likely for so long.
const BUSY: Duration = Duration::from_secs(30);
/// The pause before a rejected record is tried again while nothing else is sent.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// The minimum time between two warnings about rejected records.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);
/// What others that append to the same partitions wait for at most.
const RECORDS: i32 = 5_000;

impl Log {
    /// Appends what committed transactions have sent, and goes on as long as more of them come. Where several gateways do, each
    /// record is appended by one.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers; what was not appended waits for the next call.
    pub async fn empty_outbox(&self) -> Result<(), StoreError> {
        let mut busy_at = None;
        loop {
            match self.append_sent().await {
                Ok(partitions) if !partitions.is_empty() => {
                    busy_at = Some(Instant::now());
                    self.settled(&partitions).await?;
                }
                // Other partitions go on.
                idle @ (Ok(_) | Err(StoreError::Refused(_))) if busy_at.is_some_and(|at| at.elapsed() <= BUSY) => {
                    tokio::time::sleep(if idle.is_ok() { TICK } else { RETRY_PAUSE }).await;
                }
                left => return left.map(drop),
            }
        }
    }

    /// Appends some of it at once, and returns the partitions that have got any; none: nothing is left, or its partitions are
    /// locked.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers; nothing was appended. [`StoreError::Refused`]: all that is left is behind records that a
    /// constraint or a trigger of the database's owner does not take.
    pub async fn append_sent(&self) -> Result<Vec<PartitionKey>, StoreError> {
        let waiting = self.outbox_partitions().await?;
        if waiting.is_empty() {
            return Ok(waiting);
        }
        // Restores a log end that fell because a time partition was emptied or dropped (storage.md D3).
        let served = Vec::from_iter(waiting.into_iter().filter(|key| self.state.waiters.end(*key).is_some()));
        self.poll_ends(&served).await?;
        let mut connection = self.db.acquire_for_coordination().await?;
        let (mut appended, mut refused) = (Vec::new(), None);
        let recovery_epoch = self.recovery.epoch(&mut connection).await?;
        let statement = || self.state.statements.empty_outbox().bind(RECORDS).bind(recovery_epoch);
        let rows = match statement().fetch_all(&mut *connection).await {
            // The first call after an outage puts the whole backlog in order, and must finish for any record to be appended.
            Err(error) if is_query_canceled(&error) => {
                let mut transaction = connection.begin_with("BEGIN; SET LOCAL statement_timeout = '1h'").await?;
                let rows = statement().fetch_all(&mut *transaction).await?;
                transaction.commit().await.map(|()| rows)?
            }
            rows => rows?,
        };
        for row in rows {
            let partition = PartitionKey::read(&row)?;
            match row.try_get::<Option<String>, _>("refusal")? {
                None => appended.push(partition),
                Some(reason) => refused = Some((partition, reason)),
            }
        }
        let Some((PartitionKey { topic_id, partition_id }, reason)) = refused else { return Ok(appended) };
        let reason = format!("{reason} (topic ID {topic_id}, partition {partition_id})");
        let mut warned_at = self.state.outbox_warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        if warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            *warned_at = Some(Instant::now());
            tracing::warn!(%reason, "cannot append a record from the outbox; later records of its partition are waiting");
        }
        if appended.is_empty() { Err(StoreError::Refused(reason)) } else { Ok(appended) }
    }

    /// Reclaims the space of the outbox's order: each call switches its table or truncates the idle one.
    ///
    /// # Errors
    /// If the statement fails.
    pub async fn rotate_outbox(&self) -> Result<(), StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        self.state.statements.rotate_outbox().execute(&mut *connection).await?;
        Ok(())
    }

    async fn outbox_partitions(&self) -> Result<Vec<PartitionKey>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let rows = self.state.statements.outbox_partitions().fetch_all(&mut *connection).await?;
        Ok(rows.iter().map(PartitionKey::read).collect::<Result<_, _>>()?)
    }
}
