//! The read-only transaction in which a scan runs.

use std::{sync::Arc, time::Duration};

use sqlx::{AssertSqlSafe, Connection, PgConnection, Postgres, pool::PoolConnection, postgres::PgRow};
use tokio::{runtime::Handle, time::timeout};

use crate::{
    database::{Database, Encoding, Statement, act_as, act_as_gateway},
    error::{StoreError, is_query_canceled},
    locator::{Layout, Locator, Verifier},
    partition::PartitionKey,
};

/// One snapshot, because rows can be converted or compacted between listing and loading them.
const BEGIN: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

const LAYOUTS_PER_STATEMENT: usize = 128;

pub(super) enum ScanError {
    /// A statement exceeded `statement_timeout`. The transaction has failed, but the connection is usable.
    Timeout,
    Store(StoreError),
}

impl From<StoreError> for ScanError {
    fn from(error: StoreError) -> ScanError {
        ScanError::Store(error)
    }
}

impl From<sqlx::Error> for ScanError {
    fn from(error: sqlx::Error) -> ScanError {
        if is_query_canceled(&error) { ScanError::Timeout } else { ScanError::Store(error.into()) }
    }
}

pub(super) struct Session<'a> {
    /// `None` only during the drop.
    connection: Option<PoolConnection<Postgres>>,
    role: Option<&'a str>,
    acts_as_role: bool,
    in_transaction: bool,
    /// The time after which the server counts as unreachable, because it has not even reported a timeout.
    response_timeout: Duration,
}

impl<'a> Session<'a> {
    pub(super) async fn open(db: &Database, role: Option<&'a str>, timeout: Duration) -> Result<Self, StoreError> {
        let connection = Some(db.acquire_for_browsing().await?);
        let response_timeout = timeout.saturating_add(db.config().postgres.acquire_timeout);
        Ok(Session { connection, role, acts_as_role: false, in_transaction: false, response_timeout })
    }

    pub(super) async fn encoding(&mut self, db: &Database) -> Result<Encoding, StoreError> {
        within(self.response_timeout, db.encoding(self.connection()?)).await?
    }

    /// Must precede the transaction.
    pub(super) async fn layouts(
        &mut self,
        locator: &Locator,
        partitions: &[PartitionKey],
    ) -> Result<Vec<Arc<Layout>>, StoreError> {
        let mut layouts = Vec::with_capacity(partitions.len());
        // The timeout applies to each statement, because a topic can have thousands of partitions.
        for chunk in partitions.chunks(LAYOUTS_PER_STATEMENT) {
            layouts.extend(within(self.response_timeout, locator.layouts(self.connection()?, chunk)).await??);
        }
        Ok(layouts)
    }

    pub(super) async fn verifier(&mut self, locator: &Locator) -> Result<Verifier, StoreError> {
        within(self.response_timeout, locator.verifier(self.connection()?)).await?
    }

    pub(super) async fn begin(&mut self, statement_timeout: Duration) -> Result<(), StoreError> {
        // PostgreSQL takes a 32-bit value, and 0 would disable the timeout.
        let milliseconds = statement_timeout.as_millis().clamp(1, i32::MAX as u128);
        self.in_transaction = true;
        self.execute(&format!("{BEGIN}; SET LOCAL statement_timeout = {milliseconds}")).await
    }

    /// Ends the transaction, and with it the role and the settings.
    pub(super) async fn rollback(&mut self) -> Result<(), StoreError> {
        self.execute("ROLLBACK").await?;
        (self.in_transaction, self.acts_as_role) = (false, false);
        Ok(())
    }

    pub(super) async fn query_as_gateway(&mut self, statement: Statement<'_>) -> Result<Vec<PgRow>, ScanError> {
        if std::mem::take(&mut self.acts_as_role) {
            within(self.response_timeout, act_as_gateway(self.connection()?)).await??;
        }
        self.query(statement).await
    }

    /// Runs the statement as the request's role, if it has one.
    pub(super) async fn query_as_reader(&mut self, statement: Statement<'_>) -> Result<Vec<PgRow>, ScanError> {
        if let Some(role) = self.role.filter(|_| !self.acts_as_role) {
            within(self.response_timeout, act_as(self.connection()?, role)).await??;
            self.acts_as_role = true;
        }
        match self.query(statement).await {
            Err(ScanError::Store(error)) if self.acts_as_role => Err(error.of_role().into()),
            result => result,
        }
    }

    async fn query(&mut self, statement: Statement<'_>) -> Result<Vec<PgRow>, ScanError> {
        Ok(within(self.response_timeout, statement.fetch_all(self.connection()?)).await??)
    }

    async fn execute(&mut self, sql: &str) -> Result<(), StoreError> {
        within(self.response_timeout, sqlx::raw_sql(AssertSqlSafe(sql)).execute(self.connection()?)).await??;
        Ok(())
    }

    fn connection(&mut self) -> Result<&mut PgConnection, StoreError> {
        self.connection.as_deref_mut().ok_or_else(|| sqlx::Error::PoolClosed.into())
    }
}

impl Drop for Session<'_> {
    /// Closes a connection whose scan was canceled or failed, which ends the transaction wherever it was interrupted.
    fn drop(&mut self) {
        let Some(mut connection) = self.connection.take().filter(|_| self.in_transaction) else { return };
        connection.close_on_drop();
        let response_timeout = self.response_timeout;
        if let Ok(runtime) = Handle::try_current() {
            // The connection occupies the pool until its statement ends, so canceled scans cannot pile up in PostgreSQL.
            runtime.spawn(async move { drop(timeout(response_timeout, connection.ping()).await) });
        }
    }
}

async fn within<T>(limit: Duration, response: impl Future<Output = T>) -> Result<T, StoreError> {
    let silent = |_| StoreError::Unavailable(format!("no response to a record scan within {limit:?}"));
    timeout(limit, response).await.map_err(silent)
}
