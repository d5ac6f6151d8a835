//! In which time partition the rows of each log lie.
//!
//! A statement that may find its rows anywhere opens every time partition, which takes milliseconds where there are
//! hundreds (storage.md D15). Seqs rise with time, but for transactions that were open when a time partition ended, so it is
//! enough to know the first seq in each. That is a hint and no more: a row that is found is the right one, because a seq
//! is given out once, and one that is not found is looked for in all of them.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use super::statements::ReadStatements;
use crate::{database::Tables, offset::Seq, partition::PartitionKey};

/// For how long a log is read from all time partitions when a row was not where it should have been. To look up where
/// its rows are costs as much as a few such reads.
const LOOK_UP_AGAIN: Duration = Duration::from_secs(10);

/// Ranges of all logs together, of 16 bytes each. When there are more, all are forgotten.
const MOST_RANGES: usize = 1 << 21;

#[derive(Default)]
pub(in crate::log) struct SeqRanges {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    logs: HashMap<PartitionKey, Known>,
    /// Of all logs.
    ranges: usize,
    /// By the bounds in them; shared by all logs.
    statements: HashMap<String, Arc<ReadStatements>>,
}

struct Known {
    since: Instant,
    /// In order; none while they are looked up, and after a row was not where they say.
    ranges: Vec<SeqRange>,
}

/// From this seq to that of the next one.
struct SeqRange {
    first: Seq,
    statements: Arc<ReadStatements>,
}

impl SeqRanges {
    /// What reads the time partition in which the row should be; `None`: it can be in any.
    pub(super) fn statements_for(&self, partition: PartitionKey, seq: Seq) -> Option<Arc<ReadStatements>> {
        let state = self.lock();
        let ranges = &state.logs.get(&partition)?.ranges;
        let after = ranges.partition_point(|range| range.first <= seq);
        Some(Arc::clone(&ranges.get(after.checked_sub(1)?)?.statements))
    }

    /// Whether the caller is to look up the ranges of this log, and nobody else.
    pub(super) fn is_look_up_due(&self, partition: PartitionKey) -> bool {
        let mut state = self.lock();
        let is_due = state
            .logs
            .get(&partition)
            .is_none_or(|known| known.ranges.is_empty() && known.since.elapsed() >= LOOK_UP_AGAIN);
        if is_due {
            state.logs.insert(partition, Known { since: Instant::now(), ranges: Vec::new() });
        }
        is_due
    }

    /// `found`: the first seq in each time partition that has rows of the log, in order, and the bounds of that.
    pub(super) fn looked_up(&self, partition: PartitionKey, found: Vec<(Seq, String)>, tables: &Tables) {
        let mut state = self.lock();
        state.forget(|known| *known == partition);
        if state.ranges + found.len() > MOST_RANGES {
            state.forget(|_| true);
        }
        // Those of time partitions that are gone.
        state.statements.retain(|_, statements| Arc::strong_count(statements) > 1);
        let mut ranges = Vec::with_capacity(found.len());
        for (first, bounds) in found {
            let new = || Arc::new(ReadStatements::within(&bounds, tables));
            let statements = Arc::clone(state.statements.entry(bounds.clone()).or_insert_with(new));
            ranges.push(SeqRange { first, statements });
        }
        state.ranges += ranges.len();
        state.logs.insert(partition, Known { since: Instant::now(), ranges });
    }

    /// A row was not where it should have been.
    pub(super) fn were_wrong(&self, partition: PartitionKey) {
        let mut state = self.lock();
        if let Some(known) = state.logs.get_mut(&partition) {
            let wrong = std::mem::take(&mut known.ranges);
            state.ranges -= wrong.len();
        }
    }

    pub(in crate::log) fn clear(&self) {
        self.lock().forget(|_| true);
    }

    pub(in crate::log) fn forget_topic(&self, topic_id: i64) {
        self.lock().forget(|partition| partition.topic_id == topic_id);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // At worst a hint is lost.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn forget(&mut self, is_meant: impl Fn(&PartitionKey) -> bool) {
        let gone = self.logs.extract_if(|partition, _| is_meant(partition));
        self.ranges -= gone.map(|(_, known)| known.ranges.len()).sum::<usize>();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: PartitionKey = PartitionKey { topic_id: 1, partition_id: 0 };
    const OTHER: PartitionKey = PartitionKey { topic_id: 2, partition_id: 0 };

    #[test]
    fn a_row_is_in_the_last_range_that_begins_at_or_before_it() {
        let (ranges, tables) = (SeqRanges::default(), Tables::new("q", "mq").unwrap());
        let found = |firsts: [i64; 2]| firsts.map(Seq::new).into_iter().zip(["a".to_owned(), "b".to_owned()]).collect();
        let at = |log, seq| ranges.statements_for(log, Seq::new(seq));
        ranges.looked_up(LOG, found([5, 9]), &tables);
        ranges.looked_up(OTHER, found([1, 2]), &tables);
        let (a, b) = (at(OTHER, 1).unwrap(), at(OTHER, 2).unwrap());
        assert!(at(LOG, 4).is_none());
        for (seq, expected) in [(5, &a), (8, &a), (9, &b), (1_000, &b)] {
            assert!(Arc::ptr_eq(&at(LOG, seq).unwrap(), expected), "{seq}");
        }
    }

    #[test]
    fn one_caller_looks_up_and_ranges_that_were_wrong_are_not_used() {
        let (ranges, tables) = (SeqRanges::default(), Tables::new("q", "mq").unwrap());
        assert!(ranges.is_look_up_due(LOG));
        assert!(!ranges.is_look_up_due(LOG));
        ranges.looked_up(LOG, vec![(Seq::new(1), "a".to_owned())], &tables);
        ranges.were_wrong(LOG);
        assert!(ranges.statements_for(LOG, Seq::new(1)).is_none());
        assert!(!ranges.is_look_up_due(LOG), "not at once");
        ranges.looked_up(OTHER, vec![(Seq::new(1), "a".to_owned())], &tables);
        ranges.forget_topic(OTHER.topic_id);
        assert!(ranges.is_look_up_due(OTHER));
        assert_eq!(ranges.lock().ranges, 0);
    }
}
