use sqlx::PgConnection;

use crate::{
    contention::retry_locked,
    error::StoreError,
    groups::Groups,
    partition::{BindPartitions, PartitionKey},
};

impl Groups {
    /// Deletes what a group has committed for these partitions, and with the last offset of a topic
    /// the registration there; answers those that had an offset. Acknowledged leases of the
    /// partitions go too, as in a commit backwards to 0.
    ///
    /// # Errors
    /// As every statement.
    pub async fn delete_offsets(
        &self,
        group: &str,
        partitions: &[PartitionKey],
    ) -> Result<Vec<PartitionKey>, StoreError> {
        retry_locked!(
            self.db,
            self.delete_offsets_on(&mut *self.db.acquire_for_coordination().await?, group, partitions).await
        )
    }

    /// The same on a connection of the caller's, without the repetition after a lost race: that has
    /// ended the caller's transaction.
    ///
    /// # Errors
    /// As every statement.
    pub async fn delete_offsets_on(
        &self,
        connection: &mut PgConnection,
        group: &str,
        partitions: &[PartitionKey],
    ) -> Result<Vec<PartitionKey>, StoreError> {
        let mut sorted = partitions.to_vec();
        sorted.sort_unstable();
        let encoding = self.db.encoding(connection).await?;
        let rows = self
            .statements
            .offsets
            .delete()
            .bind(encoding.stored(group))
            .bind_partitions(&sorted)
            .fetch_all(connection)
            .await?;
        rows.iter().map(|row| Ok(PartitionKey::read(row)?)).collect()
    }
}
