//! Terminates the PostgreSQL sessions of a frozen gateway (storage.md section 4).
//!
//! No server timeout ends a backend that waits for COPY data or for space in its client's socket, and the kernel of a
//! stopped process still responds to keep-alives. Gateways therefore watch each other's sessions for progress.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use sqlx::{Connection, PgConnection, Row, postgres::PgRow};
use tokio::sync::OnceCell;

use crate::{
    database::{Database, Statement, statements},
    error::StoreError,
};

/// A short coordinator lease must not make a busy gateway look frozen.
const MIN_STALL: Duration = Duration::from_secs(5);
/// The limit for sessions that only read or that may be receiving a result slowly: twice the statement timeout.
const LONG_STALL: Duration = Duration::from_secs(60);

/// Gateway sessions that wait for their client inside a transaction. `progress` changes with every statement and with
/// every buffer of COPY data. PostgreSQL hides these columns for sessions of unrelated roles.
const WAITING: &str = "SELECT a.pid, a.xact_start, a.wait_event, \
        concat_ws(' ', extract(epoch FROM a.state_change), a.wait_event, c.bytes_processed) AS progress \
    FROM pg_stat_activity a LEFT JOIN pg_stat_progress_copy c USING (pid) \
    WHERE a.datname = current_database() AND a.application_name = 'pgqueue-gateway' \
      AND a.xact_start IS NOT NULL AND a.wait_event IN ('ClientRead', 'ClientWrite')";

statements! {
    struct SessionStatements where waiting = WAITING;

    /// → whether the `role` setting hides the sessions of this session's own login role.
    needs_login_role: "SELECT NOT (pg_has_role(session_user, 'USAGE') \
        OR pg_has_role('pg_read_all_stats', 'USAGE') AND pg_has_role('pg_signal_backend', 'USAGE'))";

    /// → pid, progress.
    waiting: "SELECT pid, progress FROM ({waiting}) w";

    /// ($1 pid, $2 progress, $3 lease in seconds, $4 whether the long limit has passed) → a row if it was terminated.
    terminate: include_str!("terminate_stalled_session.sql");
}

/// Tracks how long gateway sessions have made no progress.
pub struct StalledSessions {
    db: Database,
    statements: SessionStatements,
    needs_login_role: OnceCell<bool>,
    /// By process id and progress.
    first_seen: Mutex<HashMap<(i32, String), Instant>>,
}

impl StalledSessions {
    pub(crate) fn new(db: Database) -> Self {
        Self {
            statements: SessionStatements::new(db.tables()),
            db,
            needs_login_role: OnceCell::new(),
            first_seen: Mutex::default(),
        }
    }

    /// Terminates gateway sessions that hold locks on these tables and have waited for their client for `lease`.
    /// Call it periodically: a stall is measured from the first call that sees it.
    ///
    /// # Errors
    /// The last failed statement, for example [`StoreError::Denied`] if this role may not signal a session.
    pub async fn terminate(&self, lease: Duration) -> Result<(), StoreError> {
        // Every other connection may be waiting for the stalled session.
        let mut connection = self.db.acquire_for_lease().await?;
        let mut waiting = Vec::new();
        for row in self.query(&mut connection, self.statements.waiting()).await? {
            waiting.push((row.try_get("pid")?, row.try_get("progress")?));
        }
        let mut outcome = Ok(());
        for ((pid, progress), since) in self.track(waiting) {
            let stalled_for = since.elapsed();
            if stalled_for < lease.max(MIN_STALL) {
                continue;
            }
            let statement = self.statements.terminate().bind(pid).bind(progress).bind(lease.as_secs_f64());
            match self.query(&mut connection, statement.bind(stalled_for >= LONG_STALL)).await {
                Ok(rows) if rows.is_empty() => {}
                Ok(_) => tracing::warn!(
                    pid,
                    ?stalled_for,
                    "terminated the PostgreSQL session of an unresponsive gateway; its transaction is rolled back"
                ),
                Err(error) => outcome = Err(error.into()),
            }
        }
        outcome
    }

    /// Runs the statement as a role that can see the other gateways' sessions.
    async fn query(&self, connection: &mut PgConnection, statement: Statement<'_>) -> Result<Vec<PgRow>, sqlx::Error> {
        let check = async { self.statements.needs_login_role().fetch_one(&mut *connection).await?.try_get(0) };
        if !*self.needs_login_role.get_or_try_init(|| check).await? {
            return statement.fetch_all(connection).await;
        }
        let mut transaction = connection.begin_with("BEGIN; SET LOCAL ROLE NONE").await?;
        let rows = statement.fetch_all(&mut *transaction).await?;
        transaction.commit().await?;
        Ok(rows)
    }

    fn track(&self, waiting: Vec<(i32, String)>) -> HashMap<(i32, String), Instant> {
        let mut first_seen = self.first_seen.lock().unwrap_or_else(PoisonError::into_inner);
        first_seen.retain(|session, _| waiting.contains(session));
        for session in waiting {
            first_seen.entry(session).or_insert_with(Instant::now);
        }
        first_seen.clone()
    }
}
