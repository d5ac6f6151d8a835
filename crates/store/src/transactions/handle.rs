use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use sqlx::{Row, postgres::PgRow};
use tokio::sync::{OwnedMutexGuard, Semaphore};
use tokio_util::sync::CancellationToken;

use super::{
    batch_statements::BatchSearches,
    end::End,
    rules::{Ending, Integrity, Producer, Transaction, TransactionError, TransactionState},
    statements::TransactionStatements,
};
use crate::{
    contention::retry_locked,
    database::{Bind, Bound, Database, PipelinedTransaction, original},
    error::StoreError,
    groups::Groups,
    partition::{BindPartitions, PartitionKey},
    recovery::Recovery,
};

/// Transactional ids and what was done with them; cheap to clone.
#[derive(Clone)]
pub struct Transactions {
    pub(super) db: Database,
    pub(super) groups: Groups,
    pub(super) recovery: Recovery,
    /// Of transactions that end at the same time: a large one keeps its connection for long, and others need some, too.
    ends: Arc<Semaphore>,
    /// Of those who begin or end one transactional id, in line before they take such a place.
    lines: Arc<Mutex<HashMap<String, Arc<tokio::sync::Mutex<()>>>>>,
    pub(super) statements: Arc<TransactionStatements>,
    pub(super) batch_searches: Arc<BatchSearches>,
}

/// What became of a producer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Ended {
    /// As which it goes on.
    pub(crate) producer: Producer,
    /// In which its transaction has ended now: readers may have waited for that.
    pub(crate) partitions: Vec<PartitionKey>,
}

/// A transactional id, for people who look for one that hangs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescribedTransaction {
    pub transactional_id: String,
    pub producer: Producer,
    pub state: TransactionState,
    pub timeout_ms: i32,
    /// Of the transaction that is ongoing or was the last, in milliseconds since 1970; -1: there was none.
    pub started_ms: i64,
    /// Since then.
    pub age_ms: i64,
    /// Names and indexes.
    pub partitions: Vec<(String, i32)>,
}

/// A transactional id whose row is locked.
pub(super) struct Locked {
    pub(super) stored: Transaction,
    recovery_epoch: i32,
    /// When its state last changed, in microseconds since 1970.
    changed_us: i64,
    /// The start of the PostgreSQL transaction that holds the lock.
    pub(super) now_us: i64,
}

impl Transaction {
    fn read(row: &PgRow) -> Result<Transaction, StoreError> {
        let previous = row.try_get::<Option<i64>, _>("previous_producer_id")?;
        let previous_epoch = row.try_get::<Option<i16>, _>("previous_epoch")?;
        Ok(Transaction {
            producer: Producer { id: row.try_get("producer_id")?, epoch: row.try_get("producer_epoch")? },
            previous: previous.zip(previous_epoch).map(|(id, epoch)| Producer { id, epoch }),
            state: TransactionState::named(row.try_get("state")?)?,
            timeout_ms: row.try_get("timeout_ms")?,
            integrity: match (row.try_get("is_confirmed")?, row.try_get("may_be_confirmed")?) {
                (true, _) => Integrity::Intact,
                (false, true) => Integrity::Pending,
                (false, false) => Integrity::Unconfirmed,
            },
        })
    }
}

impl TransactionError {
    pub(crate) fn is_contended(&self) -> bool {
        matches!(self, TransactionError::Store(error) if error.is_contended())
    }
}

/// A producer that has disconnected may have retried its request and begun another transaction with the same epoch. Call
/// this with the row locked: from then on a retry has to wait, so even a long commit can finish.
fn check_connected(disconnected: Option<&CancellationToken>) -> Result<(), TransactionError> {
    if disconnected.is_some_and(CancellationToken::is_cancelled) { Err(TransactionError::Abandoned) } else { Ok(()) }
}

impl Transactions {
    pub(crate) fn new(db: Database, groups: Groups, recovery: Recovery) -> Transactions {
        let statements = Arc::new(TransactionStatements::new(db.tables()));
        let ends = Arc::new(Semaphore::new((db.config().postgres.db_max_connections as usize / 4).max(1)));
        let batch_searches = Arc::new(BatchSearches::new(db.tables()));
        Transactions { db, groups, recovery, ends, lines: Arc::default(), statements, batch_searches }
    }

    /// Waits until nobody else of this gateway begins or ends this transactional id. Their connections would all wait for the
    /// one that does.
    async fn turn(&self, transactional_id: &str) -> OwnedMutexGuard<()> {
        let line = {
            let mut lines = self.lines.lock().unwrap_or_else(PoisonError::into_inner);
            lines.retain(|_, line| Arc::strong_count(line) > 1);
            Arc::clone(lines.entry(transactional_id.to_owned()).or_default())
        };
        line.lock_owned().await
    }

    /// Whether the tables can hold this transactional id.
    #[must_use]
    pub fn can_hold(transactional_id: &str) -> bool {
        Groups::can_hold(transactional_id)
    }

    /// A producer begins, or goes on after an error as the one that it `expected` to be. Aborts what was ongoing, and fences
    /// whoever had the id before.
    pub(crate) async fn begin(
        &self,
        transactional_id: &str,
        timeout_ms: i32,
        expected: Option<Producer>,
        disconnected: Option<&CancellationToken>,
    ) -> Result<Ended, TransactionError> {
        let _turn = self.turn(transactional_id).await;
        let _place = self.ends.acquire().await;
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let id = &*encoding.stored(transactional_id);
        let recovery_epoch = self.recovery.refresh(&mut connection).await?;
        let mut transaction = self.db.begin_pipelined(&mut connection).await?;
        transaction.push(Bound::new(self.statements.ensure()).bind(id));
        let hold = Bound::new(self.statements.hold()).bind(id);
        let (_, locked) =
            self.hold(&mut transaction, hold, recovery_epoch).await?.ok_or(TransactionError::UnknownProducer)?;
        check_connected(disconnected)?;
        let found = &locked.stored;
        let new_id = self.next_producer_id(&mut transaction, found).await?;
        let begun = Transaction { timeout_ms, ..found.begin(expected, new_id)? };
        let save = self.save(id, &begun);
        let partitions = if found.state == TransactionState::Ongoing {
            self.finish(transaction, &End::abort(found.producer, encoding), None, save).await?
        } else {
            transaction.push(save);
            transaction.commit().await.map_err(StoreError::from)?;
            Vec::new()
        };
        self.acknowledge(&locked, locked.now_us)?;
        Ok(Ended { producer: begun.producer, partitions })
    }

    /// Makes partitions part of a producer's transaction, which begins if there is none; without partitions that is all.
    ///
    /// # Errors
    /// [`TransactionError`]; then nothing was added.
    pub async fn add_partitions(
        &self,
        transactional_id: &str,
        producer: Producer,
        partitions: &[PartitionKey],
    ) -> Result<(), TransactionError> {
        retry_locked!(self.db, self.add_partitions_once(transactional_id, producer, partitions).await)
    }

    async fn add_partitions_once(
        &self,
        transactional_id: &str,
        producer: Producer,
        partitions: &[PartitionKey],
    ) -> Result<(), TransactionError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let id = self.db.encoding(&mut connection).await?.stored(transactional_id).into_owned();
        let recovery_epoch = self.recovery.epoch(&mut connection).await?;
        loop {
            let statement = self.statements.add_partitions().bind(&id).bind(producer.id).bind(producer.epoch);
            let row = statement.bind_partitions(partitions).bind(recovery_epoch).fetch_one(&mut *connection).await;
            let row = row.map_err(StoreError::from)?;
            if row.try_get("has_all").map_err(StoreError::from)? {
                return Ok(());
            }
            row.try_get::<Option<bool>, _>("is_member")
                .map_err(StoreError::from)?
                .ok_or(TransactionError::UnknownProducer)?;
            if self.member(&row, producer, recovery_epoch)?.is_some() {
                return Ok(());
            }
            // The transaction ended between the statement's snapshot and its lock.
        }
    }

    /// Commits or aborts. `renews`: the producer gets a new epoch with it (KIP-890).
    pub(crate) async fn end(
        &self,
        transactional_id: &str,
        producer: Producer,
        commits: bool,
        renews: bool,
        role: Option<&str>,
        disconnected: Option<&CancellationToken>,
    ) -> Result<Ended, TransactionError> {
        let _turn = self.turn(transactional_id).await;
        let _place = self.ends.acquire().await;
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let id = &*encoding.stored(transactional_id);
        let recovery_epoch = self.recovery.epoch(&mut connection).await?;
        let mut transaction = self.db.begin_pipelined(&mut connection).await?;
        let end = End { producer, commits, role, encoding };
        let held = transaction.push(Bound::new(self.statements.hold()).bind(id));
        let preparing = self.prepare(&mut transaction, &end, Some(id));
        let mut results = transaction.flush().await.map_err(StoreError::from)?;
        let locked =
            self.locked(results.rows(held).first().ok_or(TransactionError::UnknownProducer)?, recovery_epoch)?;
        check_connected(disconnected)?;
        let found = &locked.stored;
        match found.check_end(producer, commits, renews)? {
            Ending::Now => {}
            Ending::Repeated => {
                // The lock was written to the WAL, so this waits until a synchronous standby has the end that is repeated.
                transaction.commit().await.map_err(StoreError::from)?;
                self.acknowledge(&locked, locked.changed_us)?;
                return Ok(Ended { producer: found.producer, partitions: Vec::new() });
            }
            Ending::Incomplete => {
                let save = self.save(id, &found.ended(false, false, found.producer.id));
                self.finish(transaction, &End::abort(found.producer, encoding), None, save).await?;
                self.acknowledge(&locked, locked.now_us)?;
                tracing::warn!(
                    transactional_id,
                    "commit rejected and transaction aborted: it may have lost writes when PostgreSQL was restarted, \
                     restored or promoted; the producer must retry the transaction"
                );
                return Err(TransactionError::UnknownProducer);
            }
        }
        let prepared = preparing.read(&mut results)?;
        let ended = found.ended(commits, renews, self.next_producer_id(&mut transaction, found).await?);
        let ended = Transaction { integrity: Integrity::Intact, ..ended };
        let partitions = self.finish(transaction, &end, prepared, self.save(id, &ended)).await?;
        self.acknowledge(&locked, locked.now_us)?;
        Ok(Ended { producer: ended.producer, partitions })
    }

    /// Forgets ids that nobody has used for so long, and returns, as they are stored, those whose transaction has exceeded
    /// its time.
    pub(crate) async fn late(&self, unused_ms: i64) -> Result<Vec<String>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        self.statements.forget_unused().bind(unused_ms).execute(&mut *connection).await?;
        let late = self.statements.timed_out().fetch_all(&mut *connection).await?;
        late.iter().map(|row| Ok(row.try_get("transactional_id")?)).collect()
    }

    /// Aborts one of those and fences its producer; `None`: it has ended by itself.
    pub(crate) async fn abort_late(&self, stored_id: &str) -> Result<Option<Ended>, StoreError> {
        let _place = self.ends.acquire().await;
        let mut connection = self.db.acquire_for_coordination().await?;
        let recovery_epoch = self.recovery.epoch(&mut connection).await?;
        let mut transaction = self.db.begin_pipelined(&mut connection).await?;
        let hold = Bound::new(self.statements.hold_late()).bind(stored_id);
        let Some((_, locked)) = self.hold(&mut transaction, hold, recovery_epoch).await? else { return Ok(None) };
        self.abort_and_fence(transaction, stored_id, &locked).await.map(Some)
    }

    /// The same for one that hangs in somebody's eyes; `None`: none of these partitions waits for this producer.
    pub(crate) async fn abort_hanging(
        &self,
        producer: Producer,
        partitions: &[PartitionKey],
    ) -> Result<Option<Ended>, TransactionError> {
        let _place = self.ends.acquire().await;
        let mut connection = self.db.acquire_for_coordination().await?;
        let recovery_epoch = self.recovery.epoch(&mut connection).await?;
        let mut transaction = self.db.begin_pipelined(&mut connection).await?;
        let hold = Bound::new(self.statements.hold_hanging()).bind(producer.id).bind_partitions(partitions);
        let Some((stored_id, found)) = self.hold(&mut transaction, hold, recovery_epoch).await? else {
            return Ok(None);
        };
        if found.stored.producer != producer {
            return Err(TransactionError::Fenced);
        }
        Ok(Some(self.abort_and_fence(transaction, &stored_id, &found).await?))
    }

    async fn abort_and_fence(
        &self,
        mut transaction: PipelinedTransaction<'_>,
        stored_id: &str,
        locked: &Locked,
    ) -> Result<Ended, StoreError> {
        let found = &locked.stored;
        let end = End::abort(found.producer, self.db.encoding(transaction.connection().await?).await?);
        // As if the producer had asked for it, which may still do so, or begin again.
        let next = found.ended(false, true, self.next_producer_id(&mut transaction, found).await?);
        let partitions = self.finish(transaction, &end, None, self.save(stored_id, &next)).await?;
        self.acknowledge(locked, locked.now_us)?;
        Ok(Ended { producer: next.producer, partitions })
    }

    /// Those of some transactional ids, or all; one that is missing is unknown.
    ///
    /// # Errors
    /// As every statement.
    pub async fn describe(&self, ids: Option<&[&str]>) -> Result<Vec<DescribedTransaction>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let ids = ids.map(|ids| encoding.all_stored(ids.iter().copied()));
        let rows = self.statements.describe().bind(ids).fetch_all(&mut *connection).await?;
        let describe = |row: &PgRow| {
            let transaction = Transaction::read(row)?;
            let started_ms = row.try_get::<Option<i64>, _>("started_ms")?.unwrap_or(-1);
            let now_ms: i64 = row.try_get("now_ms")?;
            let topics: Vec<String> = row.try_get("topics")?;
            let partitions: Vec<i32> = row.try_get("partitions")?;
            Ok(DescribedTransaction {
                transactional_id: original(row.try_get("transactional_id")?),
                producer: transaction.producer,
                state: transaction.state,
                timeout_ms: transaction.timeout_ms,
                started_ms,
                age_ms: now_ms - started_ms,
                partitions: topics.into_iter().zip(partitions).collect(),
            })
        };
        rows.iter().map(describe).collect()
    }

    /// The id of the producer's next epoch: another one when the epochs are used up, or may have been lost.
    async fn next_producer_id(
        &self,
        transaction: &mut PipelinedTransaction<'_>,
        found: &Transaction,
    ) -> Result<i64, StoreError> {
        if !found.is_exhausted() && found.integrity == Integrity::Intact {
            return Ok(found.producer.id);
        }
        Ok(self
            .statements
            .next_producer_id()
            .fetch_one(transaction.connection().await?)
            .await?
            .try_get("producer_id")?)
    }

    /// Runs a statement that locks a transactional ID exclusively. Returns the ID as it is stored, and its state.
    async fn hold(
        &self,
        transaction: &mut PipelinedTransaction<'_>,
        statement: Bound,
        recovery_epoch: i32,
    ) -> Result<Option<(String, Locked)>, StoreError> {
        let held = transaction.push(statement);
        let results = transaction.flush().await?;
        let Some(row) = results.rows(held).first() else { return Ok(None) };
        Ok(Some((row.try_get("transactional_id")?, self.locked(row, recovery_epoch)?)))
    }

    /// Checks the row of a statement that adds to a transaction if `is_member`. `None`: no transaction is ongoing.
    pub(super) fn member(
        &self,
        row: &PgRow,
        producer: Producer,
        recovery_epoch: i32,
    ) -> Result<Option<Locked>, TransactionError> {
        let locked = self.locked(row, recovery_epoch)?;
        locked.stored.check_member(producer)?;
        match (locked.stored.state, row.try_get("is_member").map_err(StoreError::from)?) {
            (TransactionState::Ongoing, true) => Ok(Some(locked)),
            (TransactionState::Ongoing, false) => {
                Err(StoreError::Contended("the transaction's state changed during the request".to_owned()).into())
            }
            _ => Ok(None),
        }
    }

    fn locked(&self, row: &PgRow, recovery_epoch: i32) -> Result<Locked, StoreError> {
        self.recovery.verify(recovery_epoch, Some(row))?;
        let (changed_us, now_us) = (row.try_get("changed_us")?, row.try_get("now_us")?);
        Ok(Locked { stored: Transaction::read(row)?, recovery_epoch, changed_us, now_us })
    }

    /// The statement that stores the next state.
    fn save(&self, id: &str, next: &Transaction) -> Bound {
        let statement = Bound::new(self.statements.save()).bind(id).bind(next.producer.id).bind(next.producer.epoch);
        let statement = statement.bind(next.previous.map(|previous| previous.id));
        let statement = statement.bind(next.previous.map(|previous| previous.epoch));
        statement.bind(next.state.name()).bind(next.timeout_ms).bind(next.integrity == Integrity::Intact)
    }

    /// Records a committed change, for comparison after a recovery.
    pub(super) fn acknowledge(&self, locked: &Locked, at_us: i64) -> Result<(), StoreError> {
        self.recovery.acknowledge(locked.recovery_epoch, |acknowledged| {
            acknowledged.transaction_change(locked.stored.producer.id, at_us);
        })
    }
}
