use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use postgres_transport::{Bound, PipelinedTransaction};
use sqlx::{AssertSqlSafe, Connection, PgConnection, PgPool, Postgres, Row, pool::PoolConnection};
use tokio::{sync::OnceCell, time::timeout};

use super::{
    encoding::Encoding,
    pool::PoolUse,
    pooler,
    primary::Primary,
    replica_pool::ReplicaPool,
    session,
    settings::{APPLICATION_NAME, Settings},
    tables::Tables,
};
use crate::{
    config::StoreConfig,
    contention::{Contention, FreeSpace},
    error::{READ_ONLY_DATABASE, StoreError},
};

/// Connections to one database and the names of the tables in it; cheap to clone.
#[derive(Clone)]
pub(crate) struct Database {
    inner: Arc<Inner>,
}

struct Inner {
    config: StoreConfig,
    tables: Tables,
    contention: Contention,
    primary: Primary,
    /// It never changes.
    encoding: OnceCell<Encoding>,
    /// Set when what is between here and Postgres was found to be of use.
    pooler: OnceCell<()>,
    /// Found once; a busy pooler may hide it the next time.
    shares_sessions: AtomicBool,
}

impl Database {
    /// # Errors
    /// [`StoreError::InvalidConfig`] with the reason.
    pub(crate) fn new(config: StoreConfig) -> Result<Database, StoreError> {
        config.check()?;
        let tables = Tables::new(&config.postgres.schema, &config.postgres.table_prefix)?;
        let primary = Primary::new(&config, &tables)?;
        Ok(Database {
            inner: Arc::new(Inner {
                config,
                tables,
                contention: Contention::default(),
                primary,
                encoding: OnceCell::new(),
                pooler: OnceCell::new(),
                shares_sessions: AtomicBool::new(false),
            }),
        })
    }

    pub(crate) fn config(&self) -> &StoreConfig {
        &self.inner.config
    }

    pub(crate) fn contention(&self) -> &Contention {
        &self.inner.contention
    }

    pub(crate) fn tables(&self) -> &Tables {
        &self.inner.tables
    }

    /// A connection to look up records, ends of logs and topics.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] when none was to be had in time; at once while Postgres is known to
    /// be down. So with the others.
    pub(crate) async fn acquire_for_reads(&self) -> Result<PoolConnection<Postgres>, StoreError> {
        self.inner.primary.acquire(|pools| &pools.reads).await
    }

    /// For groups and their offsets, for changes of topics, and for whatever else may wait for rows or
    /// tables that others have locked.
    pub(crate) async fn acquire_for_coordination(&self) -> Result<PoolConnection<Postgres>, StoreError> {
        self.inner.primary.acquire(|pools| &pools.coordination).await
    }

    /// A writer's.
    pub(crate) async fn acquire_for_appends(&self) -> Result<PoolConnection<Postgres>, StoreError> {
        self.inner.primary.acquire(|pools| &pools.appends).await
    }

    /// The connection for signs of life and coordinator slots.
    pub(crate) async fn acquire_for_lease(&self) -> Result<PoolConnection<Postgres>, StoreError> {
        self.inner.primary.acquire(|pools| &pools.lease).await
    }

    /// A connection for a record scan, from a pool that serves nothing else.
    pub(crate) async fn acquire_for_browsing(&self) -> Result<PoolConnection<Postgres>, StoreError> {
        self.inner.primary.acquire(|pools| &pools.browsing).await
    }

    pub(crate) fn is_replication_stalled(&self, period: Duration) -> bool {
        self.inner.primary.is_replication_stalled(period)
    }

    /// To be asked before anything is done with the database.
    ///
    /// # Errors
    /// [`StoreError::SchemaNotReady`] if a pooler loses prepared statements or commits.
    pub(crate) async fn check_pooler(&self) -> Result<(), StoreError> {
        let check = async { pooler::check_primary(self.inner.primary.pools().await?.server()).await };
        self.inner.pooler.get_or_try_init(|| check).await.copied()
    }

    /// A connection outside of the pools, set up alike; for migrations. The caller closes it.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] when none was to be had in time.
    pub(crate) async fn connect_alone(&self) -> Result<PgConnection, StoreError> {
        let pools = self.inner.primary.pools().await?;
        session::connect_alone(&self.inner.config.postgres, pools.server()).await
    }

    /// A connection outside of the pools that has none of the gateway's settings. The caller closes it.
    ///
    /// # Errors
    /// As [`Database::connect_alone`].
    pub(crate) async fn connect_plain(&self) -> Result<PgConnection, StoreError> {
        let pools = self.inner.primary.pools().await?;
        session::connect_plain(&self.inner.config.postgres, pools.server()).await
    }

    /// # Errors
    /// [`StoreError::Unavailable`] if the newest connection has found the primary read-only.
    pub(crate) fn require_writable(&self) -> Result<(), StoreError> {
        match self.inner.primary.pools_now().is_some_and(|pools| pools.is_read_only()) {
            true => Err(self.inner.primary.explain(StoreError::Unavailable(READ_ONLY_DATABASE.to_owned()))),
            false => Ok(()),
        }
    }

    /// Makes a connection as somebody else, and closes it.
    pub(crate) async fn try_role(&self, role: &str, password: &str) -> Result<(), sqlx::Error> {
        let pools = self.inner.primary.pools().await.map_err(|_| sqlx::Error::PoolTimedOut)?;
        let connecting = pools.server().as_role(role, password);
        let connected = timeout(self.inner.config.postgres.acquire_timeout, connecting.connect()).await;
        connected.map_err(|_| sqlx::Error::PoolTimedOut)??.close().await
    }

    /// One connection for LISTEN, which goes past a pooler where that is configured.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] if no server accepts writes, or if there is a pooler in transaction mode.
    pub(crate) async fn for_listening(&self) -> Result<PgPool, StoreError> {
        let server = match &self.inner.config.direct_database_url {
            Some(url) => {
                let mut servers = self.inner.primary.servers_named_by(url, self.tables())?;
                let primary = servers.primary().await?;
                servers.get(primary).clone()
            }
            None => self.inner.primary.pools().await?.server().clone(),
        };
        let shares_sessions = &self.inner.shares_sessions;
        if shares_sessions.load(Ordering::Relaxed) || pooler::shares_sessions(&server).await? {
            shares_sessions.store(true, Ordering::Relaxed);
            let reason = "LISTEN does not work through a connection pooler in transaction mode; set \
                 --direct-database-url to bypass the pooler";
            return Err(StoreError::Unavailable(reason.to_owned()));
        }
        session::for_listening(&self.inner.config.postgres, &server)
    }

    /// A pool for each distinct host in `--replica-database-url`.
    ///
    /// # Errors
    /// [`StoreError::InvalidConfig`] if a connection string is invalid.
    pub(crate) fn replica_pools(&self) -> Result<Vec<ReplicaPool>, StoreError> {
        let mut pools: Vec<ReplicaPool> = Vec::new();
        // An empty variable means no replica, whereas an empty connection string would mean the local server.
        for url in self.inner.config.replicas.replica_database_url.iter().filter(|url| !url.trim().is_empty()) {
            let servers = self.inner.primary.servers_named_by(url, self.tables());
            for server in servers.map_err(|error| error.in_context("--replica-database-url"))?.all() {
                if pools.iter().all(|pool| pool.address() != server.to_string()) {
                    pools.push(ReplicaPool::new(&self.inner.config, server)?);
                }
            }
        }
        Ok(pools)
    }

    /// Whether a connection that a task kept for so long may be used again.
    pub(crate) async fn admits(&self, connection: &mut PgConnection, idle_for: Duration) -> bool {
        match self.inner.primary.pools().await {
            Ok(pools) => pools.admits(connection, idle_for).await,
            Err(_) => false,
        }
    }

    /// An open connection that is not in use. Never waits or connects.
    pub(crate) fn try_acquire(&self) -> Option<PoolConnection<Postgres>> {
        let pools = self.inner.primary.pools_now()?;
        [&pools.reads, &pools.coordination, &pools.lease].into_iter().find_map(|pool| pool.try_acquire())
    }

    pub(crate) async fn close_idle_connections(&self) {
        if let Some(pools) = self.inner.primary.pools_now() {
            pools.close_all_idle().await;
        }
    }

    pub(crate) fn free_space(&self) -> Option<FreeSpace> {
        self.contention().limits.get()?.free_space()
    }

    pub(crate) fn is_disk_low(&self) -> bool {
        self.contention().limits.get().is_some_and(|limits| limits.is_disk_low())
    }

    /// Whether connections to the primary go through a connection pooler.
    pub(crate) fn is_pooled(&self) -> bool {
        self.inner.primary.pools_now().is_none_or(|pools| pools.server().is_pooled())
    }

    /// Starts a transaction on a connection to the primary, without a round trip.
    pub(crate) async fn begin_pipelined<'c>(
        &self,
        connection: &'c mut PgConnection,
    ) -> Result<PipelinedTransaction<'c>, StoreError> {
        Ok(PipelinedTransaction::begin(connection, self.is_pooled()).await?)
    }

    /// For a statement that cannot run in a transaction block. Does nothing behind a pooler, whose other clients would
    /// inherit the values. Zero disables a timeout.
    pub(crate) async fn set_session_timeouts(
        &self,
        connection: &mut PgConnection,
        statement: Duration,
        lock: Duration,
    ) -> Result<(), StoreError> {
        if !self.is_pooled() {
            let (statement, lock) = (statement.as_millis(), lock.as_millis());
            let sql = format!("SET statement_timeout = {statement}; SET lock_timeout = {lock}");
            sqlx::raw_sql(AssertSqlSafe(sql)).execute(connection).await?;
        }
        Ok(())
    }

    /// The statement that must follow `RESET ALL`.
    pub(crate) fn restore_settings(&self) -> Bound {
        Bound::new(sqlx::query(AssertSqlSafe(
            Settings::new(&self.inner.config.postgres, APPLICATION_NAME).restore_sql(),
        )))
    }

    /// The statement that must precede the commit after [`Database::restore_settings`]; `None` on a direct connection.
    pub(crate) fn release_settings(&self) -> Option<Bound> {
        self.is_pooled().then(|| Bound::new(sqlx::query(AssertSqlSafe(Settings::release_sql()))))
    }

    /// Nothing while no server was the primary yet.
    pub(crate) fn pools_in_use(&self) -> Vec<PoolUse> {
        self.inner.primary.pools_now().map_or_else(Vec::new, |pools| pools.in_use().into())
    }

    /// Takes a statement that was run anyway for a look at the server: it is there and writable, or not.
    pub(crate) fn note_look(&self, usable: bool) {
        if let Some(pools) = self.inner.primary.pools_now() {
            pools.note_look(usable);
        }
    }

    /// What text can hold here; asked on this connection if it was not asked before.
    ///
    /// # Errors
    /// As every statement.
    pub(crate) async fn encoding(&self, connection: &mut PgConnection) -> Result<Encoding, StoreError> {
        let ask = async {
            let row =
                sqlx::query("SELECT current_setting('server_encoding') AS encoding").fetch_one(connection).await?;
            Ok::<Encoding, StoreError>(Encoding::named(row.try_get("encoding")?))
        };
        self.inner.encoding.get_or_try_init(|| ask).await.copied()
    }

    /// Closes all connections, when they are free.
    pub(crate) async fn close(&self) {
        self.inner.primary.close().await;
    }
}
