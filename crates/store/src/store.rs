//! The rooms of this crate, put together.

use std::{
    collections::{BTreeMap, HashMap},
    fmt,
    sync::Arc,
};

use sqlx::{Postgres, pool::PoolConnection};
use tokio_util::sync::CancellationToken;

use crate::{
    browse::Browser,
    catalog::Catalog,
    cluster::{Cluster, StalledSessions},
    config::StoreConfig,
    connectors::Connectors,
    contention::{WriteLimits, retry_locked},
    conversion::Conversion,
    database::{Database, PoolUse, Tables},
    error::StoreError,
    groups::{Groups, OffsetsTopic},
    locator::Locator,
    log::{Log, LogEnd},
    offset::Offset,
    partition::PartitionKey,
    queue::{PendingDeadLetters, QueueSweeper, QueueUpkeep, Queues, Redrive, WakeUps},
    recovery::Recovery,
    registry::RegistryTables,
    replicas::Replicas,
    retention::{Removed, Retention},
    schema::Schema,
    security::Security,
    transactions::{Ended, Producer, TransactionError, Transactions},
};

/// Handle of the tables in one database; cheap to clone.
#[derive(Clone)]
pub struct Store {
    pub log: Log,
    pub browser: Browser,
    pub connectors: Arc<Connectors>,
    pub groups: Groups,
    pub offsets_topic: OffsetsTopic,
    pub queues: Queues,
    pub queue_sweeper: QueueSweeper,
    pub queue_upkeep: QueueUpkeep,
    pub pending_dead_letters: PendingDeadLetters,
    pub redrive: Redrive,
    pub wake_ups: WakeUps,
    pub cluster: Cluster,
    pub catalog: Catalog,
    pub recovery: Recovery,
    pub registry: RegistryTables,
    pub replicas: Replicas,
    pub retention: Retention,
    pub transactions: Transactions,
    pub conversion: Conversion,
    pub schema: Schema,
    pub security: Security,
    pub stalled_sessions: Arc<StalledSessions>,
    db: Database,
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Not the configuration: the URL in it holds a password.
        f.debug_struct("Store").field("message", &self.db.tables().message).finish_non_exhaustive()
    }
}

impl Store {
    /// Checks the settings. Connects when first used, so that it succeeds while Postgres is down.
    /// Must be called in a tokio runtime.
    ///
    /// # Errors
    /// [`StoreError::InvalidConfig`] with the reason.
    pub fn connect(config: StoreConfig) -> Result<Store, StoreError> {
        let db = Database::new(config)?;
        let recovery = Recovery::new(db.clone());
        let cluster = Cluster::new(db.clone(), recovery.clone());
        let locator = Locator::new(db.clone());
        let groups = Groups::new(db.clone(), locator.clone());
        let transactions = Transactions::new(db.clone(), groups.clone(), recovery.clone());
        let replicas = Replicas::new(db.clone(), recovery.clone())?;
        let log = Log::new(
            db.clone(),
            cluster.clone(),
            transactions.clone(),
            recovery.clone(),
            replicas.clone(),
            locator.clone(),
        );
        let (clear_caches, raise_leader_epoch) = (log.cache_invalidator(), cluster.epoch_listener());
        recovery.on_new_epoch(move |epoch| {
            // In this order, so that no cached record is served in the new epoch.
            clear_caches();
            raise_leader_epoch(epoch);
        });
        let forgetful = log.clone();
        let conversion = Conversion::new(db.clone());
        Ok(Store {
            queue_sweeper: QueueSweeper::new(db.clone()),
            queue_upkeep: QueueUpkeep::new(db.clone(), log.clone()),
            pending_dead_letters: PendingDeadLetters::new(db.clone()),
            redrive: Redrive::new(db.clone()),
            connectors: Arc::new(Connectors::new(db.clone(), log.clone(), recovery.clone())),
            wake_ups: WakeUps::new(db.clone(), log.clone()),
            log,
            browser: Browser::new(db.clone(), locator.clone()),
            groups,
            offsets_topic: OffsetsTopic::new(db.clone()),
            queues: Queues::new(db.clone()),
            cluster,
            catalog: Catalog::new(db.clone(), locator, move |topic_id| forgetful.forget_topic(topic_id)),
            retention: Retention::new(db.clone(), conversion.clone()),
            registry: RegistryTables::new(db.clone(), recovery.clone()),
            recovery,
            replicas,
            conversion,
            transactions,
            schema: Schema::new(db.clone()),
            security: Security::new(db.clone()),
            stalled_sessions: Arc::new(StalledSessions::new(db.clone())),
            db,
        })
    }

    /// Like [`Log::ends`], and also for [`OffsetsTopic::PARTITION`].
    ///
    /// # Errors
    /// If a query fails.
    pub async fn log_ends(&self, partitions: &[PartitionKey]) -> Result<HashMap<PartitionKey, LogEnd>, StoreError> {
        let stored: Vec<_> = partitions.iter().copied().filter(|key| *key != OffsetsTopic::PARTITION).collect();
        let mut ends = self.log.ends(&stored).await?;
        if stored.len() < partitions.len() {
            let (start, end) = self.offsets_topic.bounds(Offset::ZERO).await?;
            ends.insert(OffsetsTopic::PARTITION, LogEnd::new(start, end));
        }
        Ok(ends)
    }

    /// Subjects writes to the lease and the memory budget of a gateway. Only the first call has an effect.
    pub fn set_write_limits(&self, limits: impl WriteLimits + 'static) {
        let _ = self.db.contention().limits.set(Box::new(limits));
    }

    /// The settings.
    #[must_use]
    pub fn config(&self) -> &StoreConfig {
        self.db.config()
    }

    /// The qualified names.
    #[must_use]
    pub fn tables(&self) -> &Tables {
        self.db.tables()
    }

    /// What the connections to Postgres do.
    #[must_use]
    pub fn pools(&self) -> Vec<PoolUse> {
        self.db.pools_in_use()
    }

    /// An idle backend keeps its last WAL file open, so the file takes disk space even after PostgreSQL has deleted it.
    pub async fn close_idle_connections(&self) {
        self.db.close_idle_connections().await;
    }

    /// A connection of those that look records and topics up.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] when none was to be had in time; at once while Postgres is known to
    /// be down.
    pub async fn acquire(&self) -> Result<PoolConnection<Postgres>, StoreError> {
        self.db.acquire_for_reads().await
    }

    /// Verifies that a connection is available and that the primary accepts writes.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] with the reason.
    pub async fn check_connection(&self) -> Result<(), StoreError> {
        self.acquire().await?;
        self.db.require_writable()
    }

    /// Verifies that a connection pooler, if there is one, supports the gateway's statements.
    ///
    /// # Errors
    /// [`StoreError::SchemaNotReady`] with the remedy if it does not.
    pub async fn check_pooler(&self) -> Result<(), StoreError> {
        self.db.check_pooler().await
    }

    /// Removes the topic; `false` if there is none. See [`Catalog::delete_topic`].
    ///
    /// # Errors
    /// As [`Catalog::delete_topic`].
    pub async fn delete_topic(&self, name: &str) -> Result<bool, StoreError> {
        let _permit = self.db.contention().lock_waits.long_wait().await;
        let Some(topic_id) = self.catalog.delete_topic(name).await? else { return Ok(false) };
        self.log.forget_topic(topic_id);
        Ok(true)
    }

    /// Takes the records before an offset away from readers, in each log; the offset must not be past its end. The rows go
    /// with the next maintenance. Returns where the logs start and end then.
    ///
    /// # Errors
    /// As every statement.
    pub async fn delete_records(
        &self,
        starts: &BTreeMap<PartitionKey, Offset>,
    ) -> Result<HashMap<PartitionKey, LogEnd>, StoreError> {
        if starts.is_empty() {
            return Ok(HashMap::new());
        }
        let _permit = self.db.contention().lock_waits.long_wait().await;
        self.retention.delete_records(starts).await?;
        if let Err(error) = self.retention.advance_workers().await {
            tracing::debug!(
                %error,
                "cannot advance pgQueue worker offsets past the deleted records; retrying at the next maintenance run"
            );
        }
        let topic_ids: Vec<i64> = starts.keys().map(|key| key.topic_id).collect();
        if let Err(error) = self.conversion.trim_batches(Some(&topic_ids)).await {
            tracing::debug!(%error, "cannot remove the deleted records from a batch row; retrying at the next maintenance run");
        }
        self.log.bounds_moved(&starts.keys().copied().collect::<Vec<_>>()).await
    }

    /// Initializes a transactional producer, or resumes the `expected` producer after an error. Fences the previous producer
    /// and aborts its ongoing transaction. Has no effect if `disconnected` is cancelled before the transactional ID is locked.
    ///
    /// # Errors
    /// [`TransactionError`]; then nothing has changed.
    pub async fn begin_producer(
        &self,
        transactional_id: &str,
        timeout_ms: i32,
        expected: Option<Producer>,
        disconnected: Option<&CancellationToken>,
    ) -> Result<Producer, TransactionError> {
        let begin = || self.transactions.begin(transactional_id, timeout_ms, expected, disconnected);
        let ended = retry_locked!(self.db, begin().await)?;
        Ok(self.tell_readers(ended).await)
    }

    /// Commits or aborts a producer's transaction, in one of Postgres: records, offsets of groups and its state. `renews`: the
    /// producer goes on with a new epoch (KIP-890). `role`: of the database, as which rows are written; `None`: the gateway's.
    /// Returns as which producer it goes on. Has no effect if `disconnected` is cancelled before the transaction is locked.
    ///
    /// # Errors
    /// [`TransactionError`]; then it is as before, unless the connection was lost at the commit: the same request tells. But
    /// after [`TransactionError::Refused`] it is aborted.
    pub async fn end_transaction(
        &self,
        transactional_id: &str,
        producer: Producer,
        commits: bool,
        renews: bool,
        role: Option<&str>,
        disconnected: Option<&CancellationToken>,
    ) -> Result<Producer, TransactionError> {
        let end =
            |commits, role| self.transactions.end(transactional_id, producer, commits, renews, role, disconnected);
        match retry_locked!(self.db, end(commits, role).await) {
            Ok(ended) => Ok(self.tell_readers(ended).await),
            // Trying again would not help, and readers wait for the end.
            Err(TransactionError::Store(error)) if commits && !error.is_retriable() => {
                let ended = retry_locked!(self.db, end(false, None).await)?;
                self.tell_readers(ended).await;
                Err(TransactionError::Refused(error))
            }
            Err(error) => Err(error),
        }
    }

    /// Aborts transactions whose time is up and forgets transactional ids that were not used for so many milliseconds.
    ///
    /// # Errors
    /// The last one that a statement had; it has kept no other transaction open.
    pub async fn end_old_transactions(&self, unused_ms: i64) -> Result<(), StoreError> {
        let mut outcome = Ok(());
        for id in self.transactions.late(unused_ms).await? {
            match self.transactions.abort_late(&id).await {
                Ok(Some(ended)) => {
                    tracing::info!(
                        transactional_id = id,
                        "aborted a transaction that exceeded its transaction.timeout.ms"
                    );
                    self.tell_readers(ended).await;
                }
                Ok(None) => {}
                Err(error) => outcome = Err(error),
            }
        }
        outcome
    }

    /// Aborts the transaction that a producer has open in some of these partitions, and fences it (KIP-664).
    ///
    /// # Errors
    /// [`TransactionError::Fenced`]: the producer has gone on with another epoch.
    pub async fn abort_hanging(&self, producer: Producer, partitions: &[PartitionKey]) -> Result<(), TransactionError> {
        if let Some(ended) = retry_locked!(self.db, self.transactions.abort_hanging(producer, partitions).await)? {
            tracing::info!(producer_id = producer.id, "aborted a transaction at an administrator's request");
            self.tell_readers(ended).await;
        }
        Ok(())
    }

    async fn tell_readers(&self, ended: Ended) -> Producer {
        if let Err(error) = self.log.settled(&ended.partitions).await {
            tracing::debug!(
                %error,
                "cannot notify consumers that a transaction ended; they will see it at the next poll"
            );
        }
        ended.producer
    }

    /// Removes all that need not be kept; see [`Retention::apply`]. Readers of this gateway hear of it at once, those of
    /// others when they ask for records that are gone.
    pub async fn apply_retention(&self) -> Removed {
        let removed = self.retention.apply().await;
        removed.records.iter().for_each(|records| self.log.starts_at(records.partition, records.until));
        removed
    }

    /// Closes all connections, when they are free; nothing can be done with the store after that.
    pub async fn close(&self) {
        self.replicas.close().await;
        self.db.close().await;
    }
}
