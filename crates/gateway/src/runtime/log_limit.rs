//! Limits the log lines that clients can cause, per minute and per key, such as the client's address.

use std::{
    collections::HashMap,
    hash::Hash,
    net::IpAddr,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

const INTERVAL: Duration = Duration::from_secs(60);
/// Keys remembered; beyond it nothing new is logged until old entries have passed.
const MAX_KEYS: usize = 10_000;
/// The maximum length of a name that a client chose, in characters.
const MAX_NAME: usize = 256;

#[derive(Debug)]
pub(crate) struct LogLimit<K = IpAddr> {
    per_minute: u32,
    windows: Mutex<HashMap<K, Window>>,
}

#[derive(Debug)]
struct Window {
    start: Instant,
    logged: u32,
    suppressed: u64,
}

impl<K> Default for LogLimit<K> {
    fn default() -> Self {
        Self::per_minute(1)
    }
}

impl<K> LogLimit<K> {
    pub(crate) fn per_minute(per_minute: u32) -> Self {
        Self { per_minute, windows: Mutex::default() }
    }
}

impl<K: Eq + Hash> LogLimit<K> {
    /// Whether a line about this key may be written now.
    pub(crate) fn allows(&self, key: K) -> bool {
        self.admit(key).is_some()
    }

    /// If a line about this key may be written now, returns how many were suppressed since the previous one.
    pub(crate) fn admit(&self, key: K) -> Option<u64> {
        self.admit_at(key, Instant::now())
    }

    /// Whether the next line about this key would be suppressed. Counts nothing.
    pub(crate) fn is_exhausted(&self, key: &K) -> bool {
        let windows = self.windows.lock().unwrap_or_else(PoisonError::into_inner);
        windows.get(key).is_some_and(|window| window.logged >= self.per_minute && window.start.elapsed() < INTERVAL)
    }

    fn admit_at(&self, key: K, now: Instant) -> Option<u64> {
        let mut windows = self.windows.lock().unwrap_or_else(PoisonError::into_inner);
        if windows.len() >= MAX_KEYS && !windows.contains_key(&key) {
            windows.retain(|_, window| now.duration_since(window.start) < INTERVAL);
            if windows.len() >= MAX_KEYS {
                return None;
            }
        }
        let window = windows.entry(key).or_insert(Window { start: now, logged: 0, suppressed: 0 });
        if now.duration_since(window.start) >= INTERVAL {
            (window.start, window.logged) = (now, 0);
        }
        if window.logged >= self.per_minute {
            window.suppressed += 1;
            return None;
        }
        window.logged += 1;
        Some(std::mem::take(&mut window.suppressed))
    }
}

/// Shortens text that a client chose. Log it as a string field, without `%`, so that control characters are escaped.
pub(crate) fn shortened(text: &str) -> String {
    match text.char_indices().nth(MAX_NAME) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_line_per_peer_and_minute() {
        let limit: LogLimit = LogLimit::default();
        let (a, b) = ("127.0.0.1".parse().unwrap(), "127.0.0.2".parse().unwrap());
        let start = Instant::now();
        assert_eq!(limit.admit_at(a, start), Some(0));
        assert_eq!(limit.admit_at(a, start + Duration::from_secs(59)), None);
        assert_eq!(limit.admit_at(b, start + Duration::from_secs(59)), Some(0));
        assert_eq!(limit.admit_at(a, start + Duration::from_secs(61)), Some(1));
    }
}
