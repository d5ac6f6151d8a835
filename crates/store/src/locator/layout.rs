//! The range of seqs that one log has in each time partition.

use std::{
    ops::Range,
    sync::atomic::{AtomicBool, Ordering},
};

use super::{
    horizon::{Horizon, Sample},
    time_bounds::TimeBounds,
};
use crate::{offset::Seq, record::Timestamp};

/// The rows of a log in one time partition. Parts overlap if a transaction was open at their boundary, or if a writer
/// set `enqueued_at`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Part {
    /// From the first record to the last.
    pub(super) seqs: Range<Seq>,
    pub(super) times: Range<Timestamp>,
}

/// Without a horizon, the parts are only hints, and every search covers all time partitions.
#[derive(Debug, Default)]
pub(crate) struct Layout {
    /// Sorted by their first seq.
    pub(super) parts: Vec<Part>,
    /// The time partition that receives new rows.
    pub(super) current: Option<Range<Timestamp>>,
    pub(super) horizon: Option<Horizon>,
    /// The last read skipped offsets, so the next cannot rely on a hint.
    pub(super) has_gaps: AtomicBool,
}

/// Checks layouts for queries whose conditions do not check them.
pub(crate) struct Verifier(pub(super) Option<Sample>);

impl Verifier {
    pub(crate) fn accepts(&self, layout: &Layout) -> bool {
        self.0.zip(layout.horizon).is_some_and(|(sample, horizon)| sample.confirms(horizon))
    }
}

impl Layout {
    /// The time partition that probably holds this record. A record found there is right, because seqs are unique.
    pub(crate) fn hint(&self, seq: Seq) -> Option<Range<Timestamp>> {
        if self.has_gaps.load(Ordering::Relaxed) {
            return None;
        }
        if self.parts.last().is_none_or(|last| last.seqs.end <= seq) {
            return self.current.clone();
        }
        let following = self.parts.partition_point(|part| part.seqs.start <= seq);
        Some(self.parts[following.checked_sub(1)?].times.clone())
    }

    pub(crate) fn set_has_gaps(&self, has_gaps: bool) {
        self.has_gaps.store(has_gaps, Ordering::Relaxed);
    }

    /// Bounds for every row that has a record in this range.
    pub(crate) fn bounds(&self, seqs: &Range<Seq>) -> TimeBounds {
        let Some(mut horizon) = self.horizon else { return TimeBounds::ANY };
        // A bound within a time partition filters rows, so a search for one row would read all those before the bound.
        if let Some(part) = self.parts.iter().rev().find(|part| part.times.contains(&horizon.recent_from)) {
            horizon.recent_from = part.times.start;
        }
        let parts = || self.parts.iter().filter(|part| part.seqs.start < seqs.end && seqs.start < part.seqs.end);
        TimeBounds {
            lower: parts().map(|part| part.times.start).min().unwrap_or(Timestamp::MAX),
            upper: parts().map(|part| part.times.end).max().unwrap_or(Timestamp::MAX),
            horizon: Some(horizon),
        }
    }

    /// The same for a range that may include retained records below the log start (queues.md section 7).
    pub(crate) fn bounds_with_retained(&self, seqs: &Range<Seq>) -> TimeBounds {
        if self.parts.first().is_some_and(|first| first.seqs.start <= seqs.start) {
            self.bounds(seqs)
        } else {
            TimeBounds::ANY
        }
    }

    /// Bounds for the first records from `seq` on.
    pub(crate) fn bounds_from(&self, seq: Seq) -> TimeBounds {
        self.bounds(&self.head(seq..Seq::MAX, 1))
    }

    /// Bounds for about `count` records before `end`.
    pub(crate) fn bounds_before(&self, end: Seq, count: usize) -> TimeBounds {
        self.bounds(&self.tail(Seq::new(0)..end, count))
    }

    /// The start of `seqs`, through the time partition in which it has covered `count` seqs.
    pub(crate) fn head(&self, seqs: Range<Seq>, count: usize) -> Range<Seq> {
        let later = self.parts.iter().filter(|part| part.seqs.end > seqs.start);
        let end = self.last_needed(later, &seqs, count).map_or(seqs.end, |part| part.seqs.end.min(seqs.end));
        seqs.start..end
    }

    /// The same from the end of `seqs`.
    pub(crate) fn tail(&self, seqs: Range<Seq>, count: usize) -> Range<Seq> {
        // Records that were appended after the lookup count too.
        let known_end = self.parts.iter().map(|part| part.seqs.end).max().unwrap_or(seqs.start);
        let appended = usize::try_from(seqs.end.get() - known_end.get()).unwrap_or(0);
        let earlier = self.parts.iter().rev().filter(|part| part.seqs.start < seqs.end);
        let last = self.last_needed(earlier, &seqs, count.saturating_sub(appended));
        last.map_or(seqs.start, |part| part.seqs.start.max(seqs.start))..seqs.end
    }

    /// `None` if all parts are needed.
    fn last_needed<'a>(
        &self,
        mut parts: impl Iterator<Item = &'a Part>,
        seqs: &Range<Seq>,
        mut count: usize,
    ) -> Option<&'a Part> {
        self.horizon?;
        let last = parts.find(|part| {
            let covered = part.seqs.end.min(seqs.end).get() - part.seqs.start.max(seqs.start).get();
            count = count.saturating_sub(usize::try_from(covered).unwrap_or(0));
            count == 0
        });
        last.filter(|_| parts.next().is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seqs(range: Range<i64>) -> Range<Seq> {
        Seq::new(range.start)..Seq::new(range.end)
    }

    /// The third part overlaps the second, and a gap precedes the fourth.
    fn layout() -> Layout {
        let part = |(day, range)| Part { seqs: seqs(range), times: Timestamp(day)..Timestamp(day + 1) };
        let horizon = Some(Horizon { token: 1, recent_from: Timestamp(3) });
        let parts = (0..).zip([1..11, 11..22, 20..31, 90..101]).map(part).collect();
        Layout { parts, current: Some(Timestamp(4)..Timestamp(5)), horizon, ..Layout::default() }
    }

    #[test]
    fn bounds_cover_every_overlapping_part() {
        let times = |range| {
            let bounds = layout().bounds(&seqs(range));
            bounds.lower.0..bounds.upper.0
        };
        assert_eq!(times(1..11), 0..1);
        assert_eq!(times(21..22), 1..3);
        assert_eq!(times(5..500), 0..4);
        assert!(times(40..90).is_empty() && times(101..500).is_empty());
        assert_eq!(Layout { horizon: None, ..layout() }.bounds(&seqs(1..2)), TimeBounds::ANY);
    }

    #[test]
    fn bounds_include_all_or_none_of_a_part() {
        let recent_from = |time| {
            let mut layout = Layout { horizon: Some(Horizon { token: 1, recent_from: Timestamp(time) }), ..layout() };
            layout.parts[3].times.end = Timestamp(10);
            layout.bounds(&seqs(1..2)).horizon.map(|horizon| horizon.recent_from.0)
        };
        assert_eq!([3, 9, 10, 11].map(recent_from), [3, 3, 10, 11].map(Some));
    }

    #[test]
    fn head_and_tail_end_at_a_part_that_completes_the_count() {
        let layout = layout();
        assert_eq!(layout.head(seqs(5..200), 6), seqs(5..11));
        assert_eq!(layout.head(seqs(5..200), 7), seqs(5..22));
        assert_eq!(layout.head(seqs(5..8), 1), seqs(5..8));
        assert_eq!(layout.head(seqs(40..200), 1), seqs(40..200));
        assert_eq!(layout.tail(seqs(1..200), 50), seqs(90..200));
        assert_eq!(layout.tail(seqs(1..101), 12), seqs(20..101));
        assert_eq!(layout.tail(seqs(1..101), 1_000), seqs(1..101));
        assert_eq!(Layout { horizon: None, ..layout }.head(seqs(5..200), 1), seqs(5..200));
    }

    #[test]
    fn a_hint_is_the_last_part_that_starts_at_or_before_the_seq() {
        let layout = layout();
        let day = |seq| layout.hint(Seq::new(seq)).map(|times| times.start.0);
        assert_eq!([0, 1, 10, 11, 20, 1_000].map(day), [None, Some(0), Some(0), Some(1), Some(2), Some(4)]);
        layout.set_has_gaps(true);
        assert_eq!(day(1), None);
    }
}
