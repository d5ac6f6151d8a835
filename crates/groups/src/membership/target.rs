//! Resolves subscriptions to topics and computes the target assignment.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use uuid::Uuid;

use super::{Entry, Epochs, Membership, Subscription, member::hash_topics};
use crate::{
    assignor::{Subscriber, simple},
    partition::Partition,
    time::Millis,
    topics::{TopicSet, TopicSource},
};

impl<S: Clone + PartialEq> Membership<S> {
    /// Resolves the subscription of `member_id` if it is new, and all subscriptions if the source has changed. Bumps
    /// the group epoch if a member's topics or their partition counts differ from before.
    pub(crate) fn resolve_subscriptions(&mut self, source: &dyn TopicSource, member_id: &str) {
        self.resolve(source, member_id, Self::is_target_complete);
    }

    /// The same for a share group. A loaded target is also replaced if an earlier release computed it differently.
    pub(crate) fn resolve_shared_subscriptions(&mut self, source: &dyn TopicSource, member_id: &str) {
        self.resolve(source, member_id, |members| members.changed_targets(simple::assign).is_empty());
    }

    fn resolve(&mut self, source: &dyn TopicSource, member_id: &str, is_target_valid: fn(&Self) -> bool) {
        let outdated: Vec<String> = if self.resolved_version != Some(source.version()) {
            self.entries.keys().cloned().collect()
        } else if self.entries.get(member_id).is_some_and(|entry| entry.topics.is_none()) {
            vec![member_id.to_owned()]
        } else {
            return;
        };
        let is_first = self.resolved_version.replace(source.version()).is_none();
        let mut resolved: BTreeMap<Subscription, (Arc<TopicSet>, u64)> = BTreeMap::new();
        for member_id in outdated {
            let Some(member) = self.get(&member_id) else { continue };
            let (topics, hash) = resolved.get(&member.subscription).cloned().unwrap_or_else(|| {
                let topics = Arc::new(member.subscription.resolve(source));
                let hash = hash_topics(&topics);
                resolved.insert(member.subscription.clone(), (topics.clone(), hash));
                (topics, hash)
            });
            if member.topics_hash != hash {
                self.record_write(&member_id);
                self.bump_epoch();
            }
            if let Some(entry) = self.entries.get_mut(&member_id) {
                (entry.topics, entry.member.topics_hash) = (Some(topics), hash);
            }
        }
        if is_first && !self.is_assigning() && !is_target_valid(self) {
            self.bump_epoch();
        }
    }

    /// Whether every subscribed partition is in a target. Loaded rows can violate this if some were deleted, or if
    /// PostgreSQL lost some writes in a failover.
    fn is_target_complete(&self) -> bool {
        let mut topics = TopicSet::new();
        let mut targets: BTreeMap<Partition, usize> = BTreeMap::new();
        for entry in self.entries.values() {
            topics.extend(entry.topics.as_deref().into_iter().flatten());
            entry.member.target.iter().for_each(|partition| *targets.entry(*partition).or_default() += 1);
        }
        let mut all =
            topics.into_iter().flat_map(|(topic_id, n)| (0..n).map(move |index| Partition { topic_id, index }));
        all.all(|partition| targets.get(&partition) == Some(&1))
    }

    /// Whether the member's resolved subscription includes the topic.
    pub(crate) fn is_subscribed(&self, member_id: &str, topic_id: Uuid) -> bool {
        let topics = self.entries.get(member_id).and_then(|entry| entry.topics.as_ref());
        topics.is_some_and(|topics| topics.contains_key(&topic_id))
    }

    /// Whether a member has sent a request since the group was loaded.
    pub(crate) fn is_resolved(&self) -> bool {
        self.resolved_version.is_some()
    }

    pub(crate) fn subscribed_topic_names(&self, source: &dyn TopicSource) -> BTreeSet<String> {
        let subscriptions: BTreeSet<&Subscription> = self.iter().map(|member| &member.subscription).collect();
        subscriptions.into_iter().flat_map(|subscription| subscription.topic_names(source)).collect()
    }

    /// Whether the target is out of date and was computed at least `interval_ms` ago (KIP-1263).
    pub(crate) fn is_assignment_due(&self, now: Millis, interval_ms: i32) -> bool {
        self.is_assigning() && self.epochs.assigned_at.is_none_or(|at| now - at >= Millis::from(interval_ms))
    }

    /// Computes the target assignment for the group epoch. The subscriptions must be resolved.
    pub(crate) fn assign(&mut self, now: Millis, assignor: impl FnOnce(&[Subscriber<'_>]) -> Vec<BTreeSet<Partition>>) {
        for (member_id, target) in self.changed_targets(assignor) {
            self.record_write(&member_id);
            if let Some(entry) = self.entries.get_mut(&member_id) {
                entry.member.target = target;
            }
        }
        self.epochs = Epochs { assignment: self.epochs.group, assigned_at: Some(now), ..self.epochs };
    }

    /// The members whose targets the assignor would change, with their new targets.
    fn changed_targets(
        &self,
        assignor: impl FnOnce(&[Subscriber<'_>]) -> Vec<BTreeSet<Partition>>,
    ) -> Vec<(String, BTreeSet<Partition>)> {
        let no_topics = TopicSet::new();
        let subscribers: Vec<Subscriber<'_>> = self
            .entries
            .values()
            .map(|Entry { member, topics, .. }| Subscriber {
                member_id: &member.id,
                instance_id: member.instance_id.as_deref(),
                topics: topics.as_deref().unwrap_or(&no_topics),
                target: &member.target,
            })
            .collect();
        subscribers
            .iter()
            .zip(assignor(&subscribers))
            .filter(|(subscriber, target)| subscriber.target != target)
            .map(|(subscriber, target)| (subscriber.member_id.to_owned(), target))
            .collect()
    }
}
