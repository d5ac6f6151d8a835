//! Leases that keep Kafka members and pgQueue workers of one group apart (storage.md D9).
//!
//! pgQueue leases messages; a Kafka member owns whole partitions, with all that will ever arrive
//! there. So the gateway leases partitions, in a table of its own, and a trigger refuses workers
//! the messages of a leased partition (`R__kafka_refuse_lease.sql`): a worker finds its `INSERT`
//! without a row, as if another one had the message, and comes back later.
//!
//! What a worker has leased before stays with it, and it may acknowledge it: the Kafka member
//! starts at `offset_value` and may process the same records (at least once).

use std::time::Duration;

use sqlx::PgConnection;

use crate::{
    cluster::SlotLease,
    contention::retry_locked,
    database::Statement,
    error::StoreError,
    groups::Groups,
    partition::{BindPartitions, PartitionKey},
};

/// A partition that a member owns.
#[derive(Debug, Clone, Copy)]
pub struct PartitionHold<'a> {
    pub group: &'a str,
    pub member_id: &'a str,
    pub partition: PartitionKey,
    /// For so long from now.
    pub duration: Duration,
}

impl Groups {
    /// Leases these partitions to their members, all in one statement, whoever of the group had
    /// them before. Partitions of topics that are gone are left out.
    ///
    /// # Errors
    /// As every statement: nothing is leased then, or after [`StoreError::Unavailable`] nobody knows.
    pub async fn hold_partitions(&self, holds: &[PartitionHold<'_>]) -> Result<(), StoreError> {
        retry_locked!(self.db, self.hold_partitions_on(&mut *self.db.acquire_for_coordination().await?, holds).await)
    }

    /// The same on a connection of the caller's, without the repetition after a lost race: that has
    /// ended the caller's transaction.
    ///
    /// # Errors
    /// As [`Groups::hold_partitions`].
    pub async fn hold_partitions_on(
        &self,
        connection: &mut PgConnection,
        holds: &[PartitionHold<'_>],
    ) -> Result<(), StoreError> {
        self.lease_partitions(self.statements.leases.hold_partitions(), connection, holds).await
    }

    /// The same for partitions that were leased before: writes only where a quarter of the time is
    /// over. What was released in the meantime stays so, and what another member has stays with it.
    ///
    /// # Errors
    /// As [`Groups::hold_partitions`].
    pub async fn renew_partitions(&self, holds: &[PartitionHold<'_>]) -> Result<(), StoreError> {
        retry_locked!(self.db, self.renew_partitions_on(&mut *self.db.acquire_for_coordination().await?, holds).await)
    }

    /// The same as [`Groups::hold_partitions_on`] is to [`Groups::hold_partitions`].
    ///
    /// # Errors
    /// As [`Groups::hold_partitions`].
    pub async fn renew_partitions_on(
        &self,
        connection: &mut PgConnection,
        holds: &[PartitionHold<'_>],
    ) -> Result<(), StoreError> {
        self.lease_partitions(self.statements.leases.renew_partitions(), connection, holds).await
    }

    /// Lets workers have all partitions of a group at once; returns how many were leased. Nothing
    /// happens if the group's slot is another gateway's by now: its members are, too.
    ///
    /// # Errors
    /// As every statement.
    pub async fn release_partitions(&self, group: &str, slot: SlotLease) -> Result<u64, StoreError> {
        retry_locked!(
            self.db,
            self.release_partitions_on(&mut *self.db.acquire_for_coordination().await?, group, slot).await
        )
    }

    /// The same on a connection of the caller's.
    ///
    /// # Errors
    /// As every statement.
    pub async fn release_partitions_on(
        &self,
        connection: &mut PgConnection,
        group: &str,
        slot: SlotLease,
    ) -> Result<u64, StoreError> {
        let group = self.db.encoding(connection).await?.stored(group);
        let statement = self.statements.leases.release_partitions().bind(slot.slot).bind(slot.fencing).bind(group);
        Ok(statement.execute(connection).await?.rows_affected())
    }

    /// Removes leases that ended an hour ago: by now no worker is on its way with an offset that it
    /// read before.
    ///
    /// # Errors
    /// As every statement.
    #[tracing::instrument(level = "trace", skip_all)]
    pub async fn forget_partition_leases(&self) -> Result<u64, StoreError> {
        self.forget_partition_leases_on(&mut *self.db.acquire_for_coordination().await?).await
    }

    /// The same on a connection of the caller's.
    ///
    /// # Errors
    /// As every statement.
    pub async fn forget_partition_leases_on(&self, connection: &mut PgConnection) -> Result<u64, StoreError> {
        Ok(self.statements.leases.forget_partition_leases().execute(connection).await?.rows_affected())
    }

    async fn lease_partitions(
        &self,
        statement: Statement<'_>,
        connection: &mut PgConnection,
        holds: &[PartitionHold<'_>],
    ) -> Result<(), StoreError> {
        if holds.is_empty() {
            return Ok(());
        }
        // One order for all gateways, so that they do not deadlock, and each partition of a group once.
        let mut holds: Vec<&PartitionHold<'_>> = holds.iter().collect();
        holds.sort_by_key(|hold| (hold.group, hold.partition));
        holds.dedup_by_key(|hold| (hold.group, hold.partition));
        let encoding = self.db.encoding(connection).await?;
        let owner =
            |hold: &&PartitionHold<'_>| encoding.stored(&format!("{}:{}", hold.group, hold.member_id)).into_owned();
        statement
            .bind(encoding.all_stored(holds.iter().map(|hold| hold.group)))
            .bind_partitions(holds.iter().map(|hold| hold.partition))
            .bind(holds.iter().map(owner).collect::<Vec<String>>())
            .bind(holds.iter().map(|hold| hold.duration.as_secs_f64()).collect::<Vec<f64>>())
            .execute(connection)
            .await?;
        Ok(())
    }
}
