//! Decides which of a group's waiting requests queries PostgreSQL, so that an append or a poll costs one query however
//! many members wait.
//!
//! A partition is *due* if its log has grown, it was signaled, or the poll interval has passed since its last query. The
//! first request that sees this *claims* it, and the others keep waiting. If the claimer may have left records behind, it
//! signals the partition for the next request. All of this is a hint: an error delays records by one poll interval.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use store::{LogEnd, PartitionKey};
use tokio::{
    sync::{Notify, futures::Notified},
    time::Instant,
};

/// Interval between queries for records that other gateways, SQL, delays and lock expiries make available.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Time after which a partition that no request has claimed is dropped.
const RETENTION: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(crate) struct Availability {
    state: Mutex<State>,
    signaled: Notify,
    idle: IdleRequest,
}

/// Counts a request as idle until it is dropped.
#[derive(Debug, Default)]
pub(crate) struct IdleRequest(Arc<()>);

#[derive(Debug, Default)]
struct State {
    partitions: HashMap<PartitionKey, Partition>,
    pruned_at: Option<Instant>,
}

#[derive(Debug)]
struct Partition {
    claimed_at: Instant,
    /// As known before the last query.
    end: LogEnd,
    is_signaled: bool,
    /// The last query may have left records behind. A claim does not clear this.
    has_backlog: bool,
}

/// The partitions that a request claims although they are not due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Eagerness {
    /// None: the request has already waited.
    Waiting,
    /// Those with a backlog, so that busy members acquire concurrently.
    Arriving,
    /// All of them.
    Always,
}

/// The duty to query some partitions of one topic. Dropping it signals those that were not reported as drained.
#[derive(Debug)]
pub(crate) struct Claim<'a> {
    availability: &'a Availability,
    pub(crate) partitions: Vec<PartitionKey>,
}

impl Partition {
    fn is_due(&self, end: LogEnd, eagerness: Eagerness, poll_before: Instant) -> bool {
        self.is_signaled
            || (end.high, end.stable) != (self.end.high, self.end.stable)
            || self.claimed_at + POLL_INTERVAL <= poll_before
            || eagerness == Eagerness::Always
            || eagerness == Eagerness::Arriving && self.has_backlog
    }
}

impl Availability {
    /// Claims the partitions that are due, if there are any.
    pub(crate) fn claim(
        &self,
        partitions: impl Iterator<Item = (PartitionKey, LogEnd, Eagerness)> + Clone,
        now: Instant,
    ) -> Option<Claim<'_>> {
        let mut state = self.lock();
        let is_due = |state: &State, (key, end, eagerness): &(PartitionKey, LogEnd, Eagerness), poll_before| {
            state.partitions.get(key).is_none_or(|partition| partition.is_due(*end, *eagerness, poll_before))
        };
        if !partitions.clone().any(|partition| is_due(&state, &partition, now)) {
            return None;
        }
        // Polls that are nearly due share the query.
        let due: Vec<_> = partitions.filter(|partition| is_due(&state, partition, now + POLL_INTERVAL / 2)).collect();
        for &(key, end, _) in &due {
            let has_backlog = state.partitions.get(&key).is_some_and(|partition| partition.has_backlog);
            state.partitions.insert(key, Partition { claimed_at: now, end, is_signaled: false, has_backlog });
        }
        if state.pruned_at.is_none_or(|at| at + RETENTION <= now) {
            state.partitions.retain(|_, partition| partition.claimed_at + RETENTION > now);
            state.pruned_at = Some(now);
        }
        Some(Claim { availability: self, partitions: due.into_iter().map(|(key, ..)| key).collect() })
    }

    /// For a request that starts to wait for records.
    pub(crate) fn register_idle(&self) -> IdleRequest {
        IdleRequest(Arc::clone(&self.idle.0))
    }

    /// The most records that a request may acquire. While other requests are idle, the group's sessions get equal parts
    /// of the available records. Otherwise a few members could hold all of them for as long as the backlog lasts.
    pub(crate) fn fair_share(self: &Arc<Self>, available: i32, is_idle: bool) -> i32 {
        // The cache holds one reference, and each session another.
        let sessions = (Arc::strong_count(self) - 1).max(1);
        let are_others_idle = Arc::strong_count(&self.idle.0) > 1 + usize::from(is_idle);
        if are_others_idle { (available / sessions as i32).max(1) } else { i32::MAX }
    }

    /// Whether any of the partitions is likely to have records.
    pub(crate) fn has_backlog(&self, partitions: &[PartitionKey]) -> bool {
        let state = self.lock();
        partitions.iter().any(|key| state.partitions.get(key).is_none_or(|partition| partition.has_backlog))
    }

    /// When the first of the partitions is due for a poll.
    pub(crate) fn next_poll(&self, partitions: &[PartitionKey], now: Instant) -> Instant {
        let state = self.lock();
        let claims = partitions.iter().filter_map(|key| state.partitions.get(key));
        let due_at = claims.map(|partition| partition.claimed_at).min().unwrap_or(now) + POLL_INTERVAL;
        // A partition that the request could not claim must not make it spin.
        due_at.max(now + POLL_INTERVAL / 25)
    }

    /// Resolves at the first signal after this call.
    pub(crate) fn signaled(&self) -> Notified<'_> {
        self.signaled.notified()
    }

    /// Makes partitions due, because records or record locks were freed.
    pub(crate) fn signal(&self, partitions: impl IntoIterator<Item = PartitionKey>) {
        self.update(partitions, |partition| partition.is_signaled = true);
    }

    pub(super) fn signal_all(&self) {
        self.lock().partitions.values_mut().for_each(|partition| partition.is_signaled = true);
        self.signaled.notify_waiters();
    }

    /// Wakes the waiting requests if one of the partitions is signaled afterwards.
    fn update(&self, partitions: impl IntoIterator<Item = PartitionKey>, change: impl Fn(&mut Partition)) {
        let (mut state, mut is_signaled) = (self.lock(), false);
        for key in partitions {
            if let Some(partition) = state.partitions.get_mut(&key) {
                change(partition);
                is_signaled |= partition.is_signaled;
            }
        }
        drop(state);
        if is_signaled {
            self.signaled.notify_waiters();
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Claim<'_> {
    /// Reports the result of the query.
    pub(crate) fn finish(mut self, is_drained: impl Fn(PartitionKey) -> bool) {
        let drained: Vec<_> = self.partitions.extract_if(.., |key| is_drained(*key)).collect();
        self.availability.update(drained, |partition| partition.has_backlog = false);
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let signal = |partition: &mut Partition| (partition.is_signaled, partition.has_backlog) = (true, true);
        self.availability.update(self.partitions.drain(..), signal);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use store::Offset;

    use super::{Eagerness::*, *};

    const KEY: PartitionKey = PartitionKey { topic_id: 1, partition_id: 0 };

    fn claim(availability: &Availability, high: i64, eagerness: Eagerness, now: Instant) -> Option<Claim<'_>> {
        availability.claim([(KEY, LogEnd::new(Offset::ZERO, Offset::new(high)), eagerness)].into_iter(), now)
    }

    #[test]
    fn one_request_queries_per_append_poll_or_signal() {
        let (availability, start) = (Availability::default(), Instant::now());
        let claimed_once = |high, now| {
            let first = claim(&availability, high, Waiting, now).expect("the partition is due");
            assert!(claim(&availability, high, Arriving, now).is_none());
            first.finish(|_| true);
            assert!(claim(&availability, high, Arriving, now).is_none());
        };
        claimed_once(0, start);
        claimed_once(1, start);
        assert_eq!(availability.next_poll(&[KEY], start), start + POLL_INTERVAL);
        claimed_once(1, start + POLL_INTERVAL);
        availability.signal([KEY]);
        claimed_once(1, start + POLL_INTERVAL);
        assert!(claim(&availability, 1, Always, start + POLL_INTERVAL).is_some());
    }

    #[test]
    fn a_backlog_wakes_the_next_request_and_admits_arriving_ones() {
        let (availability, now) = (Availability::default(), Instant::now());
        let signaled = availability.signaled();
        claim(&availability, 9, Waiting, now).unwrap().finish(|_| false);
        assert!(signaled.now_or_never().is_some());
        let _second = claim(&availability, 9, Waiting, now).unwrap();
        assert!(claim(&availability, 9, Waiting, now).is_none());
        assert!(claim(&availability, 9, Arriving, now).is_some());
    }

    #[test]
    fn a_signal_during_a_query_is_kept() {
        let (availability, now) = (Availability::default(), Instant::now());
        let first = claim(&availability, 0, Waiting, now).unwrap();
        availability.signal([KEY]);
        first.finish(|_| true);
        assert!(claim(&availability, 0, Waiting, now).is_some());
    }
}
