//! One member's session on this gateway.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use store::ShareMember;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::availability::Availability;

/// A partition as a request names it. It need not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SharePartition {
    pub(crate) topic_id: Uuid,
    pub(crate) index: i32,
}

#[derive(Debug)]
pub(crate) struct ShareSession {
    pub(crate) group_id: String,
    pub(super) member_id: String,
    /// The member ID and this gateway's node ID. A member has a session on each gateway, and closing one must not release
    /// the records of the others.
    pub(super) owner: String,
    /// Shared by the sessions of the group.
    pub(crate) availability: Arc<Availability>,
    /// Cancelled when the session is closed or replaced.
    pub(crate) closed: CancellationToken,
    /// Held during an acquisition and during the release at the close. A replacing session inherits it, so that the
    /// release cannot take the new session's records.
    pub(crate) turn: Arc<tokio::sync::Mutex<()>>,
    pub(super) state: Mutex<State>,
}

#[derive(Debug, Default)]
pub(super) struct State {
    partitions: BTreeMap<SharePartition, PartitionState>,
    fetches: usize,
}

#[derive(Debug, Default)]
struct PartitionState {
    /// A response has listed the partition without an error, so later ones list it only with records or an error.
    is_reported: bool,
    /// The group is known to have a position in the topic.
    is_started: bool,
}

impl ShareSession {
    pub(crate) fn member(&self, lock_duration_ms: i32) -> ShareMember<'_> {
        ShareMember { group_id: &self.group_id, owner: &self.owner, lock_duration_ms }
    }

    /// In order of topic ID and index.
    pub(crate) fn partitions(&self) -> Vec<SharePartition> {
        self.lock().partitions.keys().copied().collect()
    }

    /// A number that increases with each call, for rotating topics.
    pub(crate) fn next_rotation(&self) -> usize {
        let mut state = self.lock();
        state.fetches = state.fetches.wrapping_add(1);
        state.fetches
    }

    pub(crate) fn is_started(&self, topic_id: Uuid) -> bool {
        self.lock().of_topic(topic_id).any(|partition| partition.is_started)
    }

    pub(crate) fn set_started(&self, topic_id: Uuid) {
        self.lock().of_topic(topic_id).for_each(|partition| partition.is_started = true);
    }

    /// Records the result of a fetch. Returns whether the partition is new or had an error the last time.
    pub(crate) fn report(&self, partition: SharePartition, is_error: bool) -> bool {
        let mut state = self.lock();
        let partition = state.partitions.get_mut(&partition);
        partition.is_some_and(|partition| !std::mem::replace(&mut partition.is_reported, !is_error))
    }

    /// Returns the new number of partitions, or changes nothing if it could exceed `limit`.
    pub(super) fn update(
        &self,
        added: &BTreeSet<SharePartition>,
        forgotten: &BTreeSet<SharePartition>,
        limit: usize,
    ) -> Option<usize> {
        let partitions = &mut self.lock().partitions;
        if partitions.len() + added.iter().filter(|partition| !partitions.contains_key(partition)).count() > limit {
            return None;
        }
        for partition in added {
            partitions.entry(*partition).or_default();
        }
        for partition in forgotten {
            partitions.remove(partition);
        }
        Some(partitions.len())
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn of_topic(&mut self, topic_id: Uuid) -> impl Iterator<Item = &mut PartitionState> {
        let all = SharePartition { topic_id, index: i32::MIN }..=SharePartition { topic_id, index: i32::MAX };
        self.partitions.range_mut(all).map(|(_, partition)| partition)
    }
}
