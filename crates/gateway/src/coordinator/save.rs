//! Persists the outcome of a group event, and only then sends its responses.

use groups::{GroupError, Outcome, StoredGroup};
use store::{GroupUpdate, SlotLease, StoreError};
use tracing::warn;

use super::{handle::Coordinator, lock::LockedGroup, partition_leases::owned_by};

impl Coordinator {
    /// For events whose responses are all in the outcome.
    pub(super) async fn carry_out(&self, locked: &mut LockedGroup, outcome: Outcome) {
        // After an error, the waiting requests have received it or will be retried.
        let _ = self.apply(locked, outcome).await;
    }

    /// # Errors
    /// The write failed, and the event was reverted.
    pub(super) async fn apply(&self, locked: &mut LockedGroup, outcome: Outcome) -> Result<(), GroupError> {
        if !outcome.needs_write() {
            locked.state.waiting.answer(outcome.replies);
            return Ok(());
        }
        // If this future is dropped during the write, unlocking the group reverts the event.
        let (unsaved, _) = locked.unsaved.insert((outcome, self.clock));
        if let Err(error) = self.save(&locked.group.id, locked.slot.lease, unsaved).await {
            self.revert(locked, error);
            return Err(error);
        }
        let Some((Outcome { replies, save, acquired, .. }, _)) = locked.unsaved.take() else { return Ok(()) };
        locked.state.waiting.answer(replies);
        if !acquired.is_empty() || save.as_ref().is_some_and(StoredGroup::is_assigned) {
            self.assigned.notify_one();
        }
        if let Some(save) = save {
            self.note_saved(locked, save).await;
        }
        Ok(())
    }

    fn revert(&self, locked: &mut LockedGroup, error: GroupError) {
        locked.revert_unsaved(error);
        if error == GroupError::NotCoordinator {
            let state = &mut *locked.state;
            let replies = state.group.close(error);
            state.waiting.answer(replies);
            self.lost(locked.slot.lease);
        }
    }

    async fn save(&self, group_id: &str, slot: SlotLease, outcome: &Outcome) -> Result<(), GroupError> {
        let failed = |error: &dyn std::fmt::Display| {
            warn!(
                group = group_id, generation = outcome.save.as_ref().map(StoredGroup::generation), %error,
                "cannot save the consumer group's state; waiting members receive a retriable error"
            );
            GroupError::CoordinatorNotAvailable
        };
        let row = outcome.save.as_ref().map(|save| row(group_id, save)).transpose().map_err(|error| failed(&error))?;
        match self.membership.within_lease(self.write(group_id, slot, row.as_ref(), outcome)).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(GroupError::NotCoordinator),
            Err(error) => Err(failed(&error)),
        }
    }

    /// Partitions are leased before members receive them, so that no pgQueue worker takes a record after that.
    async fn write(
        &self,
        group_id: &str,
        slot: SlotLease,
        row: Option<&store::StoredGroup>,
        outcome: &Outcome,
    ) -> Result<bool, StoreError> {
        let acquired: Vec<_> = owned_by(group_id, outcome.acquired.clone()).collect();
        let holds = self.holds(&acquired, &self.partition_keys(&acquired).await?);
        let (groups, members) = (&self.store.groups, &outcome.members);
        // A classic group is one row, so it needs no transaction.
        if let Some(row) = row.filter(|_| outcome.save.as_ref().is_some_and(is_classic) && members.is_empty()) {
            let is_saved = groups.save_group(row, slot).await?;
            if is_saved {
                groups.hold_partitions(&holds).await?;
            }
            return Ok(is_saved);
        }
        let update = GroupUpdate {
            group_id,
            group: row,
            replace_members: members.replace_all,
            updated_members: &members.updated,
            removed_members: &members.removed,
            holds: &holds,
        };
        groups.update_group(&update, slot).await
    }

    async fn note_saved(&self, locked: &mut LockedGroup, save: StoredGroup) {
        let has_members = save.has_members();
        let before = locked.state.saved.replace(save);
        if !has_members && before.is_some_and(|before| before.has_members()) {
            self.release_leases(&locked.group.id, locked.slot.lease).await;
        }
    }
}

fn is_classic(group: &StoredGroup) -> bool {
    matches!(group, StoredGroup::Classic(_))
}

fn row(group_id: &str, group: &StoredGroup) -> Result<store::StoredGroup, groups::StoredError> {
    Ok(store::StoredGroup {
        group_id: group_id.to_owned(),
        generation: group.generation(),
        protocol_type: group.protocol_type().to_owned(),
        has_members: group.has_members(),
        state: group.to_json()?.into_bytes(),
    })
}
