//! Detects committed offsets that do not advance, by comparing successive readings of the lag.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use store::{Lag, Offset, PartitionKey};

/// The time without a commit after which a partition with unread records counts as stalled.
pub(crate) const STALLED_AFTER: Duration = Duration::from_secs(120);

/// For each group's partition with unread records: the committed offset, and when it was first seen.
type Waiting = HashMap<(String, PartitionKey), (Offset, Instant)>;

#[derive(Debug, Default)]
pub(crate) struct Progress(Mutex<Waiting>);

impl Progress {
    /// Records a reading of all groups. Queues are left out, because a delayed record holds their offset back.
    pub(crate) fn observe(&self, all: &[Lag], now: Instant) {
        let mut waiting = self.lock();
        let behind = all.iter().filter(|lag| lag.queue_lag.is_none() && lag.records() > 0).map(|lag| {
            let key = (lag.group.clone(), lag.partition);
            let unchanged = waiting.get(&key).copied().filter(|(offset, _)| *offset == lag.committed);
            (key, unchanged.unwrap_or((lag.committed, now)))
        });
        *waiting = behind.collect();
    }

    pub(super) fn is_stalled(&self, lag: &Lag) -> bool {
        let seen = self.lock().get(&(lag.group.clone(), lag.partition)).copied();
        seen.is_some_and(|(offset, since)| offset == lag.committed && since.elapsed() >= STALLED_AFTER)
    }

    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lag(committed: i64, end: i64) -> Lag {
        Lag {
            group: "g".to_owned(),
            topic: "t".to_owned(),
            partition: PartitionKey::new(1, 0),
            committed: Offset::new(committed),
            log_start: Offset::new(0),
            log_end: Offset::new(end),
            stable_end: Offset::new(end),
            unread_for: None,
            skips_batches: false,
            queue_lag: None,
        }
    }

    #[test]
    fn only_an_unchanged_offset_with_unread_records_is_stalled() {
        let is_stalled = |before: Lag, now: Lag| {
            let progress = Progress::default();
            progress.observe(&[before], Instant::now() - STALLED_AFTER);
            progress.observe(std::slice::from_ref(&now), Instant::now());
            progress.is_stalled(&now)
        };
        assert!(is_stalled(lag(5, 6), lag(5, 9)));
        assert!(!is_stalled(lag(4, 6), lag(5, 9)), "it is catching up");
        assert!(!is_stalled(lag(5, 5), lag(5, 9)), "the records are new");
        let queue = || Lag { queue_lag: Some(1), ..lag(5, 9) };
        assert!(!is_stalled(queue(), queue()));
    }
}
