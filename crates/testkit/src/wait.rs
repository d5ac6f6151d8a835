//! Waiting for a condition, so that a test's result does not depend on the machine's speed.

use std::{
    fmt::Display,
    time::{Duration, Instant},
};

use gateway::config::Config;
use sqlx::{AssertSqlSafe, PgConnection};
use tokio::time::{Sleep, sleep};

/// How long a test waits for an event before it fails. Only a failing test waits this long.
pub const PATIENCE: Duration = Duration::from_secs(180);

/// A timeout or interval that outlasts [`PATIENCE`]. An operation that completes under it did not wait for it.
pub const LONG_WAIT: Duration = Duration::from_secs(600);

/// [`LONG_WAIT`] for a request field.
pub const LONG_WAIT_MS: i32 = LONG_WAIT.as_millis() as i32;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The deadline of a polling loop: `while !condition { wait.pause("the condition").await }`.
#[derive(Debug)]
pub struct Wait {
    deadline: Instant,
}

impl Wait {
    #[must_use]
    pub fn start() -> Self {
        Self { deadline: Instant::now() + PATIENCE }
    }

    /// # Panics
    /// After [`PATIENCE`], with `state` in the message.
    #[track_caller]
    pub fn check(&self, state: impl Display) {
        assert!(Instant::now() < self.deadline, "still waiting after {PATIENCE:?}: {state}");
    }

    /// Checks the deadline and pauses until the next poll.
    #[track_caller]
    pub fn pause(&self, state: impl Display) -> Sleep {
        self.check(state);
        sleep(POLL_INTERVAL)
    }

    /// [`Wait::pause`] for synchronous code.
    #[track_caller]
    pub fn pause_blocking(&self, state: impl Display) {
        self.check(state);
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Polls until `condition` holds.
pub async fn wait_until(event: &str, mut condition: impl AsyncFnMut() -> bool) {
    let wait = Wait::start();
    while !condition().await {
        wait.pause(event).await;
    }
}

/// [`wait_until`] for synchronous code.
#[track_caller]
pub fn wait_until_blocking(event: &str, mut condition: impl FnMut() -> bool) {
    let wait = Wait::start();
    while !condition() {
        wait.pause_blocking(event);
    }
}

/// Polls until `SELECT {condition}` returns true. The connection may be in a transaction.
///
/// # Panics
/// If the query fails.
pub async fn wait_for_sql(connection: &mut PgConnection, condition: &str) {
    let wait = Wait::start();
    loop {
        // A transaction keeps its first view of pg_stat_activity.
        sqlx::raw_sql("SELECT pg_stat_clear_snapshot()").execute(&mut *connection).await.expect(condition);
        let query = sqlx::query_scalar::<_, Option<bool>>(AssertSqlSafe(format!("SELECT {condition}")));
        if query.fetch_optional(&mut *connection).await.expect(condition) == Some(Some(true)) {
            return;
        }
        wait.pause(condition).await;
    }
}

/// Polls until at least `sessions` sessions of the connection's database wait for a lock.
pub async fn wait_for_lock_waiters(connection: &mut PgConnection, sessions: i64) {
    let waiting = "FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    wait_for_sql(connection, &format!("count(*) >= {sessions} {waiting}")).await;
}

/// Extends the gateway's timeouts that a busy machine can exceed and that most tests are not about.
pub fn extend_timeouts(config: &mut Config) {
    config.server.drain_ms = PATIENCE.as_millis() as u64;
    config.server.console.console_query_timeout_ms = PATIENCE.as_millis() as u64;
}
