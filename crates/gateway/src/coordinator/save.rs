//! Persists the outcome of a group event, and only then sends its responses.

use groups::{GroupError, Outcome, StoredGroup};
use store::{GroupRevision, GroupUpdate, SlotLease, StoreError, UpdateConflict};
use tokio::time::Instant;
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
        // Requests that queued behind a failed write fail too, or each would delay the group's heartbeats just as long.
        let skips_write = !is_classic(&outcome) && locked.state.failed_at > Some(locked.requested_at);
        // If this future is dropped during the write, unlocking the group reverts the event.
        let (unsaved, _) = locked.unsaved.insert((outcome, self.clock));
        let saved = if skips_write {
            Err(GroupError::CoordinatorNotAvailable)
        } else {
            let saved = self.save(&locked.group.id, locked.slot.lease, locked.state.revision, unsaved).await;
            locked.state.failed_at = saved.is_err().then(Instant::now);
            saved
        };
        locked.state.revision = saved.inspect_err(|error| self.revert(locked, *error))?;
        let Some((Outcome { replies, save, acquired, rebalance, .. }, _)) = locked.unsaved.take() else {
            return Ok(());
        };
        locked.state.waiting.answer(replies);
        if let Some(rebalance) = &rebalance {
            self.rebalance_log.write(&locked.group.id, locked.state.group.group_type(), rebalance);
        }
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

    async fn save(
        &self,
        group_id: &str,
        slot: SlotLease,
        base: Option<GroupRevision>,
        outcome: &Outcome,
    ) -> Result<Option<GroupRevision>, GroupError> {
        let failed = |error: &dyn std::fmt::Display| {
            warn!(
                group = group_id, generation = outcome.save.as_ref().map(StoredGroup::generation), %error,
                "cannot save the consumer group's state; waiting members receive a retriable error"
            );
            GroupError::CoordinatorNotAvailable
        };
        let row = outcome.save.as_ref().map(|save| row(group_id, save)).transpose().map_err(|error| failed(&error))?;
        match self.membership.within_lease(self.write(group_id, slot, base, row.as_ref(), outcome)).await {
            Ok(Ok(revision)) => Ok(revision),
            Ok(Err(UpdateConflict::NotOwner)) => Err(GroupError::NotCoordinator),
            Ok(Err(UpdateConflict::Diverged)) => {
                Err(failed(&"its rows were restored or changed outside the gateway; the next write replaces them"))
            }
            Err(error) => Err(failed(&error)),
        }
    }

    /// Partitions are leased before members receive them, so that no pgQueue worker takes a record after that.
    async fn write(
        &self,
        group_id: &str,
        slot: SlotLease,
        base: Option<GroupRevision>,
        row: Option<&store::StoredGroup>,
        outcome: &Outcome,
    ) -> Result<Result<Option<GroupRevision>, UpdateConflict>, StoreError> {
        let acquired: Vec<_> = owned_by(group_id, outcome.acquired.clone()).collect();
        let holds = self.holds(&acquired, &self.partition_keys(&acquired).await?);
        let (groups, members) = (&self.store.groups, &outcome.members);
        if let Some(row) = row.filter(|_| is_classic(outcome)) {
            if !groups.save_group(row, slot).await? {
                return Ok(Err(UpdateConflict::NotOwner));
            }
            groups.hold_partitions(&holds).await?;
            return Ok(Ok(None));
        }
        let update = GroupUpdate {
            group_id,
            base,
            group: row,
            replace_members: members.replace_all,
            updated_members: &members.updated,
            removed_members: &members.removed,
            holds: &holds,
        };
        Ok(groups.update_group(&update, slot).await?.map(Some))
    }

    async fn note_saved(&self, locked: &mut LockedGroup, save: StoredGroup) {
        let has_members = save.has_members();
        let holds_leases = !matches!(save, StoredGroup::Share(_));
        let before = locked.state.saved.replace(save);
        if holds_leases && !has_members && before.is_some_and(|before| before.has_members()) {
            self.release_leases(&locked.group.id, locked.slot.lease).await;
        }
    }
}

/// Whether the outcome writes only the row of a classic group.
fn is_classic(outcome: &Outcome) -> bool {
    matches!(outcome.save, Some(StoredGroup::Classic(_))) && outcome.members.is_empty()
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
