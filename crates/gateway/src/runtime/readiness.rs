//! Whether Postgres and the schema are usable, for the readiness probe and the log.

use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio_util::sync::CancellationToken;

/// The last thing that was learnt about the database. Starts as not ready.
#[derive(Debug)]
pub(crate) struct Readiness {
    /// Why the gateway is not ready; `None` when it is.
    reason: Mutex<Option<String>>,
    /// Canceled when the gateway is ready for the first time.
    prepared: CancellationToken,
}

impl Default for Readiness {
    fn default() -> Self {
        Self { reason: Mutex::new(Some("starting".to_owned())), prepared: CancellationToken::new() }
    }
}

impl Readiness {
    /// Why the gateway is not ready, in words.
    pub(crate) fn reason(&self) -> Option<String> {
        self.state().clone()
    }

    /// The schema was up to date once since the start.
    pub(crate) fn is_prepared(&self) -> bool {
        self.prepared.is_cancelled()
    }

    /// Waits until [`Self::is_prepared`] is true.
    pub(crate) async fn prepared(&self) {
        self.prepared.cancelled().await;
    }

    /// Returns whether this changed ready to not ready or the reverse.
    pub(crate) fn set(&self, reason: Option<String>) -> bool {
        let mut state = self.state();
        let changed = state.is_some() != reason.is_some();
        if reason.is_none() {
            self.prepared.cancel();
        }
        *state = reason;
        changed
    }

    fn state(&self) -> MutexGuard<'_, Option<String>> {
        self.reason.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
