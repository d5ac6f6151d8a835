//! A query result that all open consoles share.

use std::time::{Duration, Instant};

use tokio::sync::Mutex;

/// A query runs for at most one part in this many of the time.
const DUTY_DIVISOR: u32 = 50;
const MAX_PAUSE: Duration = Duration::from_secs(60);

pub(super) struct Cached<T>(Mutex<Option<Entry<T>>>);

struct Entry<T> {
    value: T,
    loaded_at: Instant,
    took: Duration,
}

impl<T> Default for Cached<T> {
    fn default() -> Self {
        Self(Mutex::new(None))
    }
}

impl<T: Clone> Cached<T> {
    /// Runs `load` if the value is older than `max_age`, or later if loading was slow. An error is not cached.
    pub(super) async fn get<E>(&self, max_age: Duration, load: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        let mut entry = self.0.lock().await;
        let is_fresh =
            |entry: &&Entry<T>| entry.loaded_at.elapsed() < max_age.max(MAX_PAUSE.min(entry.took * DUTY_DIVISOR));
        if let Some(entry) = entry.as_ref().filter(is_fresh) {
            return Ok(entry.value.clone());
        }
        let start = Instant::now();
        let value = load.await?;
        *entry = Some(Entry { value: value.clone(), loaded_at: Instant::now(), took: start.elapsed() });
        Ok(value)
    }
}
