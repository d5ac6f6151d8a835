//! Detects that this process was frozen, for example by SIGSTOP or a container pause.
//!
//! The lease does not show this to a gateway that was alone, although a replacement may have served its clients since.

use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use tokio::time::sleep;

const TICK: Duration = Duration::from_secs(1);
/// A longer gap between two ticks is a freeze.
const MAX_GAP: Duration = Duration::from_secs(6);
/// Time to read the requests that waited in sockets during a freeze.
const FENCE: Duration = Duration::from_millis(250);

pub(crate) struct FreezeDetector(Mutex<State>);

struct State {
    last_tick: Instant,
    fenced_until: Instant,
}

impl FreezeDetector {
    pub(crate) fn new() -> Self {
        Self(Mutex::new(State { last_tick: Instant::now(), fenced_until: Instant::now() }))
    }

    /// Keeps an idle process from looking frozen. Never returns.
    pub(crate) async fn run(&self) {
        loop {
            sleep(TICK).await;
            self.tick();
        }
    }

    /// Returns the time before which queued batches are stale.
    pub(crate) fn tick(&self) -> Instant {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        let gap = now - std::mem::replace(&mut state.last_tick, now);
        if gap > MAX_GAP {
            tracing::warn!(?gap, "the process was frozen; queued batches are rejected with a retriable error");
            state.fenced_until = now + FENCE;
        }
        state.fenced_until
    }
}
