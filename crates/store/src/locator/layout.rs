//! The range of seqs that one log has in each time partition.

use std::{
    ops::Range,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use sqlx::{Row, postgres::PgRow};

use super::{horizon::Horizon, time_bounds::TimeBounds};
use crate::{offset::Seq, record::Timestamp};

/// Consecutive seqs of a log, and the times of their rows, which usually lie in one time partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Part {
    pub(super) seqs: Range<Seq>,
    pub(super) times: Range<Timestamp>,
}

/// Without a horizon, the parts are only hints, and every search covers all time partitions.
#[derive(Debug, Default)]
pub(crate) struct Layout {
    /// Sorted by their first seq.
    pub(super) parts: Vec<Part>,
    /// From the end of the parts through the time partition that receives new rows.
    current: Option<Range<Timestamp>>,
    /// The remaining duration of that time partition.
    pub(super) lifetime: Duration,
    pub(super) horizon: Option<Horizon>,
    /// The last read skipped offsets, so the next cannot rely on a hint.
    pub(super) has_gaps: AtomicBool,
}

/// Checks layouts for queries whose conditions do not check them.
pub(crate) struct Verifier(pub(super) Option<i64>);

impl Verifier {
    pub(crate) fn accepts(&self, layout: &Layout) -> bool {
        layout.horizon.is_some_and(|horizon| Some(horizon.token) == self.0)
    }
}

impl Layout {
    pub(super) fn read(row: &PgRow) -> Result<Layout, sqlx::Error> {
        let time = |column| row.try_get::<Option<Timestamp>, _>(column);
        let times = |column| row.try_get::<Option<Vec<Timestamp>>, _>(column).map(Option::unwrap_or_default);
        let ends = row.try_get::<Option<Vec<i64>>, _>("end_seqs")?.unwrap_or_default();
        let start = row.try_get::<Option<i64>, _>("start_seq")?.unwrap_or(1);
        let starts = ends.first().map(|end| start.min(*end)).into_iter().chain(ends.iter().copied());
        let parts = (starts.zip(&ends).zip(times("times")?.into_iter().zip(times("upper_times")?)))
            .map(|((start, end), (lower, upper))| Part { seqs: Seq::new(start)..Seq::new(*end), times: lower..upper });
        let (token, recent_from, until) = (row.try_get("token")?, time("recent_from")?, time("current_until")?);
        let current_token: Option<i64> = row.try_get("current_token")?;
        let horizon = current_token.filter(|_| current_token == token).zip(recent_from);
        Ok(Layout {
            parts: parts.collect(),
            current: recent_from.or(time("current_from")?).zip(until).map(|(from, until)| from..until),
            lifetime: Duration::from_micros(
                until.zip(time("read_at")?).map_or(0, |(until, now)| until.0.abs_diff(now.0)),
            ),
            horizon: horizon.map(|(token, recent_from)| Horizon { token, recent_from }),
            has_gaps: AtomicBool::new(false),
        })
    }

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
        let Some(horizon) = self.horizon else { return TimeBounds::ANY };
        // The first part also covers the retained records below the log start (queues.md section 7).
        let end = self.parts.first().map_or(seqs.end, |first| seqs.end.max(first.seqs.start.next()));
        let parts = || self.parts.iter().filter(|part| part.seqs.start < end && seqs.start < part.seqs.end);
        TimeBounds {
            lower: parts().map(|part| part.times.start).min().unwrap_or(Timestamp::MAX),
            upper: parts().map(|part| part.times.end).max().unwrap_or(Timestamp::MAX),
            horizon: Some(horizon),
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
