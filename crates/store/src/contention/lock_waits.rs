//! Waits for row locks in the gateway instead of on a pooled connection (storage.md section 4).
//!
//! Statements limit their own lock wait with `kafka_limit_lock_wait`. An operation that times out returns its connection
//! and is retried. Retries take turns, so any number of blocked operations occupies about two connections.

use std::{pin::pin, time::Duration};

use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::{Instant, sleep, timeout},
};

use crate::error::Backoff;

/// The default of `kafka_limit_lock_wait`.
pub(crate) const FIRST_LOCK_WAIT_MS: i32 = 10;
/// Long enough to pass a queue of short transactions, such as acknowledgements of pgQueue workers.
const MAX_LOCK_WAIT_MS: i32 = 160;
const FIRST_PAUSE: Duration = Duration::from_millis(5);
const MAX_PAUSE: Duration = Duration::from_millis(200);
/// A retry that runs longer than this has its locks and is working, so the next retry may start.
const MAX_TURN: Duration = Duration::from_millis(500);

pub(crate) struct LockWaits {
    /// Separate, so that a momentary conflict does not queue behind operations that stay blocked.
    first_retry: Semaphore,
    later_retries: Semaphore,
    long_waits: Semaphore,
}

impl Default for LockWaits {
    fn default() -> Self {
        Self { first_retry: Semaphore::new(1), later_retries: Semaphore::new(1), long_waits: Semaphore::new(2) }
    }
}

impl LockWaits {
    /// Admits an administrative operation that waits for its locks on a connection.
    pub(crate) async fn long_wait(&self) -> Option<SemaphorePermit<'_>> {
        self.long_waits.acquire().await.ok()
    }

    /// Starts an operation that is retried for `limit`; zero means no limit.
    pub(crate) fn attempts(&self, limit: Duration) -> Attempts<'_> {
        Attempts {
            waits: self,
            start: Instant::now(),
            limit: if limit.is_zero() { Duration::MAX } else { limit },
            backoff: Backoff::new(FIRST_PAUSE, MAX_PAUSE),
            turn: None,
            lock_wait_ms: FIRST_LOCK_WAIT_MS,
        }
    }
}

/// The retry state of one operation.
pub(crate) struct Attempts<'w> {
    waits: &'w LockWaits,
    start: Instant,
    limit: Duration,
    backoff: Backoff,
    turn: Option<SemaphorePermit<'w>>,
    pub(crate) lock_wait_ms: i32,
}

impl Attempts<'_> {
    pub(crate) async fn run<T>(&mut self, attempt: impl Future<Output = T>) -> T {
        let mut attempt = pin!(attempt);
        if let Some(_turn) = self.turn.take()
            && let Ok(result) = timeout(MAX_TURN, &mut attempt).await
        {
            return result;
        }
        attempt.await
    }

    /// Waits for the next turn; `false` if the time limit passes first.
    pub(crate) async fn wait_for_turn(&mut self) -> bool {
        let is_first = self.lock_wait_ms == FIRST_LOCK_WAIT_MS;
        let queue = if is_first { &self.waits.first_retry } else { &self.waits.later_retries };
        self.lock_wait_ms = (self.lock_wait_ms * 2).min(MAX_LOCK_WAIT_MS);
        sleep(self.backoff.next_delay()).await;
        let Some(left) = self.limit.checked_sub(self.start.elapsed()) else { return false };
        self.turn = timeout(left, queue.acquire()).await.ok().and_then(Result::ok);
        self.turn.is_some()
    }
}

/// Evaluates an expression, which acquires its own connection, until it is not contended or the lock timeout has passed.
/// The form with `|lock_wait_ms|` provides a lock wait that grows with each attempt.
macro_rules! retry_locked {
    ($db:expr, |$lock_wait_ms:ident| $attempt:expr) => {{
        let mut attempts = $db.contention().lock_waits.attempts($db.config().postgres.lock_timeout);
        loop {
            let $lock_wait_ms = attempts.lock_wait_ms;
            let result = attempts.run(Box::pin(async { $attempt })).await;
            if !matches!(&result, Err(error) if error.is_contended()) || !attempts.wait_for_turn().await {
                break result;
            }
        }
    }};
    ($db:expr, $attempt:expr) => {
        $crate::contention::retry_locked!($db, |_lock_wait_ms| $attempt)
    };
}

pub(crate) use retry_locked;
