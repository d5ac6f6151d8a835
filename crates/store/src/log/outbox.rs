//! Records that SQL sends within transactions of its own: `{prefix}_send` (storage.md D19).

use std::time::{Duration, Instant};

use sqlx::Row;

use crate::{
    error::StoreError,
    locator::StartCheck,
    log::Log,
    partition::{BindPartitions, PartitionKey},
};

/// Between two looks while something is sent.
const TICK: Duration = Duration::from_millis(10);
/// After a transaction that has sent something the next one is likely for so long.
const BUSY: Duration = Duration::from_secs(30);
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
                Ok(_) | Err(StoreError::Refused(_)) if busy_at.is_some_and(|at| at.elapsed() <= BUSY) => {
                    tokio::time::sleep(TICK).await;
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
        let (served, others): (Vec<PartitionKey>, Vec<PartitionKey>) =
            waiting.iter().partition(|key| self.state.waiters.end(**key).is_some());
        self.poll_ends(&served).await?;
        let mut connection = self.db.acquire_for_coordination().await?;
        // With the last rows known, the append need not search the old time partitions while it holds the locks.
        self.locator.ends(&mut connection, &others, StartCheck::Cached).await?;
        let (horizon, last_rows) = self.locator.last_rows(&waiting);
        let (mut appended, mut refused) = (Vec::new(), None);
        let recovery_epoch = self.recovery.epoch(&mut connection).await?;
        let statement = self.state.statements.empty_outbox().bind(RECORDS).bind(recovery_epoch);
        let statement = statement
            .bind_partitions(last_rows.iter().map(|(key, ..)| key))
            .bind(last_rows.iter().map(|(_, seq, _)| seq.get()).collect::<Vec<_>>())
            .bind(last_rows.iter().map(|(.., enqueued_at)| *enqueued_at).collect::<Vec<_>>())
            .bind(horizon.map(|horizon| horizon.token))
            .bind(horizon.map(|horizon| horizon.recent_from));
        for row in statement.fetch_all(&mut *connection).await? {
            let partition = PartitionKey::read(&row)?;
            match row.try_get::<Option<String>, _>("refusal")? {
                None => appended.push(partition),
                Some(reason) => refused = Some((partition, reason)),
            }
        }
        match refused {
            Some((PartitionKey { topic_id, partition_id }, reason)) if appended.is_empty() => {
                Err(StoreError::Refused(format!("{reason} (topic ID {topic_id}, partition {partition_id})")))
            }
            _ => Ok(appended),
        }
    }

    async fn outbox_partitions(&self) -> Result<Vec<PartitionKey>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let rows = self.state.statements.outbox_partitions().fetch_all(&mut *connection).await?;
        Ok(rows.iter().map(PartitionKey::read).collect::<Result<_, _>>()?)
    }
}
