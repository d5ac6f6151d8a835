//! Connections and transactions of the registry.

use std::sync::Arc;

use sqlx::{Connection, PgConnection, Postgres, Transaction, pool::PoolConnection};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};

use super::{rows::Subject, statements::RegistryStatements};
use crate::{
    database::{Database, Encoding, Statement},
    error::StoreError,
    recovery::Recovery,
};

/// The pools are shared with Kafka requests, so the registry takes only a few of their connections.
const READERS: usize = 2;
/// Writes are serialized by a row lock, so more connections would only wait for it.
const WRITERS: usize = 1;

/// Cheap to clone.
#[derive(Clone)]
pub struct RegistryTables {
    db: Database,
    recovery: Recovery,
    statements: Arc<RegistryStatements>,
    readers: Arc<Semaphore>,
    writers: Arc<Semaphore>,
}

/// Do not acquire a second connection while holding one: only a few exist.
pub struct RegistryConnection {
    tables: RegistryTables,
    connection: PoolConnection<Postgres>,
    encoding: Encoding,
    _permit: OwnedSemaphorePermit,
}

/// Holds the registry's write lock. Dropping it rolls back.
pub struct RegistryTransaction<'c> {
    transaction: Transaction<'c, Postgres>,
    statements: &'c RegistryStatements,
    encoding: Encoding,
    pub(super) recovery_epoch: i32,
}

/// Runs statements on a connection or in a transaction.
pub struct RegistryQueries<'c> {
    pub(super) connection: &'c mut PgConnection,
    pub(super) statements: &'c RegistryStatements,
    pub(super) encoding: Encoding,
}

impl RegistryTables {
    pub(crate) fn new(db: Database, recovery: Recovery) -> Self {
        let statements = Arc::new(RegistryStatements::new(db.tables()));
        let (readers, writers) = (Arc::new(Semaphore::new(READERS)), Arc::new(Semaphore::new(WRITERS)));
        Self { db, recovery, statements, readers, writers }
    }

    /// # Errors
    /// [`StoreError::Unavailable`] if no connection is available in time.
    pub async fn reader(&self) -> Result<RegistryConnection, StoreError> {
        let permit = self.permit(&self.readers).await?;
        self.wrap(self.db.acquire_for_reads().await?, permit).await
    }

    /// # Errors
    /// [`StoreError::Unavailable`] if no connection is available in time.
    pub async fn writer(&self) -> Result<RegistryConnection, StoreError> {
        let permit = self.permit(&self.writers).await?;
        self.wrap(self.db.acquire_for_coordination().await?, permit).await
    }

    /// Changes after a restore or failover.
    pub fn recovery_epoch(&self) -> i32 {
        self.recovery.known_epoch()
    }

    /// Updates [`recovery_epoch`](Self::recovery_epoch) without waiting for another request to detect a recovery.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn detect_recovery(&self) -> Result<(), StoreError> {
        self.recovery.refresh(&mut self.writer().await?.connection).await.map(drop)
    }

    async fn permit(&self, permits: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, StoreError> {
        let waited = timeout(self.db.config().postgres.acquire_timeout * 2, permits.clone().acquire_owned()).await;
        let permit = waited.ok().and_then(Result::ok);
        permit.ok_or_else(|| StoreError::Unavailable("the schema registry's connections are busy".to_owned()))
    }

    async fn wrap(
        &self,
        mut connection: PoolConnection<Postgres>,
        permit: OwnedSemaphorePermit,
    ) -> Result<RegistryConnection, StoreError> {
        let encoding = self.db.encoding(&mut connection).await?;
        Ok(RegistryConnection { tables: self.clone(), connection, encoding, _permit: permit })
    }
}

impl RegistryConnection {
    pub fn queries(&mut self) -> RegistryQueries<'_> {
        RegistryQueries {
            connection: &mut self.connection,
            statements: &self.tables.statements,
            encoding: self.encoding,
        }
    }

    /// Begins a transaction and waits for the write lock.
    ///
    /// # Errors
    /// [`StoreError::Contended`] if another transaction holds the lock for too long.
    pub async fn lock(&mut self) -> Result<RegistryTransaction<'_>, StoreError> {
        let recovery_epoch = self.tables.recovery.refresh(&mut self.connection).await?;
        let statements = &*self.tables.statements;
        let mut transaction = self.connection.begin().await?;
        statements.lock().execute(&mut *transaction).await?;
        Ok(RegistryTransaction { transaction, statements, encoding: self.encoding, recovery_epoch })
    }

    /// Begins a read-only transaction whose queries share one snapshot. It takes no lock.
    ///
    /// # Errors
    /// If the statement fails.
    pub async fn snapshot(&mut self) -> Result<RegistryTransaction<'_>, StoreError> {
        let transaction = self.connection.begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;
        let statements = &*self.tables.statements;
        Ok(RegistryTransaction { transaction, statements, encoding: self.encoding, recovery_epoch: 0 })
    }
}

impl RegistryTransaction<'_> {
    /// The database's recovery epoch when the lock was requested.
    pub fn recovery_epoch(&self) -> i32 {
        self.recovery_epoch
    }

    pub fn queries(&mut self) -> RegistryQueries<'_> {
        RegistryQueries { connection: &mut self.transaction, statements: self.statements, encoding: self.encoding }
    }

    /// # Errors
    /// After [`StoreError::Unavailable`], the transaction may have committed.
    pub async fn commit(self) -> Result<(), StoreError> {
        Ok(self.transaction.commit().await?)
    }
}

impl RegistryQueries<'_> {
    /// Binds the context and the name as the next two parameters.
    pub(super) fn bind<'q>(&self, statement: Statement<'q>, subject: &Subject) -> Statement<'q> {
        statement.bind(subject.context.clone()).bind(self.encoding.stored(&subject.name).into_owned())
    }

    /// Binds the contexts, names and versions as the next three parameters.
    pub(super) fn bind_all<'q>(&self, statement: Statement<'q>, versions: &[(Subject, i32)]) -> Statement<'q> {
        statement
            .bind(versions.iter().map(|(subject, _)| subject.context.clone()).collect::<Vec<_>>())
            .bind(self.encoding.all_stored(versions.iter().map(|(subject, _)| subject.name.as_str())))
            .bind(versions.iter().map(|(_, version)| *version).collect::<Vec<_>>())
    }
}
