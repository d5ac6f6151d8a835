//! Describes groups and resets their offsets, whichever gateway coordinates them.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use groups::{Group, GroupType, OwnedPartition, StoredGroup};
use store::{NewOffset, Offset, OffsetCommit, PartitionKey, SlotLease, StoreError};
use wire::ErrorCode;

use super::handle::Coordinator;
use crate::error::ApiError;

/// A Kafka group of any type.
#[derive(Debug)]
pub(crate) struct GroupView {
    pub(crate) group_type: GroupType,
    pub(crate) state: &'static str,
    pub(crate) members: Vec<MemberView>,
}

#[derive(Debug, Default)]
pub(crate) struct MemberView {
    pub(crate) id: String,
    pub(crate) instance_id: Option<String>,
    pub(crate) client_id: String,
    pub(crate) host: String,
    /// Partitions by topic name.
    pub(crate) assignment: BTreeMap<String, Vec<i32>>,
}

impl GroupView {
    fn new(group: &Group, saved: Option<&StoredGroup>) -> Self {
        let members = if let Some(group) = group.describe_consumer_group() {
            Vec::from_iter(group.members.into_iter().map(|member| MemberView {
                id: member.member_id,
                instance_id: member.instance_id,
                client_id: member.client_id,
                host: member.client_host,
                assignment: member.assignment.into_iter().map(|(_, topic, partitions)| (topic, partitions)).collect(),
            }))
        } else if let Some(group) = group.describe_share_group() {
            Vec::from_iter(group.members.into_iter().map(|member| MemberView {
                id: member.member_id,
                instance_id: None,
                client_id: member.client_id,
                host: member.client_host,
                assignment: member.assignment.into_iter().map(|(_, topic, partitions)| (topic, partitions)).collect(),
            }))
        } else {
            let mut assignments: HashMap<String, BTreeMap<String, Vec<i32>>> = HashMap::new();
            for OwnedPartition { member_id, topic, partition, .. } in
                saved.iter().flat_map(|saved| saved.owned_partitions())
            {
                assignments.entry(member_id).or_default().entry(topic).or_default().push(partition);
            }
            Vec::from_iter(group.describe().members.into_iter().map(|member| MemberView {
                assignment: assignments.remove(&member.member_id).unwrap_or_default(),
                id: member.member_id,
                instance_id: member.instance_id,
                client_id: member.client_id,
                host: member.client_host,
            }))
        };
        Self { group_type: group.group_type(), state: group.list().state, members }
    }
}

impl Coordinator {
    /// The groups that have had Kafka members. Another gateway's group is shown as it was last stored.
    pub(crate) async fn inspect(
        self: &Arc<Self>,
        group_ids: &[&str],
    ) -> Result<HashMap<String, GroupView>, StoreError> {
        let (mut views, mut remote) = (HashMap::new(), Vec::new());
        for &id in group_ids {
            match self.lock(id).await {
                Ok(Some(locked)) => {
                    views.insert(id.to_owned(), GroupView::new(&locked.state.group, locked.state.saved.as_ref()));
                }
                Ok(None) => {}
                Err(_) => remote.push(id),
            }
        }
        let rows = self.store.groups.stored_groups(&remote).await?;
        let active: Vec<&str> = rows.iter().filter(|row| row.has_members).map(|row| row.group_id.as_str()).collect();
        let mut members = HashMap::new();
        if !active.is_empty() {
            members = self.store.groups.load_members(&active).await?;
            self.environments.refresh(&self.store.catalog).await?;
        }
        for row in rows {
            let now = self.clock.now();
            let stored = StoredGroup::from_json(&String::from_utf8_lossy(&row.state))
                .unwrap_or_else(|_| StoredGroup::placeholder(row.generation, row.has_members, now));
            let states = members.remove(&row.group_id).map(|members| members.states).unwrap_or_default();
            let environment = self.environments.get(&row.group_id);
            let group =
                Group::restore_with_members(&row.group_id, &self.settings, environment, stored.clone(), &states, now);
            views.insert(row.group_id, GroupView::new(&group, Some(&stored)));
        }
        Ok(views)
    }

    /// Sets the offsets of a group without Kafka members. `as_queue` also discards the partitions' delivery state.
    ///
    /// A group that this gateway coordinates stays locked meanwhile. A member that joins at another gateway in the same
    /// moment can still start from the previous offsets.
    pub(crate) async fn reset_offsets(
        self: &Arc<Self>,
        group_id: &str,
        offsets: &BTreeMap<PartitionKey, i64>,
        as_queue: bool,
    ) -> Result<(), ApiError> {
        match self.lock_or_make(group_id).await {
            Ok(locked) if locked.state.group.is_empty() => {
                let write = self.write_reset(group_id, offsets, as_queue, Some(locked.slot.lease));
                if self.membership.within_lease(write).await? { Ok(()) } else { Err(ErrorCode::NotCoordinator.into()) }
            }
            Ok(_) => Err(ErrorCode::NonEmptyGroup.into()),
            Err(ErrorCode::NotCoordinator) => {
                if self.store.groups.stored_groups(&[group_id]).await?.iter().any(|group| group.has_members) {
                    return Err(ErrorCode::NonEmptyGroup.into());
                }
                self.write_reset(group_id, offsets, as_queue, None).await?;
                Ok(())
            }
            Err(code) => Err(code.into()),
        }
    }

    /// Returns false if `slot` has another owner.
    async fn write_reset(
        &self,
        group: &str,
        offsets: &BTreeMap<PartitionKey, i64>,
        as_queue: bool,
        slot: Option<SlotLease>,
    ) -> Result<bool, StoreError> {
        if as_queue {
            return self.store.queues.reset_offsets(group, offsets).await.map(|()| true);
        }
        let new = |(key, offset): (&PartitionKey, &i64)| {
            (*key, NewOffset { offset: Offset::new(*offset), ..NewOffset::default() })
        };
        let offsets = &offsets.iter().map(new).collect();
        Ok(self.store.groups.commit_offsets(&OffsetCommit { group, offsets, slot }).await?.is_some())
    }
}
