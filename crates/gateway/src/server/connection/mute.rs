//! How long nothing more is read from a client that has used more than its quota (KIP-219).

use std::{
    sync::{Mutex, PoisonError},
    time::Duration,
};

use tokio::time::{Instant, sleep_until};

#[derive(Default)]
pub(super) struct Mute(Mutex<Option<Instant>>);

impl Mute {
    pub(super) fn for_at_least(&self, wait: Duration) {
        let until = Instant::now() + wait;
        let mut muted = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *muted = Some(muted.map_or(until, |before| before.max(until)));
    }

    pub(super) async fn is_over(&self) {
        while let Some(until) = self.until() {
            sleep_until(until).await;
        }
    }

    fn until(&self) -> Option<Instant> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).filter(|until| *until > Instant::now())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_longest_wait_counts() {
        let mute = Mute::default();
        let start = Instant::now();
        mute.is_over().await;
        assert_eq!(start.elapsed(), Duration::ZERO);
        mute.for_at_least(Duration::from_secs(3));
        mute.for_at_least(Duration::from_secs(1));
        mute.is_over().await;
        assert!(start.elapsed() >= Duration::from_secs(3));
    }
}
