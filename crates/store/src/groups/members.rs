//! The member rows of groups that store each member separately (storage.md D8).

use std::collections::HashMap;

use sha2::{Digest, Sha256};
use sqlx::{Connection, PgConnection, Row};

use crate::{
    cluster::SlotLease,
    contention::retry_locked,
    database::original,
    error::StoreError,
    groups::{Groups, PartitionHold, StoredGroup},
};

/// Identifies the last write of a group. It is the `updated_at` of the group's row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupRevision(i64);

#[derive(Debug)]
pub struct StoredMembers {
    pub revision: GroupRevision,
    pub states: Vec<Vec<u8>>,
}

/// The changes of one group event, which are written atomically.
#[derive(Debug, Clone, Copy)]
pub struct GroupUpdate<'a> {
    pub group_id: &'a str,
    /// The revision to which the changes apply. Ignored with `replace_members`.
    pub base: Option<GroupRevision>,
    /// `None` if the group's state is unchanged. Required with `replace_members`.
    pub group: Option<&'a StoredGroup>,
    /// Delete all other member rows of the group.
    pub replace_members: bool,
    /// Member IDs and their states.
    pub updated_members: &'a [(String, Vec<u8>)],
    pub removed_members: &'a [String],
    /// The partitions to lease.
    pub holds: &'a [PartitionHold<'a>],
}

/// Why an update was not written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpdateConflict {
    /// The slot has another owner.
    NotOwner,
    /// The stored group is not at the base revision, as after a restore or a failover that lost writes.
    Diverged,
}

impl Groups {
    /// The members of these groups, by group ID. The caller must own their slots.
    ///
    /// # Errors
    /// As every statement.
    pub async fn load_members(&self, group_ids: &[&str]) -> Result<HashMap<String, StoredMembers>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let group_ids = self.db.encoding(&mut connection).await?.all_stored(group_ids.iter().copied());
        let mut members = HashMap::new();
        for row in self.statements.members.load_members().bind(group_ids).fetch_all(&mut *connection).await? {
            let (revision, states) = (GroupRevision(row.try_get("revision")?), row.try_get("states")?);
            members.insert(original(row.try_get("group_id")?), StoredMembers { revision, states });
        }
        Ok(members)
    }

    /// Writes an update, and returns the group's new revision.
    ///
    /// # Errors
    /// As every statement. After [`StoreError::Unavailable`] the update may have been committed, but not after a later
    /// update of the same group.
    pub async fn update_group(
        &self,
        update: &GroupUpdate<'_>,
        slot: SlotLease,
    ) -> Result<Result<GroupRevision, UpdateConflict>, StoreError> {
        retry_locked!(
            self.db,
            self.update_group_on(&mut *self.db.acquire_for_coordination().await?, update, slot).await
        )
    }

    async fn update_group_on(
        &self,
        connection: &mut PgConnection,
        update: &GroupUpdate<'_>,
        slot: SlotLease,
    ) -> Result<Result<GroupRevision, UpdateConflict>, StoreError> {
        let statements = &self.statements.members;
        let group_id = self.db.encoding(connection).await?.stored(update.group_id);
        let mut transaction = connection.begin().await?;
        // The group's row is written first. That orders this update after an earlier one whose COMMIT is delayed.
        let advance = statements.advance_revision().bind(slot.slot).bind(slot.fencing).bind(&*group_id);
        let advanced = advance.bind(update.base.map(|base| base.0)).fetch_optional(&mut *transaction).await?;
        let Some(advanced) = advanced else { return Ok(Err(UpdateConflict::NotOwner)) };
        if !update.replace_members && !advanced.try_get::<bool, _>("is_expected")? {
            return Ok(Err(UpdateConflict::Diverged));
        }
        if let Some(group) = update.group
            && !self.save_group_on(&mut transaction, group, slot).await?
        {
            return Ok(Err(UpdateConflict::NotOwner));
        }
        let (keys, states): (Vec<Vec<u8>>, Vec<&[u8]>) =
            update.updated_members.iter().map(|(member_id, state)| (member_key(member_id), &state[..])).unzip();
        if update.replace_members {
            statements.delete_other_members().bind(&*group_id).bind(&keys).execute(&mut *transaction).await?;
        }
        let removed: Vec<Vec<u8>> = update.removed_members.iter().map(|member_id| member_key(member_id)).collect();
        statements
            .write_members()
            .bind(&*group_id)
            .bind(keys)
            .bind(states)
            .bind(removed)
            .execute(&mut *transaction)
            .await?;
        self.hold_partitions_on(&mut transaction, update.holds).await?;
        transaction.commit().await?;
        Ok(Ok(GroupRevision(advanced.try_get("revision")?)))
    }
}

fn member_key(member_id: &str) -> Vec<u8> {
    Sha256::digest(member_id)[..16].to_vec()
}
