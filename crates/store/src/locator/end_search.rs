//! Finds where logs start and end: in the recent time partitions if an earlier search allows it, otherwise in all.

use std::collections::HashMap;

use sqlx::{Row, postgres::PgRow};

use super::{
    handle::{KnownRows, Locator},
    horizon::{Horizon, Sample},
    log_rows::{Checkpoint, LogBounds, LogRows, RowPosition},
    statements::Variant,
};
use crate::{
    database::Statement,
    error::StoreError,
    partition::{BindPartitions, PartitionKey},
    record::Timestamp,
};

/// Whether a search notices old rows that SQL has deleted. It always notices retention and DeleteRecords.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum StartCheck {
    /// Looks up the first and last row, which locks every time partition although it reads only theirs.
    Exact,
    /// Opens no old time partition. The log start may be lower than the first row.
    Cached,
}

/// Call [`EndSearch::statement`] and [`EndSearch::read`] until the search is done, which takes at most two rounds.
pub(crate) struct EndSearch<'a> {
    locator: &'a Locator,
    check: StartCheck,
    /// The logs to search in the recent time partitions, and a horizon that holds for all of them.
    known: Vec<(PartitionKey, KnownRows)>,
    horizon: Option<Horizon>,
    unknown: Vec<PartitionKey>,
    pub(crate) found: HashMap<PartitionKey, LogBounds>,
}

impl<'a> EndSearch<'a> {
    pub(super) fn new(locator: &'a Locator, partitions: &[PartitionKey], check: StartCheck) -> Self {
        let (horizon, known, unknown) = locator.known_rows(partitions);
        EndSearch { locator, check, known, horizon, unknown, found: HashMap::with_capacity(partitions.len()) }
    }

    pub(crate) fn is_done(&self) -> bool {
        self.horizon.is_none() && self.unknown.is_empty()
    }

    /// `with_epoch` adds the column `recovery_epoch`, which only a gateway's role may read.
    pub(crate) fn statement<'q>(&self, with_epoch: bool) -> Statement<'q> {
        let recent_from = self.horizon.map(|horizon| horizon.recent_from);
        let statements = self.locator.statements(Variant { recent_from, with_epoch });
        if self.horizon.is_none() {
            return statements.all_ends().bind_partitions(&self.unknown);
        }
        let statement =
            if self.check == StartCheck::Exact { statements.exact_ends() } else { statements.recent_ends() };
        let mut statement = statement.bind_partitions(self.known.iter().map(|(key, _)| key));
        for row in [|rows: LogRows| rows.last, |rows: LogRows| rows.first] {
            let rows = self.known.iter().map(|(_, known)| row(known.rows));
            let (seqs, times): (Vec<Option<i64>>, Vec<Option<Timestamp>>) =
                rows.map(|row| row.map(|row| (row.seq.get(), row.enqueued_at)).unzip()).unzip();
            statement = statement.bind(seqs).bind(times);
        }
        statement
    }

    pub(crate) fn read(&mut self, rows: &[PgRow]) -> Result<(), StoreError> {
        let (sample, new_horizon) = self.locator.observe(rows)?;
        let known: HashMap<PartitionKey, KnownRows> = self.known.drain(..).collect();
        let horizon = self.horizon.take();
        if horizon.is_none() {
            self.unknown.clear();
        }
        let mut learned = Vec::with_capacity(rows.len());
        for row in rows {
            let (key, checkpoint) = (PartitionKey::read(row)?, Checkpoint::read(row)?);
            let first = RowPosition::read(row, ["first_row_seq", "first_record_seq", "first_row_at"])?;
            let last = RowPosition::read(row, ["last_row_seq", "last_row_seq", "last_row_at"])?;
            let rows = match horizon.zip(known.get(&key)) {
                None => Some(LogRows { first, last }),
                Some((horizon, known)) => {
                    let has_last = row.try_get("has_last")?;
                    let recent = Recent { horizon, sample, check: self.check, checkpoint, has_last };
                    recent.update(known.rows, LogRows { first, last })
                }
            };
            let Some(rows) = rows else {
                self.unknown.push(key);
                continue;
            };
            self.found.insert(key, checkpoint.bounds(rows));
            let horizon = new_horizon.or(known.get(&key).map(|known| known.horizon));
            learned.extend(horizon.map(|horizon| (key, KnownRows { rows, horizon })));
        }
        self.locator.set_known_rows(learned);
        Ok(())
    }
}

/// The result of searching one log in the recent time partitions.
struct Recent {
    horizon: Horizon,
    sample: Option<Sample>,
    check: StartCheck,
    checkpoint: Checkpoint,
    /// The known last row still exists. True if it was not checked.
    has_last: bool,
}

impl Recent {
    /// `None` if only a search of all time partitions can determine the rows.
    fn update(&self, known: LogRows, found: LogRows) -> Option<LogRows> {
        self.sample.filter(|sample| sample.confirms(self.horizon))?;
        let last = match (found.last, known.last) {
            (None, Some(last)) if last.enqueued_at >= self.horizon.recent_from || !self.has_last => return None,
            (found, known) => found.or(known),
        };
        let first = match known.first {
            _ if self.checkpoint.compacted_records.is_some() => known.first,
            None if last != known.last => return None,
            Some(first) if self.check == StartCheck::Exact => {
                let start = first.first_seq.max(self.checkpoint.log_start);
                Some(found.first.filter(|row| row.first_seq <= start)?)
            }
            first => first,
        };
        Some(LogRows { first, last })
    }
}
