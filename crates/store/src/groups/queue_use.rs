//! Which groups have queues (queues.md), for deciding a group's type.

use sqlx::Row;

use crate::{database::original, error::StoreError, groups::Groups};

/// How a group ID has been used, apart from its stored group state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupUse {
    /// A share consumer or `receive` has used it.
    pub has_queues: bool,
    /// A Kafka client was the last to commit one of its offsets.
    pub has_kafka_offsets: bool,
}

impl Groups {
    /// # Errors
    /// As every statement.
    pub async fn group_use(&self, group_id: &str) -> Result<GroupUse, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let group_id = self.db.encoding(&mut connection).await?.stored(group_id);
        let row = self.statements.offsets.group_use().bind(group_id).fetch_one(&mut *connection).await?;
        Ok(GroupUse { has_queues: row.try_get("has_queues")?, has_kafka_offsets: row.try_get("has_kafka_offsets")? })
    }

    /// The groups that a share consumer or `receive` has used.
    ///
    /// # Errors
    /// As every statement.
    pub async fn groups_with_queues(&self) -> Result<Vec<String>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let rows = self.statements.offsets.groups_with_queues().fetch_all(&mut *connection).await?;
        rows.iter().map(|row| Ok(original(row.try_get("consumer_group")?))).collect()
    }
}
