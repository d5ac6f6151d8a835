//! Whether the standbys still replay WAL, which shows whether anyone writes to a primary that this process cannot reach.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// The latest replay position of each host in the database URL. `None`: not a standby, or no response.
pub(super) struct ReplayProgress(Mutex<Vec<Option<Position>>>);

struct Position {
    lsn: String,
    first_seen: Instant,
    last_seen: Instant,
}

impl ReplayProgress {
    pub(super) fn new(hosts: usize) -> ReplayProgress {
        ReplayProgress(Mutex::new((0..hosts).map(|_| None).collect()))
    }

    pub(super) fn record(&self, host: usize, lsn: Option<String>, now: Instant) {
        if let Some(position) = self.positions().get_mut(host) {
            let unchanged = position.take().filter(|previous| Some(&previous.lsn) == lsn.as_ref());
            let first_seen = unchanged.map_or(now, |previous| previous.first_seen);
            *position = lsn.map(|lsn| Position { lsn, first_seen, last_seen: now });
        }
    }

    /// Whether most hosts are standbys that respond and have replayed nothing for `period`. A minority proves nothing: it
    /// may be on the same side of a network partition as this process, while the primary continues on the other side.
    pub(super) fn is_stalled(&self, period: Duration, now: Instant) -> bool {
        let positions = self.positions();
        let stalled = positions.iter().flatten().filter(|position| {
            now.duration_since(position.first_seen) >= period && now.duration_since(position.last_seen) < period / 2
        });
        stalled.count() * 2 > positions.len()
    }

    /// Whether this host was a standby at its last response, and has replayed nothing for `period`.
    pub(super) fn is_host_stalled(&self, host: usize, period: Duration) -> bool {
        let positions = self.positions();
        positions[host].as_ref().is_some_and(|position| position.last_seen - position.first_seen >= period)
    }

    fn positions(&self) -> MutexGuard<'_, Vec<Option<Position>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each host reports one position at second 0 and another at `polled`. The result is that of second 4.
    fn is_stalled(hosts: &[[Option<&str>; 2]], polled: u64) -> bool {
        let (progress, start) = (ReplayProgress::new(hosts.len()), Instant::now());
        for (host, [first, second]) in hosts.iter().enumerate() {
            progress.record(host, first.map(str::to_owned), start);
            progress.record(host, second.map(str::to_owned), start + Duration::from_secs(polled));
        }
        progress.is_stalled(Duration::from_secs(3), start + Duration::from_secs(4))
    }

    #[test]
    fn the_only_standby_can_be_stalled() {
        let (progress, start, period) = (ReplayProgress::new(2), Instant::now(), Duration::from_secs(3));
        for (seconds, lsn, expected) in
            [(0, Some("0/1"), false), (3, Some("0/1"), true), (4, Some("0/2"), false), (9, None, false)]
        {
            progress.record(1, lsn.map(str::to_owned), start + Duration::from_secs(seconds));
            assert_eq!(progress.is_host_stalled(1, period), expected, "second {seconds}");
        }
    }

    #[test]
    fn replay_is_stalled_only_if_most_hosts_have_just_reported_an_old_position() {
        let (idle, replaying) = ([Some("0/1"), Some("0/1")], [Some("0/1"), Some("0/2")]);
        let (down, promoted) = ([None, None], [Some("0/1"), None]);
        assert!(is_stalled(&[down, idle, idle], 4));
        assert!(!is_stalled(&[down, idle, idle], 1), "the standbys no longer respond");
        assert!(!is_stalled(&[down, idle, replaying], 4));
        assert!(!is_stalled(&[down, idle, promoted], 4));
        assert!(!is_stalled(&[down, idle], 4));
        assert!(!is_stalled(&[down], 4));
    }
}
