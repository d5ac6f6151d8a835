//! Lists the rows that may hold the next matching records of each range, without their payloads.

use std::{cmp::Reverse, collections::VecDeque, time::Instant};

use sqlx::{Row, postgres::PgRow};

use super::{
    range::{Direction, ScanRange},
    scanner::Scanner,
    session::ScanError,
};
use crate::{
    locator::TimeBounds,
    offset::{Offset, Seq},
    record::Timestamp,
};

/// In a sparse range, a window is extended to one row for this many of its offsets, up to [`MAX_EXTENSION_ROWS`].
const OFFSETS_PER_EXTENSION_ROW: usize = 64;
const MAX_EXTENSION_ROWS: usize = 256;

#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    /// The index of the range in the request.
    pub(super) range: usize,
    pub(super) seq: Seq,
    pub(super) enqueued_at: Timestamp,
    pub(super) is_batch: bool,
    /// For a batch row, an estimate for the first record in scan order.
    pub(super) timestamp: i64,
    /// The approximate stored size.
    pub(super) bytes: usize,
}

#[derive(Default)]
pub(super) struct Listing {
    /// In scan order.
    pub(super) candidates: VecDeque<Candidate>,
    /// The last offset of the window in scan order, unless the row limit may have omitted candidates.
    pub(super) complete_through: Option<Offset>,
}

/// The seqs of the rows to examine, inclusive.
struct Window {
    first: i64,
    last: i64,
    /// The last offset covered, in scan order.
    end: Offset,
}

impl Scanner<'_> {
    /// Returns a listing for each pair of a range index and a row limit. The ranges must not be empty.
    pub(super) async fn list(&mut self, wanted: &[(usize, usize)]) -> Result<Vec<Listing>, ScanError> {
        let span = (self.pace.span() / wanted.len().max(1)).max(1);
        // Without a filter, every row is a candidate, so the row limit is reached within that many offsets.
        let needed = |limit: usize| if self.filter.is_empty() { limit.min(span) } else { span };
        let (ranges, bounds): (Vec<ScanRange>, Vec<TimeBounds>) =
            wanted.iter().map(|(range, limit)| self.nearest_part(*range, needed(*limit))).unzip();
        let windows = self.locate_windows(&ranges, &bounds, span).await?;
        let max_limit = (self.pace.rows() / wanted.len().max(1)).max(1);
        let limits: Vec<i64> = wanted.iter().map(|(_, limit)| (*limit).clamp(1, max_limit) as i64).collect();
        let statement = self.statements.list_candidates(&bounds, |statement| {
            statement
                .bind(self.topic_id)
                .bind(column(&ranges, |range| range.partition))
                .bind(column(&windows, |window| window.first))
                .bind(column(&windows, |window| window.last))
                .bind(&limits)
        });
        let started = Instant::now();
        let rows = self.session.query_as_reader(statement).await?;
        let elapsed = started.elapsed();

        let mut listings: Vec<Listing> = wanted.iter().map(|_| Listing::default()).collect();
        for row in &rows {
            let index = row.try_get::<i64, _>("n")? as usize - 1;
            listings[index].candidates.push_back(read_candidate(row, wanted[index].0)?);
        }
        let is_shortened =
            |(part, (range, _)): (&ScanRange, &(usize, usize))| part.len() < self.ranges[*range].len().min(span as i64);
        let mut covered_span = !ranges.iter().zip(wanted).any(is_shortened);
        for ((listing, window), limit) in listings.iter_mut().zip(&windows).zip(limits) {
            // The statement orders each window, but SQL does not promise that a join keeps this order.
            listing.candidates.make_contiguous().sort_by_key(|row| Reverse(self.direction.priority(row.seq.get())));
            let is_complete = (listing.candidates.len() as i64) < limit;
            listing.complete_through = is_complete.then_some(window.end);
            covered_span &= is_complete || limit == max_limit as i64 && self.pace.is_row_limit_reduced();
        }
        self.pace.observe(elapsed, covered_span);
        Ok(listings)
    }

    /// The next offsets of a range, through the time partition that completes `count` of them, and their time bounds.
    fn nearest_part(&self, index: usize, count: usize) -> (ScanRange, TimeBounds) {
        let (range, layout) = (self.ranges[index], &self.layouts[index]);
        let seqs = match self.direction {
            Direction::Forward => layout.head(range.from.seq()..range.until.seq(), count),
            Direction::Backward => layout.tail(range.from.seq()..range.until.seq(), count),
        };
        // The highest offset does not survive the conversion to a seq and back.
        let convert = |seq: Seq, original: Offset| if seq == original.seq() { original } else { seq.offset() };
        let (from, until) = (convert(seqs.start, range.from), convert(seqs.end, range.until));
        (ScanRange { from, until, ..range }, layout.bounds(&seqs))
    }

    /// Runs as the gateway, because a search for the next row as the role would scan every row that a policy hides.
    async fn locate_windows(
        &mut self,
        ranges: &[ScanRange],
        bounds: &[TimeBounds],
        span: usize,
    ) -> Result<Vec<Window>, ScanError> {
        let direction = self.direction;
        let proposed_end = |range: &ScanRange| match direction {
            Direction::Forward => range.from.plus(span as i64 - 1).min(range.last()),
            Direction::Backward => range.until.plus(-(span as i64)).max(range.from),
        };
        let statement = self.statements.locate_windows(bounds, |statement| {
            statement
                .bind(self.topic_id)
                .bind(column(ranges, |range| range.partition))
                .bind(column(ranges, |range| range.from.seq().get()))
                .bind(column(ranges, |range| range.last().seq().get()))
                .bind(column(ranges, |range| proposed_end(range).seq().get()))
                .bind((span / OFFSETS_PER_EXTENSION_ROW).min(MAX_EXTENSION_ROWS) as i64)
        });
        let rows = self.session.query_as_gateway(statement).await?;
        let window = |(row, range): (&PgRow, &ScanRange)| {
            let end = Seq::new(row.try_get("window_end")?);
            let first = if direction == Direction::Forward { range.from.seq() } else { end };
            Ok(Window { first: first.get(), last: row.try_get("top_seq")?, end: end.offset() })
        };
        rows.iter().zip(ranges).map(window).collect()
    }
}

fn read_candidate(row: &PgRow, range: usize) -> Result<Candidate, sqlx::Error> {
    let base_timestamp: Option<&[u8]> = row.try_get("base_timestamp")?;
    let base_timestamp = base_timestamp.and_then(|bytes| bytes.try_into().ok()).map(i64::from_be_bytes);
    Ok(Candidate {
        range,
        seq: Seq::new(row.try_get("seq")?),
        // The binary format of timestamptz is that of bigint.
        enqueued_at: Timestamp(row.try_get_unchecked("enqueued_at")?),
        is_batch: row.try_get("is_batch")?,
        timestamp: base_timestamp.unwrap_or(row.try_get("timestamp")?),
        bytes: row.try_get::<i64, _>("bytes")? as usize,
    })
}

/// One field of each item, as an array parameter.
pub(super) fn column<T, V>(items: &[T], field: impl FnMut(&T) -> V) -> Vec<V> {
    items.iter().map(field).collect()
}
