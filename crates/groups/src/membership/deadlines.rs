//! Session and rebalance timeouts.

use super::{Entry, Membership};
use crate::time::Millis;

impl<S: Clone + PartialEq> Membership<S> {
    pub(crate) fn wake_at(&self) -> Option<Millis> {
        self.wake_at
    }

    /// Restarts the member's session timeout. A failed write does not revert this, if it is the event's first change.
    pub(crate) fn restart_session(&mut self, member_id: &str, now: Millis, timeout_ms: i32) {
        let Some(entry) = self.entries.get_mut(member_id) else { return };
        entry.session_deadline = deadline(now, timeout_ms);
        self.wake_by(deadline(now, timeout_ms));
    }

    pub(crate) fn has_rebalance_deadline(&self, member_id: &str) -> bool {
        self.entries.get(member_id).is_some_and(|entry| entry.rebalance_deadline.is_some())
    }

    pub(crate) fn restart_rebalance_timeout(&mut self, member_id: &str, now: Millis, timeout_ms: i32) {
        let Some(entry) = self.entries.get_mut(member_id) else { return };
        entry.rebalance_deadline = Some(deadline(now, timeout_ms));
        self.wake_by(deadline(now, timeout_ms));
    }

    pub(crate) fn cancel_rebalance_timeout(&mut self, member_id: &str) {
        if let Some(entry) = self.entries.get_mut(member_id) {
            entry.rebalance_deadline = None;
        }
    }

    /// Returns the members that have missed a deadline, which the caller must remove.
    pub(crate) fn take_expired(&mut self, now: Millis) -> Vec<String> {
        self.wake_at = self.entries.values().map(Entry::deadline).filter(|at| *at > now).min();
        self.entries.iter().filter(|(_, entry)| entry.deadline() <= now).map(|(id, _)| id.clone()).collect()
    }

    /// Extends all deadlines by a period in which no request could be processed.
    pub(crate) fn pause(&mut self, length: Millis) {
        for entry in self.entries.values_mut() {
            entry.session_deadline = entry.session_deadline.saturating_add(length);
            entry.rebalance_deadline = entry.rebalance_deadline.map(|at| at.saturating_add(length));
        }
    }

    /// Heartbeats only ever move the wake-up earlier, which takes constant time. An early wake-up corrects it.
    fn wake_by(&mut self, at: Millis) {
        self.wake_at = Some(self.wake_at.map_or(at, |wake_at| wake_at.min(at)));
    }
}

impl<S> Entry<S> {
    fn deadline(&self) -> Millis {
        self.session_deadline.min(self.rebalance_deadline.unwrap_or(Millis::MAX))
    }
}

fn deadline(now: Millis, timeout_ms: i32) -> Millis {
    now.saturating_add(timeout_ms.max(0).into())
}
