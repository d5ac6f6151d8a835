//! Committed offsets that wait for the end of a transaction.

use std::collections::{BTreeMap, HashSet};

use sqlx::{Row, postgres::PgRow};
use tokio::time::Instant;

use super::{
    end::End,
    handle::Transactions,
    rules::{Producer, TransactionError},
};
use crate::{
    cluster::SlotLease,
    contention::retry_locked,
    database::{Bind, Bound, Pipeline, original},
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

/// A transaction that is expected to receive offsets.
#[derive(Debug)]
pub struct OffsetWait<'a> {
    pub transactional_id: &'a str,
    /// The transaction had begun by then.
    pub begun_by: Instant,
    pub expected_since: Instant,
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
        let (partitions, offsets): (Vec<&PartitionKey>, Vec<&NewOffset>) = pending.offsets.iter().unzip();
        let metadata =
            |new: &&NewOffset| (!new.metadata.is_empty()).then(|| encoding.stored(&new.metadata).into_owned());
        let statement = self.statements.keep_offsets().bind(id).bind(pending.producer.id).bind(pending.producer.epoch);
        let row = statement
            .bind_partitions(partitions.iter().copied())
            .bind(recovery_epoch)
            .bind(encoding.stored(pending.group))
            .bind(offsets.iter().map(|new| new.offset.get()).collect::<Vec<i64>>())
            .bind(offsets.iter().map(|new| new.leader_epoch).collect::<Vec<Option<i32>>>())
            .bind(offsets.iter().map(metadata).collect::<Vec<Option<String>>>())
            .bind(pending.slot.map(|slot| slot.slot))
            .bind(pending.slot.map(|slot| slot.fencing))
            .fetch_optional(&mut *connection)
            .await
            .map_err(StoreError::from)?
            .ok_or(TransactionError::UnknownProducer)?;
        let locked = self.member(&row, pending.producer, recovery_epoch)?.ok_or(TransactionError::InvalidState)?;
        if row.try_get("is_kept").map_err(StoreError::from)? {
            self.acknowledge(&locked, locked.now_us)?;
        }
        Ok(row.try_get("has_slot").map_err(StoreError::from)?)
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

    /// Returns the IDs of the transactions that are still ongoing and have not received the expected offsets.
    ///
    /// # Errors
    /// If the statement fails.
    pub async fn lacking_offsets(&self, waits: &[OffsetWait<'_>]) -> Result<HashSet<String>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let ids = self.db.encoding(&mut connection).await?.all_stored(waits.iter().map(|wait| wait.transactional_id));
        let age = |at: Instant| at.elapsed().as_micros() as i64;
        let begun: Vec<i64> = waits.iter().map(|wait| age(wait.begun_by)).collect();
        let mut lacking = HashSet::new();
        for row in self.statements.offset_ages().bind(ids).bind(begun).fetch_all(&mut *connection).await? {
            let wait = &waits[row.try_get::<i64, _>("position")? as usize - 1];
            // The wait's age is read after the offset's, so a slow query cannot make a new offset look older than the wait.
            if row.try_get::<Option<i64>, _>("offset_age_us")?.is_none_or(|offset| offset > age(wait.expected_since)) {
                lacking.insert(wait.transactional_id.to_owned());
            }
        }
        Ok(lacking)
    }

    /// Queues the statements that remove a transaction's pending offsets, which are the rows of `kept_offsets`. If it
    /// `commits`, they become the offsets of their groups, unless a group has committed others since.
    pub(super) fn settle_offsets(
        &self,
        pipeline: &mut Pipeline,
        kept: &[PgRow],
        ending: &End<'_>,
    ) -> Result<(), StoreError> {
        if kept.is_empty() {
            return Ok(());
        }
        let mut groups: BTreeMap<String, (bool, BTreeMap<PartitionKey, NewOffset>)> = BTreeMap::new();
        for row in kept {
            if !ending.commits || row.try_get("is_old")? {
                continue;
            }
            let offset = NewOffset {
                offset: Offset::new(row.try_get("kafka_offset")?),
                leader_epoch: row.try_get("leader_epoch")?,
                metadata: original(row.try_get::<Option<String>, _>("metadata")?.unwrap_or_default()),
                expires_after: None,
            };
            let (has_acked, offsets) = groups.entry(original(row.try_get("consumer_group")?)).or_default();
            *has_acked = row.try_get("has_acked")?;
            offsets.insert(PartitionKey::read(row)?, offset);
        }
        for (group, (has_acked, offsets)) in &groups {
            let commit = OffsetCommit { group, offsets, slot: None };
            pipeline.push(self.groups.commit_statement(&commit, *has_acked, ending.encoding));
        }
        pipeline.push(Bound::new(self.statements.forget_offsets()).bind(ending.producer.id));
        Ok(())
    }
}
