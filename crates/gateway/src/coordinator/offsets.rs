//! Committed offsets: stored under the group's mutex, forgotten on request.

use std::{
    collections::BTreeMap,
    sync::{Arc, PoisonError},
};

use groups::{CommitRequest, GroupError, absent};
use store::{
    Committed, NewOffset, OffsetCommit, OffsetQuery, PartitionKey, PendingOffsets, Registration, StoreError,
    TransactionError,
};
use wire::ErrorCode;

use super::{commit_order::CommitSource, handle::Coordinator, lock::LockedGroup};
use crate::error::ApiError;

impl Coordinator {
    /// OffsetCommit. The group stays locked until the offsets are stored, so that no generation
    /// begins between the check and the write.
    pub(crate) async fn commit(
        self: &Arc<Self>,
        group_id: &str,
        request: &CommitRequest,
        offsets: &BTreeMap<PartitionKey, NewOffset>,
        source: CommitSource<'_>,
    ) -> Result<BTreeMap<PartitionKey, Committed>, ApiError> {
        let locked = self.lock_for_commit(group_id, request, source).await?;
        self.store_offsets(&locked, request, offsets).await
    }

    /// TxnOffsetCommit. Which member may commit is decided now, not when the transaction ends (KIP-447).
    pub(crate) async fn commit_later(
        self: &Arc<Self>,
        request: &CommitRequest,
        pending: &PendingOffsets<'_>,
        source: CommitSource<'_>,
    ) -> Result<Result<(), TransactionError>, ApiError> {
        let locked = self.lock_for_commit(pending.group, request, source).await?;
        let pending = PendingOffsets { slot: Some(locked.slot.lease), ..*pending };
        let keep = async { Ok::<_, StoreError>(self.store.transactions.keep_offsets(&pending).await) };
        match self.membership.within_lease(keep).await? {
            Ok(true) => {
                self.register_later(pending.group, request, pending.offsets);
                Ok(Ok(()))
            }
            Ok(false) => Err(ErrorCode::NotCoordinator.into()),
            Err(error) => Ok(Err(error)),
        }
    }

    async fn lock_for_commit(
        self: &Arc<Self>,
        group_id: &str,
        request: &CommitRequest,
        source: CommitSource<'_>,
    ) -> Result<LockedGroup, ApiError> {
        let mut locked = match absent::check_commit(request) {
            Ok(()) => self.lock_or_make(group_id).await?,
            Err(refusal) => match self.lock(group_id).await? {
                Some(locked) => locked,
                // Offsets alone are a group too, one without members.
                None if self.has_offsets(group_id).await? => {
                    return Err(GroupError::UnknownMemberId.into());
                }
                None => return Err(refusal.into()),
            },
        };
        locked.state.group.check_commit(self.clock.now(), request)?;
        let generation = locked.state.group.generation();
        if !locked.state.commit_order.admit(generation, &request.member_id, source) {
            return Err(ErrorCode::CoordinatorNotAvailable.into());
        }
        Ok(locked)
    }

    async fn store_offsets(
        &self,
        locked: &LockedGroup,
        request: &CommitRequest,
        offsets: &BTreeMap<PartitionKey, NewOffset>,
    ) -> Result<BTreeMap<PartitionKey, Committed>, ApiError> {
        let group_id = &locked.group.id;
        let commit = OffsetCommit { group: group_id, offsets, slot: Some(locked.slot.lease) };
        let committed = self.membership.within_lease(self.store.groups.commit_offsets(&commit)).await?;
        let committed = committed.ok_or(ErrorCode::NotCoordinator)?;
        self.register_later(group_id, request, offsets);
        Ok(committed)
    }

    /// A group without members, that is: the others are registered by what their members have.
    fn register_later(&self, group: &str, request: &CommitRequest, offsets: &BTreeMap<PartitionKey, NewOffset>) {
        if request.generation < 0 {
            let register = |key: &PartitionKey| Registration { group: group.to_owned(), topic_id: key.topic_id };
            let mut to_register = self.to_register.lock().unwrap_or_else(PoisonError::into_inner);
            to_register.extend(offsets.keys().map(register));
        }
    }

    /// One that was deleted is not to come back.
    pub(super) fn register_no_more(&self, group: &str) {
        let mut to_register = self.to_register.lock().unwrap_or_else(PoisonError::into_inner);
        to_register.retain(|registration| registration.group != group);
    }

    /// OffsetDelete: which of the topics may not lose their offsets, and why.
    ///
    /// # Errors
    /// For the whole request.
    pub(crate) async fn delete_offsets(
        self: &Arc<Self>,
        group_id: &str,
        topics: &BTreeMap<String, Vec<PartitionKey>>,
    ) -> Result<BTreeMap<String, GroupError>, ApiError> {
        if group_id.is_empty() {
            return Err(GroupError::InvalidGroupId.into());
        }
        let locked = self.lock_or_make(group_id).await?;
        if !locked.existed && !self.has_offsets(group_id).await? {
            return Err(absent::delete().into());
        }
        let group = &locked.state.group;
        group.check_offset_delete()?;
        let mut refused = BTreeMap::new();
        let mut partitions = Vec::new();
        for (topic, keys) in topics {
            match group.check_offset_delete_of(topic) {
                Ok(()) => partitions.extend(keys),
                Err(error) => drop(refused.insert(topic.clone(), error)),
            }
        }
        if !partitions.is_empty() {
            self.register_no_more(group_id);
            self.store.groups.delete_offsets(group_id, &partitions).await?;
        }
        Ok(refused)
    }

    /// Committed ones, or some that wait for the end of a transaction.
    pub(super) async fn has_offsets(&self, group_id: &str) -> Result<bool, ApiError> {
        let query = OffsetQuery { group: group_id, partitions: None };
        Ok(!self.store.groups.fetch_offsets(&[query]).await?.is_empty()
            || !self.store.transactions.pending_offsets(group_id).await?.is_empty())
    }
}
