//! ConsumerGroupDescribe.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::{group::ConsumerGroup, member::Consumer};
use crate::{assignor::Assignor, partition::Partition};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConsumerGroupState {
    Empty,
    /// The target assignment is out of date.
    Assigning,
    /// A member has not reached its target.
    Reconciling,
    Stable,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescribedConsumerGroup {
    pub state: ConsumerGroupState,
    pub group_epoch: i32,
    pub assignment_epoch: i32,
    pub assignor: Assignor,
    pub members: Vec<DescribedConsumer>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescribedConsumer {
    pub member_id: String,
    pub instance_id: Option<String>,
    pub rack_id: Option<String>,
    pub member_epoch: i32,
    pub client_id: String,
    pub client_host: String,
    pub topic_names: BTreeSet<String>,
    /// Empty if the member has none.
    pub topic_regex: String,
    /// Topic ID, topic name and partition indexes. Includes the partitions that the member has yet to revoke.
    pub assignment: Vec<(Uuid, String, Vec<i32>)>,
    pub target: Vec<(Uuid, String, Vec<i32>)>,
    pub is_classic: bool,
}

impl ConsumerGroupState {
    /// Kafka's name, as in ListGroups and ConsumerGroupDescribe.
    pub const fn name(self) -> &'static str {
        match self {
            ConsumerGroupState::Empty => "Empty",
            ConsumerGroupState::Assigning => "Assigning",
            ConsumerGroupState::Reconciling => "Reconciling",
            ConsumerGroupState::Stable => "Stable",
        }
    }
}

impl ConsumerGroup {
    pub(crate) fn state(&self) -> ConsumerGroupState {
        if self.is_empty() {
            ConsumerGroupState::Empty
        } else if self.members.is_assigning() {
            ConsumerGroupState::Assigning
        } else if self.members.iter().all(|member| member.is_reconciled(self.members.assignment_epoch())) {
            ConsumerGroupState::Stable
        } else {
            ConsumerGroupState::Reconciling
        }
    }

    pub(super) fn is_stable(&self) -> bool {
        self.state() == ConsumerGroupState::Stable
    }

    pub(crate) fn describe(&self) -> DescribedConsumerGroup {
        DescribedConsumerGroup {
            state: self.state(),
            group_epoch: self.epoch(),
            assignment_epoch: self.members.assignment_epoch(),
            assignor: self.assignor(),
            members: self.members.iter().map(|member| self.describe_member(member)).collect(),
        }
    }

    fn describe_member(&self, member: &Consumer) -> DescribedConsumer {
        let named = |partitions: &BTreeSet<Partition>| {
            let topics = Partition::by_topic(partitions).into_iter();
            topics.filter_map(|(id, all)| Some((id, self.environment.topics.name(id)?.to_owned(), all))).collect()
        };
        DescribedConsumer {
            member_id: member.id.clone(),
            instance_id: member.instance_id.clone(),
            rack_id: member.rack_id.clone(),
            member_epoch: member.epoch,
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            topic_names: member.subscription.names.clone(),
            topic_regex: member.subscription.regex().to_owned(),
            assignment: named(&member.owned().copied().collect()),
            target: named(&member.target),
            is_classic: member.is_classic(),
        }
    }
}
