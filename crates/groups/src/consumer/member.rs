//! The stored state that a consumer group adds to each member. The field names are part of the storage format.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{
    assignor::Assignor,
    membership::Member,
    partition::{Partition, epoch_format},
    stored::StoredClassicProtocol,
    time::Millis,
};

pub(super) type Consumer = Member<ConsumerState>;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ConsumerState {
    pub(super) rebalance_timeout_ms: i32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) assignor: Option<Assignor>,
    /// The partitions that the member may consume, each with the member epoch at which it was assigned (KIP-1251).
    #[serde(with = "epoch_format")]
    pub(super) assigned: BTreeMap<Partition, i32>,
    /// The partitions that the member must give up, but still owns until it acknowledges that.
    #[serde(with = "epoch_format", default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) revoking: BTreeMap<Partition, i32>,
    /// Part of the target is still owned by other members.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_waiting: bool,
    /// After a failover, the member may be at any epoch from this one to its current one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) min_epoch: Option<i32>,
    /// When the assignment was last sent, if the member has not reported owning exactly that since.
    #[serde(skip)]
    pub(super) unacknowledged_since: Option<Millis>,
    /// Set if the member uses the classic protocol.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) classic: Option<ClassicState>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ClassicState {
    pub(super) session_timeout_ms: i32,
    /// In order of preference.
    pub(super) protocols: Vec<StoredClassicProtocol>,
}

impl Consumer {
    pub(super) fn joining(member_id: &str) -> Consumer {
        Consumer { id: member_id.to_owned(), previous_epoch: -1, ..Consumer::default() }
    }

    pub(super) fn is_classic(&self) -> bool {
        self.state.classic.is_some()
    }

    pub(super) fn is_revoking(&self) -> bool {
        !self.state.revoking.is_empty()
    }

    /// Whether the member has reached its target of the given assignment epoch.
    pub(super) fn is_reconciled(&self, assignment_epoch: i32) -> bool {
        self.epoch == assignment_epoch && !self.is_revoking() && !self.state.is_waiting
    }

    /// Whether the member holds exactly its target, so that a new assignment epoch changes only its epoch. Classic
    /// members are excluded because their generation must survive a failover exactly.
    pub(super) fn needs_only_epoch(&self) -> bool {
        self.epoch > 0
            && !self.is_classic()
            && self.is_reconciled(self.epoch)
            && self.state.assigned.keys().eq(&self.target)
    }

    /// Whether a request with this epoch is up to date.
    pub(super) fn is_at_epoch(&self, epoch: i32) -> bool {
        (self.state.min_epoch.unwrap_or(self.epoch)..=self.epoch).contains(&epoch)
    }

    pub(super) fn owned(&self) -> impl Iterator<Item = &Partition> {
        self.state.assigned.keys().chain(self.state.revoking.keys())
    }

    /// The epoch at which the partition was assigned, if the member owns it.
    pub(super) fn owned_since(&self, partition: &Partition) -> Option<i32> {
        self.state.assigned.get(partition).or_else(|| self.state.revoking.get(partition)).copied()
    }
}

impl ClassicState {
    pub(super) fn supports(&self, protocol: &str) -> bool {
        self.protocols.iter().any(|own| own.name == protocol)
    }
}
