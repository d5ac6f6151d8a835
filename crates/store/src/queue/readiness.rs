//! Decides from successive polls which topics need a wake-up notification.
//!
//! Notifying only when a group becomes ready is not enough: between two polls, a worker can empty the queue and start to
//! wait, and another record can arrive. Any progress of a ready group therefore causes a notification too. Reminders
//! cover what no poll can see, such as the rollback of a transaction that had locked a queue.

use std::{
    collections::{BTreeSet, HashMap},
    time::{Duration, Instant},
};

/// The interval between reminders starts here and doubles.
const FIRST_REMINDER: Duration = Duration::from_secs(1);
const MAX_REMINDER: Duration = Duration::from_secs(30);

/// One group on one topic, as a poll found it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Observation {
    pub(super) id: i64,
    pub(super) topic_id: i64,
    /// `None` if no record is ready.
    pub(super) ready: Option<Progress>,
    /// The group is paused, limited or ordered by key. It is never idle, because removing the setting can make records ready.
    pub(super) is_restricted: bool,
}

/// Values that change when records are taken or become ready.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Progress {
    /// The sum of the queues' state versions.
    pub(super) versions: Option<i64>,
    /// The latest time at which a waiting record became due.
    pub(super) due_micros: Option<i64>,
    /// The sum of the log ends; `None` if the poll did not read them.
    pub(super) ends: Option<i64>,
}

#[derive(Debug, Clone, Copy)]
struct Notified {
    progress: Progress,
    at: Instant,
    reminder: Duration,
}

/// The last notification for each group and topic; `None` if no record was ready.
#[derive(Debug, Default)]
pub(super) struct Readiness(HashMap<i64, Option<Notified>>);

impl Readiness {
    pub(super) fn idle_ids(&self) -> Vec<i64> {
        self.0.iter().filter(|(_, notified)| notified.is_none()).map(|(id, _)| *id).collect()
    }

    /// Records a poll of all groups and returns the IDs of the topics to notify.
    pub(super) fn update(&mut self, observations: Vec<Observation>, now: Instant) -> BTreeSet<i64> {
        let previous = std::mem::take(&mut self.0);
        let mut topic_ids = BTreeSet::new();
        for Observation { id, topic_id, ready, is_restricted } in observations {
            let last = previous.get(&id).copied().flatten();
            let next = ready.and_then(|progress| next_notification(last, progress, now));
            if next.is_some() {
                topic_ids.insert(topic_id);
            }
            if ready.is_some() || !is_restricted {
                self.0.insert(id, ready.and(next.or(last)));
            }
        }
        topic_ids
    }
}

fn next_notification(last: Option<Notified>, mut progress: Progress, now: Instant) -> Option<Notified> {
    progress.ends = progress.ends.or(last.and_then(|last| last.progress.ends));
    let reminder = match last.filter(|last| last.progress == progress) {
        None => FIRST_REMINDER,
        Some(last) if now.duration_since(last.at) >= last.reminder => (last.reminder * 2).min(MAX_REMINDER),
        Some(_) => return None,
    };
    Some(Notified { progress, at: now, reminder })
}

#[cfg(test)]
mod tests {
    use super::*;

    const READY: Progress = Progress { versions: Some(1), due_micros: None, ends: Some(10) };

    fn notifies(readiness: &mut Readiness, ready: Option<Progress>, now: Instant) -> bool {
        readiness.update(vec![Observation { id: 1, topic_id: 7, ready, is_restricted: false }], now).contains(&7)
    }

    #[test]
    fn reminders_of_an_unread_backlog_slow_down() {
        let (mut readiness, start) = (Readiness::default(), Instant::now());
        let notified = (0..100).filter(|s| notifies(&mut readiness, Some(READY), start + Duration::from_secs(*s)));
        assert_eq!(notified.collect::<Vec<_>>(), [0, 1, 3, 7, 15, 31, 61, 91]);
    }

    #[test]
    fn any_progress_of_a_ready_group_notifies() {
        let now = Instant::now();
        for (progress, expected) in [
            (READY, false),
            (Progress { ends: None, ..READY }, false),
            (Progress { ends: Some(11), ..READY }, true),
            (Progress { versions: Some(2), ..READY }, true),
            (Progress { due_micros: Some(5), ..READY }, true),
        ] {
            let mut readiness = Readiness::default();
            assert!(notifies(&mut readiness, Some(READY), now));
            assert_eq!(notifies(&mut readiness, Some(progress), now), expected, "{progress:?}");
        }
    }

    #[test]
    fn a_paused_group_is_checked_by_every_poll() {
        let (mut readiness, now) = (Readiness::default(), Instant::now());
        assert!(notifies(&mut readiness, Some(READY), now));
        let paused = Observation { id: 1, topic_id: 7, ready: None, is_restricted: true };
        assert!(readiness.update(vec![paused], now).is_empty());
        assert!(readiness.idle_ids().is_empty());
        assert!(notifies(&mut readiness, Some(READY), now));
    }

    #[test]
    fn an_idle_group_is_silent_and_a_deleted_group_is_evicted() {
        let (mut readiness, now) = (Readiness::default(), Instant::now());
        assert!(notifies(&mut readiness, Some(READY), now));
        assert!(readiness.idle_ids().is_empty());
        assert!(!notifies(&mut readiness, None, now + MAX_REMINDER));
        assert_eq!(readiness.idle_ids(), [1]);
        assert!(readiness.update(Vec::new(), now).is_empty());
        assert!(readiness.idle_ids().is_empty());
    }
}
