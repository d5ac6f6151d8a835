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

/// The changes of one group event, which are written atomically.
#[derive(Debug, Clone, Copy)]
pub struct GroupUpdate<'a> {
    pub group_id: &'a str,
    /// `None` if the group's row is unchanged.
    pub group: Option<&'a StoredGroup>,
    /// Delete all other member rows of the group.
    pub replace_members: bool,
    /// Member IDs and their states.
    pub updated_members: &'a [(String, Vec<u8>)],
    pub removed_members: &'a [String],
    /// The partitions to lease.
    pub holds: &'a [PartitionHold<'a>],
}

impl Groups {
    /// The member states of these groups, by group ID. The caller must own their slots.
    ///
    /// # Errors
    /// As every statement.
    pub async fn load_members(&self, group_ids: &[&str]) -> Result<HashMap<String, Vec<Vec<u8>>>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let group_ids = self.db.encoding(&mut connection).await?.all_stored(group_ids.iter().copied());
        let mut members: HashMap<String, Vec<Vec<u8>>> = HashMap::new();
        for row in self.statements.members.load_members().bind(group_ids).fetch_all(&mut *connection).await? {
            members.entry(original(row.try_get("group_id")?)).or_default().push(row.try_get("state")?);
        }
        Ok(members)
    }

    /// Writes an update. Returns `false`, and writes nothing, if the slot has another owner.
    ///
    /// # Errors
    /// As every statement. After [`StoreError::Unavailable`] the update may have been committed, but not after a later
    /// update of the same group.
    pub async fn update_group(&self, update: &GroupUpdate<'_>, slot: SlotLease) -> Result<bool, StoreError> {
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
    ) -> Result<bool, StoreError> {
        let statements = &self.statements.members;
        let group_id = self.db.encoding(connection).await?.stored(update.group_id);
        let mut transaction = connection.begin().await?;
        // Both branches lock the group's row. That orders this update after an earlier one whose COMMIT is delayed.
        let is_owner = match update.group {
            Some(group) => self.save_group_on(&mut transaction, group, slot).await?,
            None => {
                let statement = statements.lock_group().bind(slot.slot).bind(slot.fencing).bind(&*group_id);
                statement.fetch_optional(&mut *transaction).await?.is_some()
            }
        };
        if !is_owner {
            return Ok(false);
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
        Ok(true)
    }
}

fn member_key(member_id: &str) -> Vec<u8> {
    Sha256::digest(member_id)[..16].to_vec()
}
