//! Changes to the start offsets of a share group. The group stays locked meanwhile, so that no member joins.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use groups::{GroupError, GroupType, Rejection};
use store::PartitionKey;

use super::{handle::Coordinator, lock::LockedGroup};
use crate::error::ApiError;

impl Coordinator {
    /// AlterShareGroupOffsets. As in Kafka, it creates a group that does not exist.
    pub(crate) async fn reset_share_offsets(
        self: &Arc<Self>,
        group_id: &str,
        offsets: &BTreeMap<PartitionKey, i64>,
    ) -> Result<Result<(), Rejection>, ApiError> {
        let locked = self.lock_or_create_share_group(group_id).await?;
        let _locked = match locked.and_then(require_empty) {
            Ok(locked) => locked,
            Err(rejection) => return Ok(Err(rejection)),
        };
        Ok(Ok(self.membership.within_lease(self.store.queues.reset_offsets(group_id, offsets)).await?))
    }

    /// DeleteShareGroupOffsets. Returns the IDs of the topics that had offsets.
    pub(crate) async fn delete_share_offsets(
        self: &Arc<Self>,
        group_id: &str,
        topic_ids: &BTreeSet<i64>,
    ) -> Result<Result<BTreeSet<i64>, Rejection>, ApiError> {
        let locked = self.lock_or_make(group_id).await?;
        let group = &locked.state.group;
        let is_share_group = group.group_type() == GroupType::Share
            || (group.is_idle() && self.store.groups.group_use(group_id).await?.has_queues);
        if !is_share_group {
            return Ok(Err(match locked.existed || self.has_offsets(group_id).await? {
                true => Rejection::wrong_group_type(group_id, GroupType::Share),
                false => Rejection::group_not_found(group_id),
            }));
        }
        let _locked = match require_empty(locked) {
            Ok(locked) => locked,
            Err(rejection) => return Ok(Err(rejection)),
        };
        let offsets = self.store.queues.start_offsets(group_id).await?;
        let mut deleted: BTreeSet<i64> = offsets.iter().map(|offset| offset.partition.topic_id).collect();
        for topic_id in topic_ids {
            if self.membership.within_lease(self.store.queues.delete(group_id, Some(*topic_id))).await? {
                deleted.insert(*topic_id);
            }
        }
        Ok(Ok(&deleted & topic_ids))
    }
}

fn require_empty(locked: LockedGroup) -> Result<LockedGroup, Rejection> {
    if locked.state.group.is_empty() {
        return Ok(locked);
    }
    let message = format!("Group {} has members; stop its share consumers first.", locked.group.id);
    Err(Rejection::new(GroupError::NonEmptyGroup, message))
}
