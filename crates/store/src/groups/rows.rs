//! What must survive of a group (storage.md D8): written when a generation completes, read when a
//! gateway takes the group's coordinator slot. What is in `state` is the caller's business.

use sqlx::{PgConnection, Row, postgres::PgRow};

use crate::{cluster::SlotLease, contention::retry_locked, database::original, error::StoreError, groups::Groups};

/// A group as stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredGroup {
    pub group_id: String,
    pub generation: i32,
    /// For people who read the table; empty for a simple group.
    pub protocol_type: String,
    /// Offsets of a group with members do not expire.
    pub has_members: bool,
    pub state: Vec<u8>,
}

/// What [`Groups::delete_group`] found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeletedGroup {
    pub had_state: bool,
    pub offsets: u64,
}

/// Leases that are deleted in one statement.
const LEASES_AT_ONCE: i64 = 10_000;

impl StoredGroup {
    pub(super) fn read(row: &PgRow) -> Result<StoredGroup, StoreError> {
        Ok(StoredGroup {
            group_id: original(row.try_get("group_id")?),
            generation: row.try_get("generation")?,
            protocol_type: original(row.try_get("protocol_type")?),
            has_members: row.try_get("has_members")?,
            state: row.try_get("state")?,
        })
    }
}

impl Groups {
    /// All groups of these slots. Call it after the slots were taken: what their former owner
    /// managed to save is then in it, and its later saves are refused.
    ///
    /// # Errors
    /// As every statement.
    pub async fn load_groups(&self, slots: &[i32]) -> Result<Vec<StoredGroup>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let rows = self.statements.groups.load_groups().bind(slots).fetch_all(&mut *connection).await?;
        rows.iter().map(StoredGroup::read).collect()
    }

    /// Stores a group in its slot. `false`: the slot is not the caller's any more, or never was, and
    /// nothing was stored. The slot's row is locked until the commit, so that no other gateway can
    /// take it and load the group in between; with KEY SHARE, so that its own lease can be renewed.
    ///
    /// # Errors
    /// As every statement.
    pub async fn save_group(&self, group: &StoredGroup, slot: SlotLease) -> Result<bool, StoreError> {
        retry_locked!(self.db, self.save_group_on(&mut *self.db.acquire_for_coordination().await?, group, slot).await)
    }

    /// The same on a connection of the caller's.
    ///
    /// # Errors
    /// As every statement.
    pub async fn save_group_on(
        &self,
        connection: &mut PgConnection,
        group: &StoredGroup,
        slot: SlotLease,
    ) -> Result<bool, StoreError> {
        let encoding = self.db.encoding(connection).await?;
        let statement = self.statements.groups.save_group().bind(slot.slot).bind(slot.fencing);
        let statement = statement.bind(encoding.stored(&group.group_id)).bind(group.generation);
        let statement = statement.bind(encoding.stored(&group.protocol_type));
        let stored = statement.bind(group.has_members).bind(&group.state).execute(connection).await?;
        Ok(stored.rows_affected() == 1)
    }

    /// Forgets the state of a group that is empty and has no offsets; its offsets, if it has some
    /// after all, stay. `None`: the slot is another gateway's by now. `Some(false)`: there was none.
    ///
    /// # Errors
    /// As every statement.
    pub async fn delete_group_state(&self, group_id: &str, slot: SlotLease) -> Result<Option<bool>, StoreError> {
        retry_locked!(
            self.db,
            self.delete_group_state_on(&mut *self.db.acquire_for_coordination().await?, group_id, slot).await
        )
    }

    /// The same on a connection of the caller's.
    ///
    /// # Errors
    /// As every statement.
    pub async fn delete_group_state_on(
        &self,
        connection: &mut PgConnection,
        group_id: &str,
        slot: SlotLease,
    ) -> Result<Option<bool>, StoreError> {
        let group_id = self.db.encoding(connection).await?.stored(group_id);
        let statement = self.statements.groups.delete_group_state().bind(slot.slot).bind(slot.fencing).bind(group_id);
        let row = statement.fetch_optional(connection).await?;
        Ok(row.map(|row| row.try_get("had_state")).transpose()?)
    }

    /// Deletes all that is of a group: state, offsets, registrations that no pgQueue worker uses,
    /// and its leases, except those that a worker holds. Works from what is stored, whatever
    /// gateway stored it (B099). `None`: the slot is another gateway's by now, and everything but
    /// leases is still there.
    ///
    /// # Errors
    /// As every statement. Repeating it finishes what an error interrupted.
    pub async fn delete_group(&self, group_id: &str, slot: SlotLease) -> Result<Option<DeletedGroup>, StoreError> {
        retry_locked!(
            self.db,
            self.delete_group_on(&mut *self.db.acquire_for_coordination().await?, group_id, slot).await
        )
    }

    /// The same on a connection of the caller's.
    ///
    /// # Errors
    /// As every statement.
    pub async fn delete_group_on(
        &self,
        connection: &mut PgConnection,
        group_id: &str,
        slot: SlotLease,
    ) -> Result<Option<DeletedGroup>, StoreError> {
        let statements = &self.statements.groups;
        let group_id = self.db.encoding(connection).await?.stored(group_id);
        // First, as pgQueue locks them first; and it may take many statements.
        loop {
            let statement = statements.delete_free_leases().bind(&*group_id).bind(LEASES_AT_ONCE);
            if statement.execute(&mut *connection).await?.rows_affected() < LEASES_AT_ONCE.unsigned_abs() {
                break;
            }
        }
        let statement = statements.delete_group().bind(slot.slot).bind(slot.fencing).bind(group_id);
        let Some(row) = statement.fetch_optional(connection).await? else { return Ok(None) };
        let offsets: i64 = row.try_get("offsets")?;
        Ok(Some(DeletedGroup { had_state: row.try_get("had_state")?, offsets: offsets.unsigned_abs() }))
    }
}
