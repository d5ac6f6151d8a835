//! Runs a read on a replica, in a snapshot that is verified to contain the requested records.

use std::{
    ops::Range,
    sync::atomic::Ordering,
    time::{Duration, Instant},
};

use futures::future::BoxFuture;
use sqlx::{PgConnection, Row};
use tokio::time::timeout;

use super::{
    handle::{Replicas, timed_out},
    position::Position,
    replica::Replica,
};
use crate::{
    database::ReplicaSnapshot,
    error::StoreError,
    offset::{Offset, Seq},
    partition::PartitionKey,
};

/// The result of the statements that a caller ran on a replica.
pub(crate) struct ReplicaRead<T> {
    pub(crate) value: T,
    /// The connection has so many unread rows that closing it is cheaper than reusing it.
    pub(crate) close_connection: bool,
}

impl Replicas {
    /// Calls `read` with a replica connection and the offset at which it must stop. From `offsets.start` to that offset,
    /// the snapshot contains a record, no open transaction, and no gap that the primary lacks. The log start offset in
    /// the snapshot is not above `offsets.start`.
    ///
    /// Returns `None` if the caller must read from the primary instead.
    pub(crate) async fn read<T: Send>(
        &self,
        partition: PartitionKey,
        offsets: Range<Offset>,
        read: impl for<'c> FnOnce(&'c mut PgConnection, Offset) -> BoxFuture<'c, Result<ReplicaRead<T>, StoreError>> + Send,
    ) -> Option<T> {
        let config = &self.db.config().replicas;
        let replica = self.next_available()?;
        let Some(permit) = replica.pool.permit().await else {
            replica.record_busy();
            return None;
        };
        // Another read may have failed during the wait.
        if !replica.is_available() {
            return None;
        }
        let primary = self.inner.primary.borrow().clone()?;
        let allowed_lag = primary.allowed_lag(self.recovery.known_epoch(), config.max_lag(), Instant::now())?;
        let attempt = async {
            let mut snapshot = replica.pool.begin(permit, Some(&self.db.tables().message)).await?;
            let end = self.readable_end(&mut snapshot, &primary.position, allowed_lag, partition, offsets).await?;
            let Some(end) = end else {
                snapshot.release();
                return Ok(None);
            };
            let ReplicaRead { value, close_connection } = read(&mut snapshot.connection, end).await?;
            if !close_connection {
                snapshot.release();
            }
            Ok(Some(value))
        };
        let result = timeout(config.timeout(), attempt).await.unwrap_or_else(|_| Err(timed_out(config.timeout())));
        match &result {
            Ok(Some(_)) => replica.record_served(),
            Ok(None) => replica.record_behind(),
            Err(error) => replica.record_failure(error),
        }
        result.ok().flatten()
    }

    fn next_available(&self) -> Option<&Replica> {
        let available: Vec<&Replica> = self.inner.replicas.iter().filter(|replica| replica.is_available()).collect();
        let turn = self.inner.turn.fetch_add(1, Ordering::Relaxed);
        available.get(turn.checked_rem(available.len())?).copied()
    }

    async fn readable_end(
        &self,
        snapshot: &mut ReplicaSnapshot,
        primary: &Position,
        allowed_lag: Duration,
        partition: PartitionKey,
        offsets: Range<Offset>,
    ) -> Result<Option<Offset>, StoreError> {
        let statement = self.inner.statements.readable_range().bind(partition.topic_id).bind(partition.partition_id);
        let statement = statement.bind(offsets.start.seq().get()).bind(offsets.end.seq().get());
        let row = statement.fetch_one(&mut snapshot.connection).await?;
        let is_verified = matches!(Position::read(&row)?.verify(primary, allowed_lag), Ok(Some(_)));
        // Only the primary may report that an offset is out of range.
        let is_retained = Seq::new(row.try_get("log_start_seq")?).offset() <= offsets.start;
        let last_seq: Option<i64> = row.try_get("last_seq")?;
        Ok(last_seq.filter(|_| is_verified && is_retained).map(|seq| Seq::new(seq).next().offset()))
    }
}
