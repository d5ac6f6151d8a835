//! A scan with a filter. The partitions take turns, because waiting for the next match of each could take a full scan.

use std::{cmp::Reverse, collections::VecDeque};

use super::{
    candidates::{Candidate, Listing},
    scanner::Scanner,
    session::ScanError,
};

/// Each range costs a few index lookups in each of its time partitions, which must remain a small part of a statement.
const RANGES_PER_TURN: usize = 32;

const ROW_LIMIT_GROWTH: usize = 4;

impl Scanner<'_> {
    pub(super) async fn search(&mut self) -> Result<(), ScanError> {
        let mut waiting = self.unfinished();
        // The order of turns does not survive a call. Starting with the longest ranges keeps any from being starved.
        waiting.sort_by_key(|range| Reverse(self.ranges[*range].len()));
        let mut waiting = VecDeque::from(waiting);
        // The candidates to list per turn. It starts low, because all of them may match.
        let mut rows = self.page.capacity.records;
        while !waiting.is_empty() && !self.page.capacity.is_exhausted() && !self.is_out_of_time() {
            let count = waiting.len().min(RANGES_PER_TURN).min(self.pace.rows());
            let turn: Vec<_> = waiting.drain(..count).map(|range| (range, rows.div_ceil(count))).collect();
            let listings = self.list(&turn).await?;
            let examined = self.examine(&turn, listings).await?;
            rows = examined.saturating_mul(ROW_LIMIT_GROWTH).max(count * 2).max(rows / 2);
            waiting.extend(turn.iter().map(|(range, _)| *range).filter(|range| !self.ranges[*range].is_empty()));
        }
        Ok(())
    }

    /// Adds the matches among the first candidates to the page, and returns the number of candidates examined.
    async fn examine(&mut self, turn: &[(usize, usize)], listings: Vec<Listing>) -> Result<usize, ScanError> {
        let candidates = self.interleave(&listings);
        let mut examined = 0;
        if !candidates.is_empty() {
            let rows = self.load(&candidates, self.page.capacity, self.deadline).await?;
            for (candidate, row) in candidates.iter().zip(rows) {
                for record in row.records {
                    // A damaged batch can claim the offsets of other rows.
                    if self.ranges[candidate.range].contains(record.offset) {
                        self.advance_past(candidate.range, record.offset);
                        self.page.push(candidate.range, record);
                    }
                }
                let Some(end) = row.complete_through else { break };
                self.advance_past(candidate.range, end);
                examined += 1;
            }
        }
        for ((range, _), listing) in turn.iter().zip(listings) {
            if let Some(end) = listing.complete_through
                && candidates[examined..].iter().all(|candidate| candidate.range != *range)
            {
                self.advance_past(*range, end);
            }
        }
        Ok(examined)
    }

    /// The first candidate of every listing, then the second of every listing, and so on.
    fn interleave(&self, listings: &[Listing]) -> Vec<Candidate> {
        let mut ranked: Vec<_> = listings.iter().flat_map(|listing| listing.candidates.iter().enumerate()).collect();
        ranked.sort_by_key(|(rank, candidate)| (*rank, Reverse(self.direction.priority(candidate.timestamp))));
        ranked.into_iter().map(|(_, candidate)| *candidate).collect()
    }
}
