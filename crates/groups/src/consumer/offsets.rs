//! Which offset requests a consumer group accepts.

use std::collections::BTreeSet;

use super::{group::ConsumerGroup, member::Consumer};
use crate::{error::GroupError, request::CommitRequest};

/// The first OffsetCommit version that carries a member epoch.
const MEMBER_EPOCH_VERSION: i16 = 9;

impl ConsumerGroup {
    /// An older epoch is accepted for partitions that the member has owned since that epoch (KIP-1251).
    pub(crate) fn check_commit(&self, request: &CommitRequest) -> Result<(), GroupError> {
        let epoch = request.generation;
        let is_anonymous = epoch == -1 && request.member_id.is_empty() && request.instance_id.is_none();
        if (epoch < 0 && self.is_empty()) || (request.transactional && is_anonymous) {
            return Ok(());
        }
        let member = self.identify(&request.member_id, None)?;
        if !request.transactional && !member.is_classic() && request.version < MEMBER_EPOCH_VERSION {
            return Err(GroupError::UnsupportedVersion);
        }
        let owned_at_epoch = |partition| member.owned_since(partition).is_some_and(|since| since <= epoch);
        if member.is_at_epoch(epoch) || (epoch < member.epoch && request.partitions.iter().all(owned_at_epoch)) {
            return Ok(());
        }
        // The supported versions of TxnOffsetCommit predate STALE_MEMBER_EPOCH.
        Err(if request.transactional { GroupError::IllegalGeneration } else { wrong_epoch(member) })
    }

    pub(crate) fn check_fetch(&self, member_id: Option<&str>, epoch: i32) -> Result<(), GroupError> {
        if member_id.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = self.identify(member_id.unwrap_or_default(), None)?;
        if member.is_at_epoch(epoch) { Ok(()) } else { Err(wrong_epoch(member)) }
    }

    pub(crate) fn is_subscribed_to(&self, name: &str) -> bool {
        let topic = self.environment.topics.topic(name);
        self.members.iter().any(|member| {
            let is_assigned = |topic_id| member.target.iter().any(|partition| partition.topic_id == topic_id);
            // Until the subscriptions of a loaded group are resolved, the targets show what its patterns matched.
            member.subscription.names.contains(name)
                || topic.is_some_and(|topic| match self.members.is_resolved() {
                    true => self.members.is_subscribed(&member.id, topic.id),
                    false => is_assigned(topic.id),
                })
        })
    }

    /// `None` between loading the group and its first heartbeat, when the ACLs that limit patterns may not be loaded.
    pub(crate) fn needed_topics(&self) -> Option<BTreeSet<String>> {
        self.members.is_resolved().then(|| self.members.subscribed_topic_names(&*self.environment.topics))
    }
}

fn wrong_epoch(member: &Consumer) -> GroupError {
    if member.is_classic() { GroupError::IllegalGeneration } else { GroupError::StaleMemberEpoch }
}
