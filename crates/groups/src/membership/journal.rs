//! Records the changes of one event, to write only the affected rows and to revert them if the write fails.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::{Entry, Epochs, Member, Membership};
use crate::{
    rebalance::{Rebalance, RebalanceCause, RebalanceReason},
    stored::StoredMembership,
    time::Millis,
};

/// How long after a failed write the deadlines are checked again.
const RETRY_MS: Millis = 1_000;

/// The state before the current event.
#[derive(Debug, Clone)]
pub(crate) struct Journal<S> {
    pub(super) epochs: Epochs,
    member_count: usize,
    /// `None` for a member that the event added.
    entries: BTreeMap<String, Option<Entry<S>>>,
    /// The members whose rows must be written or deleted.
    writes: BTreeSet<String>,
}

/// The member rows to write, in the same transaction as the group's row.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MemberChanges {
    /// Delete all rows of the group first.
    pub replace_all: bool,
    /// Member IDs and their states, as JSON.
    pub updated: Vec<(String, Vec<u8>)>,
    pub removed: Vec<String>,
}

/// The result of an event that changed stored state.
#[derive(Debug)]
pub(crate) struct Unsaved<S> {
    /// `None` if the group's row is unchanged.
    pub(crate) group: Option<StoredMembership>,
    pub(crate) members: MemberChanges,
    pub(crate) rebalance: Option<Rebalance>,
    pub(crate) journal: Journal<S>,
}

impl<S> Journal<S> {
    pub(super) fn new(epochs: Epochs, member_count: usize) -> Journal<S> {
        Journal { epochs, member_count, entries: BTreeMap::new(), writes: BTreeSet::new() }
    }

    /// The state of a changed member before the event, or `None` if the event added it.
    pub(crate) fn before(&self, member_id: &str) -> Option<&Member<S>> {
        Some(&self.entries.get(member_id)?.as_ref()?.member)
    }

    pub(crate) fn written_members(&self) -> impl Iterator<Item = &str> {
        self.writes.iter().map(String::as_str)
    }
}

impl MemberChanges {
    pub fn is_empty(&self) -> bool {
        !self.replace_all && self.updated.is_empty() && self.removed.is_empty()
    }
}

impl<S: Clone + PartialEq> Membership<S> {
    /// Call before changing a member in memory.
    pub(super) fn record(&mut self, member_id: &str) {
        if !self.journal.entries.contains_key(member_id) {
            self.journal.entries.insert(member_id.to_owned(), self.entries.get(member_id).cloned());
        }
    }

    /// Call before changing a member's stored state.
    pub(super) fn record_write(&mut self, member_id: &str) {
        self.record(member_id);
        self.journal.writes.insert(member_id.to_owned());
    }

    /// The group epoch before the current event.
    pub(crate) fn saved_group_epoch(&self) -> i32 {
        self.journal.epochs.group
    }

    /// Whether the group row has the right number of members.
    pub(crate) fn is_saved(&self) -> bool {
        self.journal.member_count == self.entries.len()
    }

    /// Ends an event. Returns `None` if there is nothing to write.
    pub(crate) fn finish(&mut self, now: Millis) -> Option<Unsaved<S>>
    where
        S: Serialize,
    {
        let journal = std::mem::replace(&mut self.journal, Journal::new(self.epochs, self.entries.len()));
        let is_group_changed = journal.epochs != self.epochs || journal.member_count != self.entries.len();
        if !is_group_changed && journal.writes.is_empty() {
            return None;
        }
        let replace_all = std::mem::take(&mut self.needs_full_write);
        let members = if replace_all {
            MemberChanges { replace_all, updated: self.iter().map(row).collect(), removed: Vec::new() }
        } else {
            let updated = journal.writes.iter().filter_map(|id| self.get(id)).map(row).collect();
            let removed = journal.writes.iter().filter(|id| self.get(id).is_none()).cloned().collect();
            MemberChanges { replace_all, updated, removed }
        };
        let group = (is_group_changed || replace_all).then_some(StoredMembership {
            group_epoch: self.epochs.group,
            assignment_epoch: self.epochs.assignment,
            member_count: self.entries.len(),
            updated_at: now,
        });
        let rebalance = (journal.epochs.group != self.epochs.group).then(|| Rebalance {
            cause: self.rebalance_cause(&journal, now),
            generation: self.epochs.group,
            members: self.entries.len(),
        });
        Some(Unsaved { group, members, rebalance, journal })
    }

    /// Derives from an event's changes why it raised the group epoch.
    fn rebalance_cause(&self, journal: &Journal<S>, now: Millis) -> RebalanceCause {
        let reasons = journal.entries.iter().filter_map(|(member_id, before)| {
            let reason = match (before, self.get(member_id)) {
                (None, _) => RebalanceReason::MemberJoined,
                (Some(before), None) if before.session_deadline <= now => RebalanceReason::SessionTimeout,
                (Some(before), None) if before.rebalance_deadline.is_some_and(|at| at <= now) => {
                    RebalanceReason::RebalanceTimeout
                }
                (Some(_), None) => RebalanceReason::MemberLeft,
                (Some(before), Some(after)) if before.member.subscription != after.subscription => {
                    RebalanceReason::SubscriptionChanged
                }
                (Some(before), Some(after)) if before.member.topics_hash != after.topics_hash => {
                    RebalanceReason::TopicsChanged
                }
                (Some(_), Some(_)) => return None,
            };
            Some((reason, member_id))
        });
        match reasons.min() {
            Some((reason @ RebalanceReason::TopicsChanged, _)) => reason.of_group(),
            Some((reason, member_id)) => reason.of_member(member_id),
            None => RebalanceReason::AssignmentOutdated.of_group(),
        }
    }

    /// Reverts an event whose write failed. The write may have been committed anyway, so the next one is a full write.
    pub(crate) fn revert(&mut self, now: Millis, journal: Journal<S>) {
        self.epochs = journal.epochs;
        for (member_id, entry) in journal.entries {
            match entry {
                Some(entry) => self.entries.insert(member_id, entry),
                None => self.entries.remove(&member_id),
            };
        }
        self.journal = Journal::new(self.epochs, journal.member_count);
        self.resolved_version = None;
        self.needs_full_write = true;
        self.wake_at = Some(now.saturating_add(RETRY_MS));
    }
}

#[expect(clippy::expect_used, reason = "members contain only strings, numbers and maps with such keys")]
fn row<S: Serialize>(member: &Member<S>) -> (String, Vec<u8>) {
    (member.id.clone(), serde_json::to_vec(member).expect("a member is serializable"))
}
