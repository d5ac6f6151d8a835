//! The connections to one read replica.
//!
//! The driver's pool retries a failed connection attempt until its timeout, and waits for the server when a connection
//! is returned. This pool reports the first error and closes every connection that is not explicitly released, so a
//! read can be abandoned at any point.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use postgres_transport::{Relay, Server};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, PgConnection};
use tokio::{
    sync::{OnceCell, OwnedSemaphorePermit, Semaphore},
    time::timeout,
};

use super::{pooler, settings::Settings};
use crate::{config::StoreConfig, error::StoreError};

pub(crate) struct ReplicaPool {
    server: Server,
    relay: Relay,
    permits: Arc<Semaphore>,
    /// The most recently used connection is last.
    idle: Mutex<Vec<IdleConnection>>,
    pooler_checked: OnceCell<()>,
    timeout: Duration,
    idle_timeout: Duration,
    max_lifetime: Duration,
}

struct IdleConnection {
    connection: PgConnection,
    opened_at: Instant,
    released_at: Instant,
}

/// The right to use one connection of the pool.
pub(crate) struct ReplicaPermit {
    _permit: OwnedSemaphorePermit,
}

/// A read-only transaction in which all statements see the same data. Dropping it closes the connection.
pub(crate) struct ReplicaSnapshot {
    pub(crate) connection: PgConnection,
    opened_at: Instant,
    pool: Arc<ReplicaPool>,
    permit: ReplicaPermit,
}

impl ReplicaPool {
    /// Connects when first used. Must be called in a tokio runtime.
    pub(super) fn new(config: &StoreConfig, server: &Server) -> Result<ReplicaPool, StoreError> {
        let postgres = &config.postgres;
        let settings = Settings::new(postgres, "pgqueue-gateway replica");
        Ok(ReplicaPool {
            server: server.clone(),
            relay: server.relay(Some(settings.for_transactions()))?,
            permits: Arc::new(Semaphore::new(postgres.db_max_connections.div_ceil(2) as usize)),
            idle: Mutex::default(),
            pooler_checked: OnceCell::new(),
            timeout: config.replicas.timeout(),
            idle_timeout: Duration::from_millis(postgres.db_idle_timeout_ms),
            max_lifetime: Duration::from_millis(postgres.db_max_lifetime_ms),
        })
    }

    /// `host:port`.
    pub(crate) fn address(&self) -> String {
        self.server.to_string()
    }

    /// Verifies once that a pooler in front of the replica supports prepared statements.
    pub(crate) async fn check_pooler(&self) -> Result<(), StoreError> {
        self.pooler_checked.get_or_try_init(|| pooler::check_statements(&self.server)).await.copied()
    }

    /// Returns `None` if all connections stay in use for half of the read timeout, or if the pool is closed.
    pub(crate) async fn permit(&self) -> Option<ReplicaPermit> {
        let permit = timeout(self.timeout / 2, Arc::clone(&self.permits).acquire_owned()).await.ok()?.ok()?;
        Some(ReplicaPermit { _permit: permit })
    }

    /// The caller must apply a timeout. `message` is locked before the snapshot is taken, which could otherwise miss the
    /// rows of a rewritten time partition (storage.md D17).
    pub(crate) async fn begin(
        self: &Arc<Self>,
        permit: ReplicaPermit,
        message: Option<&str>,
    ) -> Result<ReplicaSnapshot, StoreError> {
        let (mut connection, opened_at) = match self.take_idle() {
            Some(idle) => (idle.connection, idle.opened_at),
            None => (self.relay.options().connect().await?, Instant::now()),
        };
        let lock = message.map(|message| format!("; LOCK ONLY {message} IN ACCESS SHARE MODE")).unwrap_or_default();
        let begin = format!("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY{lock}");
        sqlx::raw_sql(AssertSqlSafe(begin)).execute(&mut connection).await?;
        Ok(ReplicaSnapshot { connection, opened_at, pool: Arc::clone(self), permit })
    }

    /// Closes the idle connections without waiting for the server.
    pub(crate) fn discard_idle(&self) {
        self.idle().clear();
    }

    /// The same for connections that were opened at least `age` ago.
    pub(crate) fn discard_idle_older_than(&self, age: Duration) {
        self.idle().retain(|idle| idle.opened_at.elapsed() < age);
    }

    pub(crate) async fn close(&self) {
        self.permits.close();
        let idle = std::mem::take(&mut *self.idle());
        for idle in idle {
            // The socket is closed even if this fails.
            let _ = timeout(self.timeout, idle.connection.close()).await;
        }
    }

    fn take_idle(&self) -> Option<IdleConnection> {
        let mut idle = self.idle();
        idle.retain(|idle| {
            idle.released_at.elapsed() < self.idle_timeout && idle.opened_at.elapsed() < self.max_lifetime
        });
        idle.pop()
    }

    fn idle(&self) -> MutexGuard<'_, Vec<IdleConnection>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ReplicaSnapshot {
    /// Ends the transaction in the background and returns the connection to the pool.
    pub(crate) fn release(self) {
        let ReplicaSnapshot { mut connection, opened_at, pool, permit } = self;
        tokio::spawn(async move {
            let ended = timeout(pool.timeout, sqlx::raw_sql("COMMIT").execute(&mut connection)).await;
            if matches!(ended, Ok(Ok(_))) && !pool.permits.is_closed() {
                pool.idle().push(IdleConnection { connection, opened_at, released_at: Instant::now() });
            }
            drop(permit);
        });
    }
}
