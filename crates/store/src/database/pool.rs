//! A bounded pool, and a gate before it.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use sqlx::{PgPool, Postgres, pool::PoolConnection, postgres::PgPoolOptions};

use super::{
    session::{Access, Sessions},
    watch::Watch,
};
use crate::{
    config::PostgresConfig,
    error::{Backoff, READ_ONLY_DATABASE, StoreError},
};

/// A server that has refused the password all this time is not asked again at once: it may lock the
/// account after so many attempts.
const DENIED: Duration = Duration::from_millis(250);

/// For this long after a connection was found read-only, requests to write fail without trying another one.
const READ_ONLY_PAUSE: Duration = Duration::from_secs(1);

const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(3);

/// The pool, and a gate before it that keeps requests from queueing up for a server that is down.
pub(super) struct Pool {
    connections: PgPool,
    sessions: Arc<Sessions>,
    access: Access,
    /// Shared by pools: what one of them finds out of the server is true for the others.
    gate: Arc<Mutex<Gate>>,
    watch: Arc<Watch>,
    acquire_timeout: Duration,
    /// When it has given out a connection for the last time.
    given: Mutex<Instant>,
    /// By then every statement of its connections has ended.
    longest_use: Duration,
}

/// What the connections of a pool do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PoolUse {
    /// `reads`, `coordination` or `appends`; writers keep the last.
    pub name: &'static str,
    pub used: u32,
    pub idle: u32,
    pub max: u32,
}

/// How many connections a pool has, and for how long.
#[derive(Debug, Clone, Copy)]
pub(super) struct Size {
    /// Kept open, also unused.
    pub(super) least: u32,
    pub(super) most: u32,
    /// Unused and old ones are closed.
    pub(super) expires: bool,
    /// The longest that a statement may take.
    pub(super) statement_timeout: Duration,
}

/// Open while `shut_until` is past.
#[derive(Debug)]
pub(super) struct Gate {
    shut_until: Instant,
    reason: String,
    backoff: Backoff,
}

impl Gate {
    pub(super) fn new() -> Gate {
        let backoff = Backoff::new(FIRST_PAUSE, LONGEST_PAUSE);
        Gate { shut_until: Instant::now(), reason: String::new(), backoff }
    }
}

impl Pool {
    /// Connects when first used, so that a start does not fail while Postgres is down. Must be
    /// called in a tokio runtime.
    pub(super) fn new(
        config: &PostgresConfig,
        sessions: &Arc<Sessions>,
        access: Access,
        size: Size,
        watch: &Arc<Watch>,
        gate: &Arc<Mutex<Gate>>,
    ) -> Pool {
        let after = |ms| size.expires.then_some(Duration::from_millis(ms));
        let connecting = Arc::clone(sessions);
        let admitting = (Arc::clone(watch), Arc::clone(sessions));
        let connections = PgPoolOptions::new()
            .max_connections(size.most)
            .min_connections(size.least)
            .acquire_timeout(config.acquire_timeout)
            .test_before_acquire(false) // Watch does that
            .max_lifetime(after(config.db_max_lifetime_ms))
            .idle_timeout(after(config.db_idle_timeout_ms))
            .after_connect(move |connection, _| {
                let sessions = Arc::clone(&connecting);
                Box::pin(async move {
                    sessions.set_up(connection, access).await.inspect_err(|error| sessions.warn_about(error))
                })
            })
            .before_acquire(move |connection, meta| {
                let (watch, sessions) = admitting.clone();
                Box::pin(async move { Ok(watch.admit(meta.idle_for, sessions.is_usable(connection, access)).await) })
            })
            .connect_lazy_with(sessions.options().clone());
        Pool {
            connections,
            sessions: Arc::clone(sessions),
            access,
            gate: Arc::clone(gate),
            watch: Arc::clone(watch),
            acquire_timeout: config.acquire_timeout,
            given: Mutex::new(Instant::now()),
            longest_use: size.statement_timeout + config.acquire_timeout * 2,
        }
    }

    pub(super) fn use_of(&self, name: &'static str) -> PoolUse {
        let idle = self.connections.num_idle() as u32;
        let used = self.connections.size().saturating_sub(idle);
        PoolUse { name, used, idle, max: self.connections.options().get_max_connections() }
    }

    /// All that it may have.
    pub(super) fn is_full(&self) -> bool {
        self.connections.size() >= self.connections.options().get_max_connections()
    }

    /// All are in use for longer than a statement may take: their server is silent, though the way to it, a proxy perhaps, is not.
    pub(super) fn is_stuck(&self) -> bool {
        // The attempts to connect to a read-only server also fill a pool.
        self.reject_if_read_only(self.acquire_timeout).is_ok()
            && self.is_full()
            && self.given.lock().unwrap_or_else(PoisonError::into_inner).elapsed() > self.longest_use
    }

    /// Never waits or connects.
    pub(super) fn try_acquire(&self) -> Option<PoolConnection<Postgres>> {
        self.connections.try_acquire()
    }

    /// One that is not in use, unless it is the last. `false`: there is none.
    pub(super) async fn close_idle(&self) -> bool {
        if self.connections.size() < 2 {
            return false;
        }
        let Some(connection) = self.connections.try_acquire() else { return false };
        // It is gone, whatever the server says.
        let _ = connection.close().await;
        true
    }

    /// When they are free.
    pub(super) async fn close(&self) {
        self.connections.close().await;
    }

    /// Waits for a connection; fails at once while the server is known to be down.
    pub(super) async fn acquire(&self) -> Result<PoolConnection<Postgres>, StoreError> {
        self.pass_gate()?;
        if self.connections.num_idle() == 0 {
            self.reject_if_read_only(READ_ONLY_PAUSE)?;
        }
        // Boxed because it holds a whole login. Inline, it adds more than 10 KB to every future that uses the database.
        match Box::pin(self.connections.acquire()).await {
            Ok(connection) => {
                self.watch.served();
                *self.given.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now();
                let mut gate = self.lock_gate();
                if !gate.reason.is_empty() {
                    *gate = Gate::new();
                }
                Ok(connection)
            }
            Err(sqlx::Error::PoolTimedOut) => {
                self.reject_if_read_only(self.acquire_timeout)?;
                let reason = match self.is_full() {
                    true => {
                        "all connections in the pool are in use; check for slow queries or raise \
                         --db-max-connections"
                    }
                    false => {
                        "the server is down, unreachable or at its connection limit (max_connections, CONNECTION \
                         LIMIT), or it is read-only"
                    }
                };
                let reason = format!("timed out after {:?} waiting for a connection: {reason}", self.acquire_timeout);
                Err(self.shut_gate(StoreError::Unavailable(reason)))
            }
            Err(error) => Err(self.shut_gate(StoreError::from(error))),
        }
    }

    /// The server is asked again, whatever is known of it.
    pub(super) fn open_gate(&self) {
        *self.lock_gate() = Gate::new();
    }

    /// Leaves the gate open, because the pools that only read still work.
    fn reject_if_read_only(&self, max_age: Duration) -> Result<(), StoreError> {
        let is_read_only = self.sessions.read_only_age().is_some_and(|age| age < max_age);
        if is_read_only && !self.sessions.accepts_read_only(self.access) {
            return Err(StoreError::Unavailable(READ_ONLY_DATABASE.to_owned()));
        }
        Ok(())
    }

    fn pass_gate(&self) -> Result<(), StoreError> {
        let gate = self.lock_gate();
        if Instant::now() < gate.shut_until {
            return Err(StoreError::Unavailable(gate.reason.clone()));
        }
        Ok(())
    }

    /// A pool whose connections are merely all in use keeps the gate open, as others are served, and so does one
    /// that is denied another connection while those that it has are of use.
    fn shut_gate(&self, error: StoreError) -> StoreError {
        let mut gate = self.lock_gate();
        let now = Instant::now();
        let lately = match error {
            StoreError::Denied(_) => DENIED,
            _ => self.acquire_timeout,
        };
        if error.is_retriable() && !self.watch.has_served_within(lately) && now >= gate.shut_until {
            gate.reason = match &error {
                StoreError::Unavailable(reason) => reason.clone(),
                error => error.to_string(),
            };
            gate.shut_until = now + gate.backoff.next_delay();
        }
        error
    }

    fn lock_gate(&self) -> MutexGuard<'_, Gate> {
        self.gate.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
