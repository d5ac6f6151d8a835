//! A consumer group, and the member operations that its events share.

use std::collections::HashMap;

use super::{
    config::Environment,
    member::{Consumer, ConsumerState},
};
use crate::{
    error::{GroupError, Rejection},
    membership::{Journal, Membership, Unsaved},
    owned_partition::OwnedPartition,
    partition::Partition,
    settings::Settings,
    stored::StoredClassicGroup,
    time::Millis,
};

/// The epoch of a new group, as in Kafka. Its first member gets the next one.
pub(super) const INITIAL_EPOCH: i32 = 1;

/// One group of the consumer protocol.
#[derive(Debug, Clone)]
pub struct ConsumerGroup {
    pub(super) id: String,
    pub(super) settings: Settings,
    pub(super) environment: Environment,
    pub(super) members: Membership<ConsumerState>,
    /// How many members own each partition. Only a classic leader's assignment can make that more than one.
    pub(super) owners: HashMap<Partition, usize>,
    /// Set by an event after which the group continues as a classic group.
    pub(super) downgrade: Option<StoredClassicGroup>,
}

/// The changes of an event that must be written.
#[derive(Debug)]
pub(crate) struct ConsumerOutcome {
    pub(crate) unsaved: Unsaved<ConsumerState>,
    /// The partitions that members did not own before.
    pub(crate) acquired: Vec<OwnedPartition>,
    pub(crate) downgrade: Option<StoredClassicGroup>,
}

impl ConsumerGroup {
    pub(super) fn with_members(
        id: &str,
        settings: &Settings,
        environment: Environment,
        members: Membership<ConsumerState>,
    ) -> ConsumerGroup {
        let (id, owners) = (id.to_owned(), count_owners(&members));
        ConsumerGroup { id, settings: *settings, environment, members, owners, downgrade: None }
    }

    pub(crate) fn id(&self) -> &str {
        &self.id
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    pub(crate) fn epoch(&self) -> i32 {
        self.members.group_epoch()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.is_empty() && self.members.is_saved()
    }

    pub(crate) fn set_environment(&mut self, environment: Environment) {
        self.environment = environment;
    }

    pub(crate) fn wake_at(&self) -> Option<Millis> {
        self.members.wake_at()
    }

    pub(crate) fn pause(&mut self, length: Millis) {
        self.members.pause(length);
    }

    /// Removes the members whose session or rebalance timeout has expired.
    pub(crate) fn tick(&mut self, now: Millis) {
        let expired = self.members.take_expired(now);
        self.remove_members(now, &expired);
    }

    /// Ends an event. Returns `None` if there is nothing to write.
    pub(crate) fn finish(&mut self, now: Millis) -> Option<ConsumerOutcome> {
        let unsaved = self.members.finish(now)?;
        let mut acquired = Vec::new();
        for member in unsaved.journal.written_members().filter_map(|id| self.members.get(id)) {
            let before = unsaved.journal.before(&member.id);
            let is_new = |partition: &&Partition| before.is_none_or(|before| before.owned_since(partition).is_none());
            acquired.extend(member.owned().filter(is_new).filter_map(|partition| self.ownership(member, partition)));
        }
        Some(ConsumerOutcome { unsaved, acquired, downgrade: self.downgrade.take() })
    }

    /// Reverts an event whose changes could not be written.
    pub(crate) fn revert(&mut self, now: Millis, journal: Journal<ConsumerState>) {
        self.members.revert(now, journal);
        self.owners = count_owners(&self.members);
    }

    pub(crate) fn owned_partitions(&self) -> Vec<OwnedPartition> {
        let all = self.members.iter().flat_map(|member| member.owned().map(move |partition| (member, partition)));
        all.filter_map(|(member, partition)| self.ownership(member, partition)).collect()
    }

    fn ownership(&self, member: &Consumer, partition: &Partition) -> Option<OwnedPartition> {
        Some(OwnedPartition {
            member_id: member.id.clone(),
            session_timeout_ms: self.session_timeout_ms(member),
            topic: self.environment.topics.name(partition.topic_id)?.to_owned(),
            partition: partition.index,
        })
    }

    pub(super) fn session_timeout_ms(&self, member: &Consumer) -> i32 {
        let classic = member.state.classic.as_ref();
        classic.map_or(self.environment.config.session_timeout_ms, |classic| classic.session_timeout_ms.max(0))
    }

    pub(super) fn restart_session(&mut self, now: Millis, member_id: &str) {
        if let Some(timeout_ms) = self.members.get(member_id).map(|member| self.session_timeout_ms(member)) {
            self.members.restart_session(member_id, now, timeout_ms);
        }
    }

    pub(super) fn static_member(&self, instance_id: &str) -> Option<&Consumer> {
        self.members.iter().find(|member| member.instance_id.as_deref() == Some(instance_id))
    }

    /// Finds the sender of a request.
    pub(super) fn identify(&self, member_id: &str, instance_id: Option<&str>) -> Result<&Consumer, Rejection> {
        let member = self.members.get(member_id);
        if let Some(member) = member.filter(|it| instance_id.is_none() || it.instance_id.as_deref() == instance_id) {
            return Ok(member);
        }
        Err(match instance_id.map(|instance_id| (instance_id, self.static_member(instance_id))) {
            None => {
                Rejection::new(GroupError::UnknownMemberId, format!("Group {} has no member {member_id}.", self.id))
            }
            Some((instance_id, None)) => Rejection::new(
                GroupError::UnknownMemberId,
                format!("Group {} has no member with instance ID {instance_id}.", self.id),
            ),
            Some((instance_id, Some(owner))) => Rejection::new(
                GroupError::FencedInstanceId,
                format!("Instance ID {instance_id} belongs to member {}, not to {member_id}.", owner.id),
            ),
        })
    }

    pub(super) fn check_capacity(&self, member_id: &str, instance_id: Option<&str>) -> Result<(), Rejection> {
        let max_size = self.environment.config.max_size;
        if self.members.len() < max_size
            || self.members.get(member_id).is_some()
            || instance_id.is_some_and(|instance_id| self.static_member(instance_id).is_some())
        {
            return Ok(());
        }
        let message = format!("Group {} already has the maximum of {max_size} members.", self.id);
        Err(Rejection::new(GroupError::GroupMaxSizeReached, message))
    }

    /// Returns the state with which a joining member starts, for the caller to complete and [`put`](Self::put). A
    /// static member inherits the subscription and partitions of its predecessor, which is removed.
    pub(super) fn admit(&mut self, member_id: &str, instance_id: Option<&str>) -> Consumer {
        let predecessor = instance_id.and_then(|id| self.static_member(id)).map(|member| member.id.clone());
        let Some(predecessor) = predecessor.and_then(|id| self.remove(&id)) else {
            return self.members.get(member_id).cloned().unwrap_or_else(|| Consumer::joining(member_id));
        };
        // Another member may have used this member ID, and its partitions need new owners.
        if self.remove(member_id).is_some() {
            self.members.bump_epoch();
        }
        let state = ConsumerState { min_epoch: None, ..predecessor.state };
        Consumer { id: member_id.to_owned(), epoch: 0, previous_epoch: 0, state, ..predecessor }
    }

    pub(super) fn put(&mut self, member: Consumer) {
        let before = self.members.get(&member.id);
        if !before.is_some_and(|before| before.owned().eq(member.owned())) {
            before.into_iter().for_each(|before| release(&mut self.owners, before));
            member.owned().for_each(|partition| *self.owners.entry(*partition).or_default() += 1);
        }
        self.members.put(member);
    }

    /// Removes members and frees their partitions. If only classic members remain, the group becomes classic.
    pub(super) fn remove_members(&mut self, now: Millis, member_ids: &[String]) {
        if member_ids.iter().filter_map(|member_id| self.remove(member_id)).count() == 0 {
            return;
        }
        if self.can_downgrade() {
            self.downgrade = Some(self.to_classic(now, true));
        }
        self.members.bump_epoch();
    }

    fn remove(&mut self, member_id: &str) -> Option<Consumer> {
        let member = self.members.remove(member_id)?;
        release(&mut self.owners, &member);
        Some(member)
    }
}

fn count_owners(members: &Membership<ConsumerState>) -> HashMap<Partition, usize> {
    let mut owners = HashMap::new();
    for partition in members.iter().flat_map(Consumer::owned) {
        *owners.entry(*partition).or_default() += 1;
    }
    owners
}

fn release(owners: &mut HashMap<Partition, usize>, member: &Consumer) {
    for partition in member.owned() {
        match owners.get_mut(partition) {
            Some(count @ 2..) => *count -= 1,
            _ => drop(owners.remove(partition)),
        }
    }
}
