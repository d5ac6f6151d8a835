use std::{collections::BTreeMap, time::Duration};

use sqlx::{PgConnection, Row};

use crate::{
    cluster::SlotLease,
    contention::{FIRST_LOCK_WAIT_MS, retry_locked},
    database::{Bind, Bound, Encoding},
    error::StoreError,
    groups::Groups,
    locator::{BindBounds, TimeBounds},
    offset::Offset,
    partition::{BindPartitions, PartitionKey},
};

/// One partition of a commit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NewOffset {
    pub offset: Offset,
    pub leader_epoch: Option<i32>,
    pub metadata: String,
    /// OffsetCommit 2–4: when it ceases to count; later commits without it go by the general
    /// retention again.
    pub expires_after: Option<Duration>,
}

/// One commit of one group.
#[derive(Debug)]
pub struct OffsetCommit<'a> {
    pub group: &'a str,
    /// The last one counts for a partition that stands in a request twice.
    pub offsets: &'a BTreeMap<PartitionKey, NewOffset>,
    /// Stored only while the gateway has this slot. Read without a lock, so that commits do not
    /// stand in line: a commit in the very moment of a take-over may still pass.
    pub slot: Option<SlotLease>,
}

impl OffsetCommit<'_> {
    fn bind<S: Bind>(&self, statement: S, encoding: Encoding, lock_wait_ms: i32) -> S {
        let offsets = self.offsets.values();
        let metadata =
            |new: &NewOffset| (!new.metadata.is_empty()).then(|| encoding.stored(&new.metadata).into_owned());
        let expires_after = |new: &NewOffset| new.expires_after.map(|after| after.as_secs_f64());
        statement
            .bind(encoding.stored(self.group))
            .bind_partitions(self.offsets.keys())
            .bind(offsets.clone().map(|new| new.offset.get()).collect::<Vec<i64>>())
            .bind(offsets.clone().map(|new| new.leader_epoch).collect::<Vec<Option<i32>>>())
            .bind(offsets.clone().map(metadata).collect::<Vec<Option<String>>>())
            .bind(offsets.map(expires_after).collect::<Vec<Option<f64>>>())
            .bind(self.slot.map(|slot| slot.slot))
            .bind(self.slot.map(|slot| slot.fencing))
            .bind(lock_wait_ms)
    }
}

/// How one partition's commit ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Committed {
    /// Stored, or there already; with the offset that was there before.
    Stored {
        previous: Option<Offset>,
    },
    UnknownPartition,
}

/// How one statement ended.
enum Outcome {
    Partitions(BTreeMap<PartitionKey, Committed>),
    /// The slot is another gateway's.
    Fenced,
    /// The group has acknowledged leases, which this statement leaves alone. Contains the stored offsets.
    HasAcked(BTreeMap<PartitionKey, Committed>),
}

impl Groups {
    /// Commits offsets of many partitions of one group, all in one statement; a group with leases that
    /// pgQueue's workers have acknowledged takes another one. An answer for each partition; `None` as a
    /// whole: the slot is another gateway's by now and nothing was stored.
    ///
    /// Acknowledged leases between the old and the new offset go with it, in both directions: after
    /// a commit that moves backwards the records come again for pgQueue's workers too.
    ///
    /// # Errors
    /// As every statement: then nothing was stored, except after [`StoreError::Unavailable`], when
    /// nobody knows.
    pub async fn commit_offsets(
        &self,
        commit: &OffsetCommit<'_>,
    ) -> Result<Option<BTreeMap<PartitionKey, Committed>>, StoreError> {
        retry_locked!(self.db, |lock_wait_ms| {
            self.commit_within(&mut *self.db.acquire_for_coordination().await?, commit, lock_wait_ms).await
        })
    }

    /// The same commit for a pipeline, which cannot act on the result: it stores the offsets unconditionally, so
    /// `commit.slot` must be `None`. `has_acked`: the group has acknowledged leases.
    pub(crate) fn commit_statement(&self, commit: &OffsetCommit<'_>, has_acked: bool, encoding: Encoding) -> Bound {
        let statements = &self.statements.offsets;
        let bind = |statement| commit.bind(Bound::new(statement), encoding, FIRST_LOCK_WAIT_MS);
        if has_acked {
            bind(statements.commit_and_tidy()).bind_row_bounds(&vec![TimeBounds::ANY; commit.offsets.len()])
        } else {
            bind(statements.commit_without_leases())
        }
    }

    async fn commit_within(
        &self,
        connection: &mut PgConnection,
        commit: &OffsetCommit<'_>,
        lock_wait_ms: i32,
    ) -> Result<Option<BTreeMap<PartitionKey, Committed>>, StoreError> {
        if commit.offsets.is_empty() {
            return Ok(Some(BTreeMap::new()));
        }
        // Most groups have no acknowledged leases, and then nothing of the messages is looked at.
        let mut outcome = self.store_offsets(connection, commit, None, lock_wait_ms).await?;
        if let Outcome::HasAcked(stored) = &outcome {
            let bounds = self.bounds_of_passed_records(connection, commit, stored).await?;
            outcome = self.store_offsets(connection, commit, Some(&bounds), lock_wait_ms).await?;
        }
        match outcome {
            Outcome::Partitions(partitions) => Ok(Some(partitions)),
            Outcome::Fenced => Ok(None),
            Outcome::HasAcked(_) => Err(StoreError::Other(
                "the offset commit could not remove the group's acknowledged pgQueue leases".to_owned(),
            )),
        }
    }

    /// For each partition of the commit, the time bounds of the records between the stored and the new offset.
    async fn bounds_of_passed_records(
        &self,
        connection: &mut PgConnection,
        commit: &OffsetCommit<'_>,
        stored: &BTreeMap<PartitionKey, Committed>,
    ) -> Result<Vec<TimeBounds>, StoreError> {
        let partitions: Vec<PartitionKey> = commit.offsets.keys().copied().collect();
        let layouts = self.locator.layouts(connection, &partitions).await?;
        let bounds = commit.offsets.iter().zip(layouts).map(|((key, new), layout)| {
            let previous = match stored.get(key) {
                Some(Committed::Stored { previous: Some(previous) }) => *previous,
                _ => Offset::new(0),
            };
            layout.bounds(&(previous.seq()..new.offset.seq()))
        });
        Ok(bounds.collect())
    }

    async fn store_offsets(
        &self,
        connection: &mut PgConnection,
        commit: &OffsetCommit<'_>,
        tidy_within: Option<&[TimeBounds]>,
        lock_wait_ms: i32,
    ) -> Result<Outcome, StoreError> {
        let encoding = self.db.encoding(connection).await?;
        let statements = &self.statements.offsets;
        let statement = match tidy_within {
            Some(bounds) => commit.bind(statements.commit_and_tidy(), encoding, lock_wait_ms).bind_row_bounds(bounds),
            None => commit.bind(statements.commit(), encoding, lock_wait_ms),
        };
        let rows = statement.fetch_all(connection).await?;
        let (mut committed, mut is_stored) = (BTreeMap::new(), true);
        for row in &rows {
            if !row.try_get::<bool, _>("is_owner")? {
                return Ok(Outcome::Fenced);
            }
            is_stored &= row.try_get::<bool, _>("is_stored")?;
            let result = match row.try_get("is_known")? {
                true => Committed::Stored { previous: row.try_get::<Option<i64>, _>("previous")?.map(Offset::new) },
                false => Committed::UnknownPartition,
            };
            committed.insert(PartitionKey::read(row)?, result);
        }
        Ok(if is_stored { Outcome::Partitions(committed) } else { Outcome::HasAcked(committed) })
    }
}
