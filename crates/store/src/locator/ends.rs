//! Finds where logs start and end.

use std::collections::HashMap;

use sqlx::{Row, postgres::PgRow};

use super::handle::Locator;
use crate::{
    database::Statement,
    error::StoreError,
    offset::Seq,
    partition::{BindPartitions, PartitionKey},
    record::Timestamp,
};

/// Whether a search notices old rows that SQL has deleted. It always notices retention and DeleteRecords.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum StartCheck {
    /// Looks up the first row, which locks every time partition although it reads only that row's.
    Exact,
    /// Opens no old time partition. The log start may be lower than the first row.
    Cached,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LogBounds {
    pub(crate) start: Seq,
    /// The first record of an open transaction, or `next`.
    pub(crate) stable: Seq,
    pub(crate) next: Seq,
    /// Without the records that compaction has removed.
    pub(crate) records: i64,
}

impl LogBounds {
    fn read(row: &PgRow) -> Result<LogBounds, sqlx::Error> {
        let (start, next): (i64, i64) = (row.try_get("log_start_seq")?, row.try_get("next_seq")?);
        let compacted: Option<i64> = row.try_get("compacted_records")?;
        let first_open: Option<i64> = row.try_get("first_open_seq")?;
        Ok(LogBounds {
            start: Seq::new(start),
            stable: Seq::new(first_open.unwrap_or(next).max(start)),
            next: Seq::new(next),
            records: (next - start).min(compacted.map_or(i64::MAX, |removed| next - 1 - removed)),
        })
    }
}

/// Call [`EndSearch::statement`] and [`EndSearch::read`] until the search is done, which takes at most two rounds.
pub(crate) struct EndSearch<'a> {
    locator: &'a Locator,
    /// The start of the time partitions that the next round reads, or `None` for all.
    since: Option<Timestamp>,
    remaining: Vec<PartitionKey>,
    pub(crate) found: HashMap<PartitionKey, LogBounds>,
}

impl Locator {
    pub(crate) fn search_ends(&self, partitions: &[PartitionKey], check: StartCheck) -> EndSearch<'_> {
        let since = self.recent_from().filter(|_| check == StartCheck::Cached);
        EndSearch { locator: self, since, remaining: partitions.to_vec(), found: HashMap::new() }
    }
}

impl EndSearch<'_> {
    pub(crate) fn is_done(&self) -> bool {
        self.remaining.is_empty()
    }

    /// `with_epoch` adds the column `recovery_epoch`, which only a gateway's role may read.
    pub(crate) fn statement<'q>(&self, with_epoch: bool) -> Statement<'q> {
        let statements = self.locator.statements(self.since, with_epoch);
        let statement = if self.since.is_some() { statements.recent_ends() } else { statements.exact_ends() };
        statement.bind_partitions(&self.remaining)
    }

    pub(crate) fn read(&mut self, rows: &[PgRow]) -> Result<(), StoreError> {
        let is_bounded = self.since.take().is_some();
        let (mut token, mut recent_from) = (None, None::<Timestamp>);
        self.remaining.clear();
        for row in rows {
            token = row.try_get("token")?;
            recent_from = recent_from.into_iter().chain(row.try_get::<Option<Timestamp>, _>("recent_from")?).min();
            if is_bounded && !row.try_get::<bool, _>("is_mapped")? {
                self.remaining.push(PartitionKey::read(row)?);
            } else {
                self.found.insert(PartitionKey::read(row)?, LogBounds::read(row)?);
            }
        }
        self.locator.observe(token, recent_from);
        Ok(())
    }
}
