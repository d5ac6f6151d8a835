//! Idempotent producers: which batch follows, which repeats, which is refused (KIP-98; the rules
//! are those of Kafka's `ProducerAppendInfo.java` and `ProducerStateEntry.java`).

use std::{
    collections::{HashMap, VecDeque},
    time::Duration,
};

use tokio::time::Instant;
use wire::batch::BatchHeader;

use crate::offset::Offset;

/// Kafka remembers this many batches of a producer (`ProducerStateEntry.NUM_BATCHES_TO_RETAIN`).
pub(super) const BATCHES_TO_RETAIN: usize = 5;

/// After this a producer does not send a batch again (Kafka: `delivery.timeout.ms`), and what comes behind it is told so.
const GIVEN_UP: Duration = Duration::from_secs(120);

/// A producer retries from its oldest batch, and has at most five in flight. If this many later batches arrive without the
/// awaited one, the producer has dropped it, or another gateway has stored it.
const MAX_OVERTAKING_BATCHES: u8 = 10;

/// Producers remembered per partition. One that falls out is read from the index again when it
/// comes back, so this only bounds memory.
const PRODUCERS_TO_RETAIN: usize = 4096;

/// What a producer's batch left behind: enough to recognise a repeat and to answer it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct StoredBatch {
    pub(super) base_sequence: i32,
    pub(super) record_count: i32,
    pub(super) base_offset: Offset,
    /// Milliseconds, if known: what a LogAppendTime topic answers again for a repeat.
    pub(super) append_time: Option<i64>,
}

impl StoredBatch {
    pub(super) fn of(batch: &BatchHeader, base_offset: Offset, append_time: Option<i64>) -> Self {
        Self { base_sequence: batch.base_sequence, record_count: batch.records_count, base_offset, append_time }
    }

    fn last_sequence(&self) -> i32 {
        advance(self.base_sequence, self.record_count - 1)
    }
}

/// Why the table may lack a producer's latest batches.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct MissingRecords {
    /// Records were deleted after its last stored batch; at most so many of its sequence numbers are affected.
    pub(super) max_deleted: i64,
    /// A recovery followed its last stored batch, and may have lost any number of records.
    pub(super) was_recovered: bool,
}

/// The newest epoch of a producer on one partition and its last batches, oldest first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ProducerEntry {
    pub(super) epoch: i16,
    next_sequence: i32,
    batches: VecDeque<StoredBatch>,
    pub(super) missing: MissingRecords,
}

impl ProducerEntry {
    pub(super) fn new(epoch: i16, newest: StoredBatch) -> Self {
        Self { batches: VecDeque::from([newest]), ..Self::expecting(epoch, advance(newest.last_sequence(), 1)) }
    }

    fn expecting(epoch: i16, next_sequence: i32) -> Self {
        Self { epoch, next_sequence, batches: VecDeque::new(), missing: MissingRecords::default() }
    }

    /// The offset after its last batch.
    pub(super) fn end_offset(&self) -> Option<Offset> {
        self.batches.back().map(|last| Offset::new(last.base_offset.get() + i64::from(last.record_count)))
    }

    /// How many sequence numbers a batch skips, if any.
    pub(super) fn skipped_by(&self, batch: &BatchHeader) -> Option<i32> {
        ahead(batch.base_sequence, if batch.producer_epoch == self.epoch { self.next_sequence } else { 0 })
    }

    pub(super) fn push_older(&mut self, stored: StoredBatch) {
        self.batches.push_front(stored);
    }

    fn push(&mut self, stored: StoredBatch) {
        if self.batches.len() == BATCHES_TO_RETAIN {
            self.batches.pop_front();
        }
        self.next_sequence = advance(stored.last_sequence(), 1);
        self.batches.push_back(stored);
        self.missing = MissingRecords::default();
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum SequenceVerdict {
    Append,
    /// A repeat of a batch that is stored: answered with its first offset, error 0.
    Duplicate(StoredBatch),
    OutOfOrder,
    /// Out of order, and the batch that belongs before it was refused for a while only: both are sent again.
    TooEarly,
    /// Out of order after a recovery: accepted if the producer retries it without an earlier batch.
    UnconfirmedGap,
    StaleEpoch,
}

/// A batch that was refused.
#[derive(Debug, Clone, Copy)]
struct Awaited {
    epoch: i16,
    base_sequence: i32,
    /// Its producer was told to try again.
    comes_again: bool,
    /// It had the verdict [`SequenceVerdict::UnconfirmedGap`].
    follows_gap: bool,
    since: Instant,
    /// The batches with the verdict [`SequenceVerdict::TooEarly`] since then.
    overtaken_by: u8,
}

impl Awaited {
    fn new(batch: &BatchHeader, comes_again: bool) -> Self {
        let (epoch, base_sequence) = (batch.producer_epoch, batch.base_sequence);
        Self { epoch, base_sequence, comes_again, follows_gap: false, since: Instant::now(), overtaken_by: 0 }
    }

    fn will_be_retried(&self) -> bool {
        self.comes_again && self.overtaken_by < MAX_OVERTAKING_BATCHES && self.since.elapsed() < GIVEN_UP
    }
}

/// The producers of one partition. A producer that is absent is unknown, not new:
/// the caller looks it up in the message table before it asks for a verdict.
#[derive(Debug, Default)]
pub(super) struct Producers {
    entries: HashMap<i64, Option<ProducerEntry>>,
    /// The first batch of a producer that was refused. While the table has no batch of the producer, that
    /// one must come first: what was sent behind it would pass for a beginning, and a repeat of it would
    /// then be out of order.
    refused: HashMap<i64, Awaited>,
}

impl Producers {
    pub(super) fn knows(&self, producer_id: i64) -> bool {
        self.entries.contains_key(&producer_id)
    }

    /// Takes what the message table says of a producer; `None` if it has no batch there.
    pub(super) fn learn(&mut self, producer_id: i64, entry: Option<ProducerEntry>) {
        let awaited = || {
            let Awaited { epoch, base_sequence: next_sequence, .. } = *self.refused.get(&producer_id)?;
            Some(ProducerEntry::expecting(epoch, next_sequence))
        };
        self.entries.insert(producer_id, entry.or_else(awaited));
    }

    /// A producer that has no batch in the table begins with sequence 0.
    pub(super) fn expect_first(&mut self, batch: &BatchHeader) {
        if let Some(entry @ None) = self.entries.get_mut(&batch.producer_id) {
            *entry = Some(ProducerEntry::expecting(batch.producer_epoch, 0));
        }
    }

    /// A batch is not answered as stored, and its producer is told to try again, or not. Call it for those of one
    /// producer in their order.
    pub(super) fn refused(&mut self, batch: &BatchHeader, comes_again: bool) {
        if batch.producer_id < 0 {
            return;
        }
        if self.entries.get(&batch.producer_id).is_some_and(Option::is_none) {
            self.entries.remove(&batch.producer_id); // to be learnt again, with this
        }
        let first = Awaited::new(batch, comes_again);
        let known = self.refused.entry(batch.producer_id).or_insert(first);
        let is_earliest = known.epoch == first.epoch && ahead(first.base_sequence, known.base_sequence).is_none();
        if known.epoch < first.epoch || is_earliest {
            *known = first;
        }
    }

    /// Records a batch with the verdict [`SequenceVerdict::UnconfirmedGap`].
    pub(super) fn await_retry(&mut self, batch: &BatchHeader) {
        self.refused.insert(batch.producer_id, Awaited { follows_gap: true, ..Awaited::new(batch, true) });
    }

    /// Records a batch with the verdict [`SequenceVerdict::TooEarly`].
    pub(super) fn count_too_early(&mut self, batch: &BatchHeader) {
        self.refused.entry(batch.producer_id).and_modify(|awaited| awaited.overtaken_by += 1);
    }

    /// A batch is in the table: none before it is waited for. Not before, or what was sent behind a refused batch
    /// would pass for a beginning when the transaction fails.
    pub(super) fn committed(&mut self, batch: &BatchHeader) {
        self.refused.remove(&batch.producer_id);
    }

    /// Bounds memory. Not to be called while a transaction is open: what it has not committed yet
    /// is known only here.
    pub(super) fn trim(&mut self) {
        if self.entries.len() > PRODUCERS_TO_RETAIN {
            self.entries.clear();
        }
        if self.refused.len() > PRODUCERS_TO_RETAIN {
            self.refused.clear();
        }
    }

    pub(super) fn forget_all(&mut self) {
        self.entries.clear();
    }

    pub(super) fn check(&self, batch: &BatchHeader) -> SequenceVerdict {
        let Some(Some(entry)) = self.entries.get(&batch.producer_id) else {
            // Kafka accepts any first sequence of a producer that it knows nothing of: its earlier
            // records may have been removed by retention.
            return SequenceVerdict::Append;
        };
        if batch.producer_epoch < entry.epoch {
            return SequenceVerdict::StaleEpoch;
        }
        if batch.producer_epoch > entry.epoch {
            return if batch.base_sequence == 0 { SequenceVerdict::Append } else { self.gap(entry, batch) };
        }
        let repeat = entry
            .batches
            .iter()
            .find(|stored| stored.base_sequence == batch.base_sequence && stored.record_count == batch.records_count);
        if let Some(stored) = repeat {
            return SequenceVerdict::Duplicate(*stored);
        }
        match batch.base_sequence == entry.next_sequence {
            true => SequenceVerdict::Append,
            false => self.gap(entry, batch),
        }
    }

    /// librdkafka answers OUT_OF_ORDER_SEQUENCE_NUMBER with a new epoch, under which it also repeats the batch before:
    /// a second time, if that one was stored after all and only its answer was lost with the connection to Postgres.
    ///
    /// A gap is accepted where the table has lost the batches before it (storage.md D6).
    fn gap(&self, entry: &ProducerEntry, batch: &BatchHeader) -> SequenceVerdict {
        let awaited = self.refused.get(&batch.producer_id);
        let awaited = awaited.filter(|first| first.epoch == batch.producer_epoch && first.will_be_retried());
        let is_first = awaited.is_none_or(|first| ahead(batch.base_sequence, first.base_sequence).is_none());
        let is_retry = awaited.is_some_and(|first| first.follows_gap && first.base_sequence == batch.base_sequence);
        match entry.skipped_by(batch).filter(|_| is_first) {
            Some(skipped) if i64::from(skipped) <= entry.missing.max_deleted => SequenceVerdict::Append,
            Some(_) if entry.missing.was_recovered && is_retry => SequenceVerdict::Append,
            Some(_) if entry.missing.was_recovered => SequenceVerdict::UnconfirmedGap,
            _ if awaited.is_some() => SequenceVerdict::TooEarly,
            _ => SequenceVerdict::OutOfOrder,
        }
    }

    pub(super) fn record(&mut self, batch: &BatchHeader, stored: StoredBatch) {
        let entry = self.entries.entry(batch.producer_id).or_default();
        match entry {
            Some(known) if known.epoch == batch.producer_epoch => known.push(stored),
            _ => *entry = Some(ProducerEntry::new(batch.producer_epoch, stored)),
        }
    }
}

/// How far a sequence number is ahead of another one, allowing for wraparound; `None` if it is not ahead.
fn ahead(sequence: i32, of: i32) -> Option<i32> {
    Some(sequence.wrapping_sub(of) & i32::MAX).filter(|distance| (1..=i32::MAX / 2).contains(distance))
}

/// Sequences run from 0 to 2147483647 and wrap to 0 (`DefaultRecordBatch.incrementSequence`).
fn advance(sequence: i32, by: i32) -> i32 {
    ((i64::from(sequence) + i64::from(by)) % (i64::from(i32::MAX) + 1)) as i32
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(producer_epoch: i16, base_sequence: i32, record_count: i32) -> BatchHeader {
        BatchHeader {
            producer_id: 7,
            producer_epoch,
            base_sequence,
            records_count: record_count,
            ..BatchHeader::default()
        }
    }

    /// Producer 7 in epoch 3 with the given (base sequence, count) batches stored.
    fn with_batches(batches: &[(i32, i32)]) -> Producers {
        let mut producers = Producers::default();
        let mut offset = 100;
        for &(base_sequence, record_count) in batches {
            producers.record(
                &header(3, base_sequence, record_count),
                StoredBatch { base_sequence, record_count, base_offset: Offset::new(offset), append_time: None },
            );
            offset += i64::from(record_count);
        }
        producers
    }

    fn with_missing(missing: MissingRecords) -> Producers {
        let mut producers = with_batches(&[(0, 10)]);
        producers.entries.get_mut(&7).unwrap().as_mut().unwrap().missing = missing;
        producers
    }

    #[test]
    fn deleted_records_explain_a_gap_of_their_size() {
        let mut producers = with_missing(MissingRecords { max_deleted: 3, was_recovered: false });
        assert_eq!(producers.check(&header(3, 13, 1)), SequenceVerdict::Append);
        assert_eq!(producers.check(&header(3, 14, 1)), SequenceVerdict::OutOfOrder);
        assert_eq!(producers.check(&header(3, 9, 1)), SequenceVerdict::OutOfOrder);
        producers.refused(&header(3, 12, 1), true);
        assert_eq!(producers.check(&header(3, 13, 1)), SequenceVerdict::TooEarly);
    }

    #[test]
    fn after_a_recovery_only_the_retried_earliest_batch_may_follow_a_gap() {
        let mut producers = with_missing(MissingRecords { max_deleted: 0, was_recovered: true });
        for sequence in [21, 20] {
            assert_eq!(producers.check(&header(3, sequence, 1)), SequenceVerdict::UnconfirmedGap);
            producers.await_retry(&header(3, sequence, 1));
        }
        assert_eq!(producers.check(&header(3, 21, 1)), SequenceVerdict::TooEarly);
        assert_eq!(producers.check(&header(3, 20, 1)), SequenceVerdict::Append);
    }

    #[test]
    fn a_batch_that_failed_permanently_is_not_awaited() {
        let mut producers = with_missing(MissingRecords { max_deleted: 0, was_recovered: true });
        producers.refused(&header(3, 20, 1), true);
        producers.refused(&header(3, 20, 1), false);
        assert_eq!(producers.check(&header(3, 21, 1)), SequenceVerdict::UnconfirmedGap);
    }

    #[test]
    fn a_batch_is_awaited_only_while_the_producer_retries_it() {
        let mut producers = with_missing(MissingRecords { max_deleted: 0, was_recovered: true });
        for later_batches in [4, 4, 4, MAX_OVERTAKING_BATCHES] {
            producers.refused(&header(3, 20, 1), true);
            for _ in 0..later_batches {
                assert_eq!(producers.check(&header(3, 21, 1)), SequenceVerdict::TooEarly);
                producers.count_too_early(&header(3, 21, 1));
            }
        }
        assert_eq!(producers.check(&header(3, 21, 1)), SequenceVerdict::UnconfirmedGap);
    }

    #[test]
    fn verdicts() {
        use SequenceVerdict::*;
        let stored = |base_sequence, record_count, base_offset| {
            Duplicate(StoredBatch {
                base_sequence,
                record_count,
                base_offset: Offset::new(base_offset),
                append_time: None,
            })
        };
        let cases = [
            // stored batches, (epoch, base sequence, count), verdict
            (vec![], (0, 17, 1), Append),
            (vec![(0, 10)], (3, 10, 5), Append),
            (vec![(0, 10)], (3, 0, 10), stored(0, 10, 100)),
            (vec![(0, 10)], (3, 0, 9), OutOfOrder),
            (vec![(0, 10)], (3, 11, 1), OutOfOrder),
            (vec![(0, 10)], (3, 9, 2), OutOfOrder),
            (vec![(0, 10)], (2, 10, 1), StaleEpoch),
            (vec![(0, 10)], (4, 0, 1), Append),
            (vec![(0, 10)], (4, 10, 1), OutOfOrder),
            // The fifth-last is still known, the sixth-last is not.
            (vec![(0, 1), (1, 1), (2, 1), (3, 1), (4, 1)], (3, 0, 1), stored(0, 1, 100)),
            (vec![(0, 1), (1, 1), (2, 1), (3, 1), (4, 1), (5, 1)], (3, 0, 1), OutOfOrder),
            (vec![(i32::MAX, 1)], (3, 0, 1), Append),
            (vec![(i32::MAX - 1, 3)], (3, 1, 1), Append),
            (vec![(i32::MAX - 1, 3)], (3, i32::MAX, 1), OutOfOrder),
        ];
        for (batches, (epoch, sequence, count), expected) in cases {
            let verdict = with_batches(&batches).check(&header(epoch, sequence, count));
            assert_eq!(verdict, expected, "{batches:?} then epoch {epoch} sequence {sequence} count {count}");
        }
    }

    #[test]
    fn behind_a_refused_batch_comes_that_batch_or_a_new_epoch() {
        use SequenceVerdict::*;
        let mut producers = Producers::default();
        for (epoch, sequence) in [(3, 0), (3, 10), (4, 0), (4, 5)] {
            producers.refused(&header(epoch, sequence, 5), false);
        }
        for (epoch, sequence, verdict) in [(4, 5, OutOfOrder), (5, 1, OutOfOrder), (4, 0, Append), (5, 0, Append)] {
            producers.forget_all();
            producers.learn(7, None);
            assert_eq!(producers.check(&header(epoch, sequence, 5)), verdict, "epoch {epoch} sequence {sequence}");
        }
        let stored = StoredBatch { base_sequence: 20, record_count: 1, base_offset: Offset::ZERO, append_time: None };
        producers.learn(7, Some(ProducerEntry::new(4, stored)));
        assert_eq!(producers.check(&header(4, 21, 5)), Append, "what the table says counts");
    }

    #[test]
    fn a_producer_that_begins_at_zero_begins_there() {
        let mut producers = Producers::default();
        producers.learn(7, None);
        producers.expect_first(&header(3, 5, 1));
        assert_eq!(producers.check(&header(3, 5, 1)), SequenceVerdict::OutOfOrder);
        assert_eq!(producers.check(&header(3, 0, 1)), SequenceVerdict::Append);
        let mut producers = with_batches(&[(0, 10)]);
        producers.expect_first(&header(3, 10, 1));
        assert_eq!(producers.check(&header(3, 10, 1)), SequenceVerdict::Append, "what the table says counts");
    }

    #[test]
    fn a_refused_batch_is_waited_for_until_it_is_committed() {
        let stored = StoredBatch { base_sequence: 0, record_count: 5, base_offset: Offset::ZERO, append_time: None };
        let (first, second) = (header(3, 0, 5), header(3, 5, 5));
        let mut producers = Producers::default();
        producers.refused(&first, true);
        producers.learn(7, None);
        producers.record(&first, stored); // placed, and the transaction fails
        producers.forget_all();
        producers.learn(7, None);
        assert_eq!(producers.check(&second), SequenceVerdict::TooEarly);
        producers.record(&first, stored);
        producers.committed(&first);
        // Long after, when retention has removed what the producer has written.
        producers.forget_all();
        producers.learn(7, None);
        assert_eq!(producers.check(&header(3, 90, 5)), SequenceVerdict::Append);
    }

    #[tokio::test(start_paused = true)]
    async fn a_refused_batch_is_not_waited_for_for_ever() {
        let mut producers = Producers::default();
        producers.refused(&header(3, 0, 5), true);
        producers.learn(7, None);
        assert_eq!(producers.check(&header(3, 5, 5)), SequenceVerdict::TooEarly);
        tokio::time::advance(GIVEN_UP).await;
        assert_eq!(producers.check(&header(3, 5, 5)), SequenceVerdict::OutOfOrder);
    }

    #[test]
    fn a_new_epoch_forgets_the_batches_of_the_old_one() {
        let mut producers = with_batches(&[(0, 10)]);
        producers.record(
            &header(4, 0, 1),
            StoredBatch { base_sequence: 0, record_count: 1, base_offset: Offset::new(110), append_time: None },
        );
        assert_eq!(producers.check(&header(4, 0, 10)), SequenceVerdict::OutOfOrder);
        assert_eq!(producers.check(&header(3, 10, 1)), SequenceVerdict::StaleEpoch);
    }
}
