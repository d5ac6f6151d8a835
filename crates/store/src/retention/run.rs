//! All of it, in the order in which it is safe: readers are told first, then rows go.

use std::time::Duration;

use super::{
    handle::{ExpiredRecords, Retention},
    registrations::Abandoned,
};
use crate::error::StoreError;

/// Rows of one transaction: about a tenth of a second.
const ROWS_AT_ONCE: u32 = 10_000;

/// What one run has removed.
#[derive(Debug, Default)]
pub struct Removed {
    /// Records that clients cannot read any more. Their rows may go later, with their time partition.
    pub records: Vec<ExpiredRecords>,
    pub rows: u64,
    /// Records of compacted topics that a later one with the same key has superseded.
    pub superseded: u64,
    pub time_partitions: Vec<String>,
    /// Time partitions that were rewritten without their deleted or expired rows.
    pub shrunk_time_partitions: Vec<String>,
    /// Marks of pgQueue's workers on messages that their group has left behind.
    pub marks: u64,
    /// The first thing that something was in the way of; the others were done.
    pub obstacle: Option<StoreError>,
}

impl Removed {
    /// # Errors
    /// The obstacle, if there was one.
    pub fn complete(mut self) -> Result<Removed, StoreError> {
        self.obstacle.take().map_or(Ok(self), Err)
    }

    /// What a step has done; nothing, if it could not.
    fn note<T: Default>(&mut self, outcome: Result<T, StoreError>) -> T {
        outcome.unwrap_or_else(|error| {
            self.obstacle.get_or_insert(error);
            T::default()
        })
    }
}

impl Retention {
    /// Removes all that need not be kept, in many short transactions; but for the rows of deleted topics, which may take
    /// long ([`Retention::forget_deleted_topics`]).
    #[tracing::instrument(level = "trace", skip_all)]
    pub async fn apply(&self) -> Removed {
        let mut removed = Removed::default();
        removed.note(self.row(self.statements.sync_effective_ages()).await.map(drop));
        removed.note(self.advance_workers().await);
        let (records, outcome) = self.move_log_starts(self.floor()).await;
        removed.records = records;
        removed.note(outcome);
        removed.rows = removed.note(self.delete_rows(ROWS_AT_ONCE).await);
        removed.note(self.trim_batches().await);
        while let Some(name) = removed.note(self.drop_time_partition().await) {
            removed.time_partitions.push(name);
        }
        removed.shrunk_time_partitions = removed.note(self.rewrite_tables().await);
        removed.rows += removed.note(self.delete_pinned_rows(ROWS_AT_ONCE).await);
        let shrunk = removed.note(self.shrink_time_partitions().await);
        removed.shrunk_time_partitions.extend(shrunk);
        removed.marks = removed.note(self.delete_leftovers(ROWS_AT_ONCE).await);
        // The first time it takes minutes for a large topic.
        removed.superseded = removed.note(self.compact(self.floor()).await);
        removed
    }

    /// Removes deleted records from the batch rows that also hold later ones, which the SQL functions cannot do.
    ///
    /// # Errors
    /// As every statement.
    pub async fn trim_batches(&self) -> Result<(), StoreError> {
        self.conversion.trim_batches(None).await
    }

    /// Removes the rows of deleted topics, in many short transactions; returns how many. A hundred million take ten
    /// minutes and more.
    ///
    /// # Errors
    /// As [`Retention::apply`].
    pub async fn forget_deleted_topics(&self) -> Result<u64, StoreError> {
        self.delete_orphans(ROWS_AT_ONCE).await
    }

    /// The records that [`Retention::apply`] would take away.
    ///
    /// # Errors
    /// As every statement.
    pub async fn would_apply(&self) -> Result<Vec<ExpiredRecords>, StoreError> {
        self.expired(self.floor()).await
    }

    /// Groups that keep aggressive retention waiting and have not been heard of for as long as the settings say; if
    /// they say so too, these are registered no more.
    ///
    /// # Errors
    /// As every statement.
    #[tracing::instrument(level = "trace", skip_all)]
    pub async fn look_for_abandoned(&self) -> Result<Vec<Abandoned>, StoreError> {
        let config = &self.db.config().retention;
        let after = Duration::from_secs(config.abandoned_group_seconds.into());
        match config.unregister_abandoned_groups {
            true => self.unregister_abandoned(after).await,
            false => self.abandoned(after).await,
        }
    }

    fn floor(&self) -> Duration {
        Duration::from_secs(self.db.config().retention.aggressive_retention_floor_seconds.into())
    }
}
