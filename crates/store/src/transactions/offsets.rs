//! Committed offsets that wait for the end of a transaction.

use std::collections::{BTreeMap, HashSet};

use sqlx::{PgConnection, Row};

use super::{
    handle::Transactions,
    rules::{Producer, TransactionError, TransactionState},
};
use crate::{
    cluster::SlotLease,
    contention::retry_locked,
    database::original,
    error::StoreError,
    groups::{NewOffset, OffsetCommit},
    offset::Offset,
    partition::{BindPartitions, PartitionKey},
};

/// Offsets of a group that become its own when a producer commits.
#[derive(Debug)]
pub struct PendingOffsets<'a> {
    pub transactional_id: &'a str,
    pub producer: Producer,
    pub group: &'a str,
    pub offsets: &'a BTreeMap<PartitionKey, NewOffset>,
    /// They are kept only while the gateway has this slot.
    pub slot: Option<SlotLease>,
}

impl Transactions {
    /// Keeps offsets until their transaction ends; the last ones for a partition count. `false`: the slot is another
    /// gateway's by now, and none is kept.
    ///
    /// # Errors
    /// [`TransactionError`]; then none is kept.
    pub async fn keep_offsets(&self, pending: &PendingOffsets<'_>) -> Result<bool, TransactionError> {
        retry_locked!(self.db, self.keep_offsets_once(pending).await)
    }

    async fn keep_offsets_once(&self, pending: &PendingOffsets<'_>) -> Result<bool, TransactionError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let id = encoding.stored(pending.transactional_id);
        let recovery_epoch = self.recovery.epoch(&mut connection).await?;
        let mut transaction = sqlx::Connection::begin(&mut *connection).await.map_err(StoreError::from)?;
        let locked = self.share(&mut transaction, &id, recovery_epoch).await?;
        let found = &locked.stored;
        found.check_member(pending.producer)?;
        if found.state != TransactionState::Ongoing {
            return Err(TransactionError::InvalidState);
        }
        if let Some(SlotLease { slot, fencing, .. }) = pending.slot {
            let row = self.statements.has_slot().bind(slot).bind(fencing).fetch_one(&mut *transaction).await;
            if !row.and_then(|row| row.try_get("has_slot")).map_err(StoreError::from)? {
                return Ok(false);
            }
        }
        let (partitions, offsets): (Vec<&PartitionKey>, Vec<&NewOffset>) = pending.offsets.iter().unzip();
        let metadata =
            |new: &&NewOffset| (!new.metadata.is_empty()).then(|| encoding.stored(&new.metadata).into_owned());
        let statement = self.statements.keep_offsets().bind(pending.producer.id).bind(encoding.stored(pending.group));
        let kept = statement
            .bind_partitions(partitions.iter().copied())
            .bind(offsets.iter().map(|new| new.offset.get()).collect::<Vec<i64>>())
            .bind(offsets.iter().map(|new| new.leader_epoch).collect::<Vec<Option<i32>>>())
            .bind(offsets.iter().map(metadata).collect::<Vec<Option<String>>>())
            .execute(&mut *transaction)
            .await
            .map_err(StoreError::from)?;
        transaction.commit().await.map_err(StoreError::from)?;
        if kept.rows_affected() > 0 {
            self.acknowledge(&locked, locked.now_us)?;
        }
        Ok(true)
    }

    /// Partitions of which an offset of the group waits for the end of a transaction.
    ///
    /// # Errors
    /// As every statement.
    pub async fn pending_offsets(&self, group: &str) -> Result<HashSet<PartitionKey>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let group = self.db.encoding(&mut connection).await?.stored(group);
        let rows = self.statements.pending_offsets().bind(group).fetch_all(&mut *connection).await?;
        rows.iter().map(|row| Ok(PartitionKey::read(row)?)).collect()
    }

    /// Takes the offsets of a transaction out of the waiting ones; with `commits` they are those of their groups, unless these have
    /// committed others since.
    pub(super) async fn settle_offsets(
        &self,
        connection: &mut PgConnection,
        producer: Producer,
        commits: bool,
    ) -> Result<(), StoreError> {
        let kept = self.statements.kept_offsets().bind(producer.id).fetch_all(&mut *connection).await?;
        if kept.is_empty() {
            return Ok(());
        }
        let mut groups: BTreeMap<String, BTreeMap<PartitionKey, NewOffset>> = BTreeMap::new();
        for row in kept {
            if !commits || row.try_get("is_old")? {
                continue;
            }
            let partition = PartitionKey::read(&row)?;
            let offset = NewOffset {
                offset: Offset::new(row.try_get("kafka_offset")?),
                leader_epoch: row.try_get("leader_epoch")?,
                metadata: original(row.try_get::<Option<String>, _>("metadata")?.unwrap_or_default()),
                expires_after: None,
            };
            groups.entry(original(row.try_get("consumer_group")?)).or_default().insert(partition, offset);
        }
        for (group, offsets) in &groups {
            let commit = OffsetCommit { group, offsets, slot: None };
            self.groups.commit_offsets_on(&mut *connection, &commit).await?;
        }
        self.statements.forget_offsets().bind(producer.id).execute(&mut *connection).await?;
        Ok(())
    }
}
