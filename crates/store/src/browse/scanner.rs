//! The state of one scan, and the loading of its candidate rows.

use std::{sync::Arc, time::Instant};

use tokio::task::spawn_blocking;

use super::{
    candidates::{Candidate, column},
    decode::{Decoder, RowRecords, RowTarget},
    filter::RecordFilter,
    pace::Pace,
    page::{Capacity, Page},
    range::{Direction, ScanRange},
    session::{ScanError, Session},
    statements::ScanStatements,
};
use crate::{
    error::StoreError,
    locator::{Layout, Locator},
    offset::Offset,
};

pub(super) struct Scanner<'a> {
    pub(super) session: Session<'a>,
    pub(super) statements: ScanStatements,
    pub(super) pace: Pace,
    pub(super) topic_id: i64,
    pub(super) direction: Direction,
    pub(super) filter: Arc<RecordFilter>,
    /// `None` if the time slice is too long to represent.
    pub(super) deadline: Option<Instant>,
    pub(super) requested: &'a [ScanRange],
    /// The remainder of each requested range.
    pub(super) ranges: Vec<ScanRange>,
    /// The layout of each range's log.
    pub(super) layouts: Vec<Arc<Layout>>,
    pub(super) page: Page,
}

impl Scanner<'_> {
    /// Must be the first call in a transaction. Ranges without a layout are searched in all time partitions.
    pub(super) async fn discard_outdated_layouts(&mut self, locator: &Locator) -> Result<(), StoreError> {
        let verifier = self.session.verifier(locator).await?;
        self.layouts.iter_mut().filter(|layout| !verifier.accepts(layout)).for_each(|layout| *layout = Arc::default());
        Ok(())
    }

    /// The time slice does not end before the scan has made progress.
    pub(super) fn is_out_of_time(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline) && self.ranges != self.requested
    }

    pub(super) fn advance_past(&mut self, range: usize, offset: Offset) {
        self.ranges[range].advance_past(offset, self.direction);
    }

    /// The indexes of the ranges that have offsets left.
    pub(super) fn unfinished(&self) -> Vec<usize> {
        (0..self.ranges.len()).filter(|range| !self.ranges[*range].is_empty()).collect()
    }

    /// Returns the matching records of the first candidates, at least one candidate. It stops at the size limit of a
    /// statement, at `capacity` and at `deadline`. Batch rows are clipped to the remaining ranges.
    pub(super) async fn load(
        &mut self,
        candidates: &[Candidate],
        capacity: Capacity,
        deadline: Option<Instant>,
    ) -> Result<Vec<RowRecords>, ScanError> {
        let statement_capacity = Capacity { records: self.pace.rows(), bytes: self.pace.load_bytes() };
        let candidates = &candidates[..statement_capacity.count_fitting(candidates.iter().map(|row| row.bytes))];
        let targets = column(candidates, |row| RowTarget { range: self.ranges[row.range], offset: row.seq.offset() });
        let statement = self
            .statements
            .load_rows(candidates.iter().map(|row| row.enqueued_at))
            .bind(self.topic_id)
            .bind(column(&targets, |target| target.range.partition))
            .bind(column(candidates, |row| row.seq.get()))
            .bind(column(candidates, |row| row.enqueued_at));
        let rows = self.session.query_as_reader(statement).await?;
        let filter = Arc::clone(&self.filter);
        let decoder = Decoder { topic_id: self.topic_id, direction: self.direction, filter, capacity, deadline };
        let decoded = spawn_blocking(move || decoder.decode(&targets, &rows)).await;
        Ok(decoded.map_err(|error| StoreError::Other(format!("cannot decode the scanned rows: {error}")))??)
    }
}
