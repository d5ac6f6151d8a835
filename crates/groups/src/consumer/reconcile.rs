//! Moves the group toward its target assignment, one member at a time.
//!
//! A member first revokes the partitions that are not in its target, and only then advances to the assignment epoch.
//! It receives each partition of its target once no other member owns it.

use std::collections::{BTreeMap, BTreeSet};

use super::{group::ConsumerGroup, member::Consumer};
use crate::{assignor::Assignor, partition::Partition, time::Millis};

impl ConsumerGroup {
    /// Stores a member's new metadata, and bumps the group epoch if that or a topic change affects the target.
    pub(super) fn update_member(&mut self, now: Millis, before: &Consumer, member: Consumer) {
        let (old, new) = (&before.subscription, &member.subscription);
        let is_subscription_changed = old.names != new.names || (old.pattern.is_some() && old.regex() != new.regex());
        let previous_assignor = (before.state.assignor != member.state.assignor).then(|| self.assignor());
        self.put(member);
        self.restart_session(now, &before.id);
        if is_subscription_changed || previous_assignor.is_some_and(|assignor| assignor != self.assignor()) {
            self.members.bump_epoch();
        }
        self.members.resolve_subscriptions(&*self.environment.topics, &before.id);
    }

    pub(super) fn update_target(&mut self, now: Millis) {
        if self.members.is_assignment_due(now, self.environment.config.assignment_interval_ms) {
            let assignor = self.assignor();
            self.members.assign(now, |subscribers| assignor.assign(subscribers));
        }
    }

    /// The assignor that most members prefer.
    pub(super) fn assignor(&self) -> Assignor {
        let default = self.environment.config.default_assignor;
        let votes = |assignor| self.members.iter().filter(|member| member.state.assignor == Some(assignor)).count();
        let candidates = [Assignor::Uniform, Assignor::Range].into_iter();
        candidates.max_by_key(|assignor| (votes(*assignor), *assignor == default)).unwrap_or(default)
    }

    /// Takes the next step for a member. `before` is its state before the request, and `owned` the partitions that it
    /// reported, if any.
    pub(super) fn reconcile(&mut self, now: Millis, before: &Consumer, owned: Option<&BTreeSet<Partition>>) {
        let Some(member) = self.members.get(&before.id) else { return };
        if member.subscription == before.subscription {
            if member.is_reconciled(self.members.assignment_epoch()) {
                return;
            }
            if member.needs_only_epoch() {
                return self.members.advance_member_epoch(&before.id);
            }
        }
        let mut next = self.next_state(member, owned);
        if next == *member {
            if next.state.is_waiting {
                // As in Kafka, each further attempt ends the validity of the previous epoch.
                self.members.update_unsaved(&before.id, |member| member.previous_epoch = member.epoch);
            }
            return;
        }
        next.previous_epoch = member.epoch;
        let (is_revoking, timeout_ms) = (next.is_revoking(), next.state.rebalance_timeout_ms);
        self.put(next);
        if is_revoking {
            self.members.restart_rebalance_timeout(&before.id, now, timeout_ms);
        } else {
            self.members.cancel_rebalance_timeout(&before.id);
        }
    }

    fn next_state(&self, member: &Consumer, owned: Option<&BTreeSet<Partition>>) -> Consumer {
        let still_owns = |partitions: &BTreeMap<Partition, i32>| {
            partitions.keys().any(|partition| owned.is_none_or(|owned| owned.contains(partition)))
        };
        let is_subscribed = |partition: &Partition| self.members.is_subscribed(&member.id, partition.topic_id);
        let mut next = member.clone();
        let state = &mut next.state;
        if still_owns(&state.revoking) {
            state.revoking.extend(state.assigned.extract_if(.., |partition, _| !is_subscribed(partition)));
            return next;
        }
        // The target can predate the member's current subscription.
        let is_wanted = |partition: &Partition| member.target.contains(partition) && is_subscribed(partition);
        state.revoking = state.assigned.extract_if(.., |partition, _| !is_wanted(partition)).collect();
        state.is_waiting = false;
        if still_owns(&state.revoking) {
            return next;
        }
        state.revoking.clear();
        next.epoch = self.members.assignment_epoch();
        for partition in member.target.iter().filter(|it| is_subscribed(it) && !member.state.assigned.contains_key(it))
        {
            if self.has_other_owner(member, partition) {
                state.is_waiting = true;
            } else {
                state.assigned.insert(*partition, next.epoch);
            }
        }
        if state.assigned != member.state.assigned {
            state.min_epoch = None;
        }
        next
    }

    pub(super) fn has_other_owner(&self, member: &Consumer, partition: &Partition) -> bool {
        self.owners.get(partition).is_some_and(|count| *count > usize::from(member.owned_since(partition).is_some()))
    }
}
