//! The state that all group types with server-side assignment have in common: members and their subscriptions, the
//! group and assignment epochs, the target assignment and timeouts.
//!
//! A group type adds its own member state, `S`, and decides how a member gets from its current assignment to its
//! target. Every change is recorded in a [`Journal`], which yields the rows to write and reverts a failed write.

mod deadlines;
mod journal;
mod member;
mod target;

use std::{collections::BTreeMap, sync::Arc};

pub use self::journal::MemberChanges;
pub(crate) use self::{
    journal::{Journal, Unsaved},
    member::{Member, Subscription},
};
use crate::{stored::StoredMembership, time::Millis, topics::TopicSet};

#[derive(Debug, Clone)]
pub(crate) struct Membership<S> {
    epochs: Epochs,
    entries: BTreeMap<String, Entry<S>>,
    /// The version of the topic source against which all subscriptions were last resolved.
    resolved_version: Option<u64>,
    /// The stored member rows are unknown, so the next write replaces all of them.
    needs_full_write: bool,
    /// No later than the earliest deadline.
    wake_at: Option<Millis>,
    journal: Journal<S>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Epochs {
    /// Increases whenever the target assignment has to be recomputed.
    group: i32,
    /// The group epoch for which the target assignment was computed.
    assignment: i32,
    /// When it was computed. Not stored.
    assigned_at: Option<Millis>,
}

/// A member and its state that is not stored.
#[derive(Debug, Clone)]
struct Entry<S> {
    member: Member<S>,
    /// The existing topics that the subscription selects; `None` until it is resolved.
    topics: Option<Arc<TopicSet>>,
    session_deadline: Millis,
    /// The member is removed if it has not completed its step of a rebalance by then.
    rebalance_deadline: Option<Millis>,
}

impl<S: Clone + PartialEq> Membership<S> {
    /// A group without members whose (empty) target assignment is current.
    pub(crate) fn new(epoch: i32) -> Membership<S> {
        let epochs = Epochs { group: epoch, assignment: epoch, assigned_at: None };
        Membership {
            epochs,
            entries: BTreeMap::new(),
            resolved_version: None,
            needs_full_write: true,
            wake_at: None,
            journal: Journal::new(epochs, 0),
        }
    }

    /// The caller must start the members' sessions. If member rows are missing, the next event corrects the group row.
    pub(crate) fn restore(stored: &StoredMembership, members: Vec<Member<S>>, now: Millis) -> Membership<S> {
        let epochs = Epochs { group: stored.group_epoch, assignment: stored.assignment_epoch, assigned_at: None };
        let entries: BTreeMap<_, _> = members.into_iter().map(|it| (it.id.clone(), Entry::new(it))).collect();
        let is_incomplete = entries.len() != stored.member_count;
        Membership {
            epochs,
            needs_full_write: entries.is_empty() || is_incomplete,
            journal: Journal::new(epochs, stored.member_count),
            entries,
            resolved_version: None,
            wake_at: is_incomplete.then_some(now),
        }
    }

    pub(crate) fn group_epoch(&self) -> i32 {
        self.epochs.group
    }

    pub(crate) fn assignment_epoch(&self) -> i32 {
        self.epochs.assignment
    }

    /// Whether the target assignment is out of date.
    pub(crate) fn is_assigning(&self) -> bool {
        self.epochs.group != self.epochs.assignment
    }

    /// Invalidates the target assignment. The epoch increases at most once per event.
    pub(crate) fn bump_epoch(&mut self) {
        if self.epochs.group == self.journal.epochs.group {
            self.epochs.group = self.epochs.group.checked_add(1).unwrap_or(1);
        }
        if self.entries.is_empty() {
            self.epochs = Epochs { assignment: self.epochs.group, assigned_at: None, ..self.epochs };
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn get(&self, member_id: &str) -> Option<&Member<S>> {
        self.entries.get(member_id).map(|entry| &entry.member)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Member<S>> {
        self.entries.values().map(|entry| &entry.member)
    }

    /// Adds or updates a member. The caller must start a new member's session.
    pub(crate) fn put(&mut self, member: Member<S>) {
        if self.get(&member.id) == Some(&member) {
            return;
        }
        self.record_write(&member.id);
        match self.entries.get_mut(&member.id) {
            Some(entry) => {
                if entry.member.subscription != member.subscription {
                    entry.topics = None;
                }
                entry.member = member;
            }
            None => drop(self.entries.insert(member.id.clone(), Entry::new(member))),
        }
    }

    /// Moves a member whose assignment is unchanged to the assignment epoch without writing its row, so that a
    /// rebalance writes only the members that it affects. After a failover, the member's actual epoch is between its
    /// stored epoch and the assignment epoch.
    pub(crate) fn advance_member_epoch(&mut self, member_id: &str) {
        if self.needs_full_write {
            self.record_write(member_id);
        }
        self.record(member_id);
        if let Some(Entry { member, .. }) = self.entries.get_mut(member_id) {
            member.previous_epoch = std::mem::replace(&mut member.epoch, self.epochs.assignment);
        }
    }

    /// Changes a member in a way that may be lost in a failover and is not reverted.
    pub(crate) fn update_unsaved(&mut self, member_id: &str, update: impl FnOnce(&mut Member<S>)) {
        if let Some(entry) = self.entries.get_mut(member_id) {
            update(&mut entry.member);
        }
    }

    pub(crate) fn remove(&mut self, member_id: &str) -> Option<Member<S>> {
        self.entries.get(member_id)?;
        self.record_write(member_id);
        self.entries.remove(member_id).map(|entry| entry.member)
    }
}

impl<S> Entry<S> {
    fn new(member: Member<S>) -> Entry<S> {
        Entry { member, topics: None, session_deadline: Millis::MAX, rebalance_deadline: None }
    }
}
