//! What was read before anybody has asked for it, see `go_on.rs`.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use tokio::task::JoinHandle;

use crate::{
    error::StoreError,
    log::{Isolation, range::Range},
    offset::Offset,
    partition::PartitionKey,
};

/// Who has not come back by then does something else. No longer, since rows may be deleted meanwhile.
pub(super) const KEPT: Duration = Duration::from_secs(3);

/// Where somebody reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Place {
    pub(super) partition: PartitionKey,
    pub(super) offset: Offset,
    pub(super) isolation: Isolation,
}

/// `None`: a read has ended here, which does not yet make a reader who goes on.
pub(super) type Reading = Option<JoinHandle<Result<Range, StoreError>>>;

struct Expected {
    since: Instant,
    /// What the read may bring at the most.
    bytes: usize,
    reading: Reading,
    /// An earlier read ended at this place.
    is_sequential: bool,
}

pub(in crate::log) struct ReadAhead {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Limits all reads that are running or waiting for their consumer.
    max_bytes: usize,
    expected: HashMap<Place, Expected>,
    /// Somebody calls [`ReadAhead::drop_old`].
    is_looked_after: bool,
}

impl State {
    fn has_room(&self, bytes: usize) -> bool {
        self.expected.values().map(|expected| expected.bytes).sum::<usize>() + bytes <= self.max_bytes
    }
}

impl ReadAhead {
    pub(in crate::log) fn new(max_bytes: usize) -> Self {
        Self { state: Mutex::new(State { max_bytes, ..State::default() }) }
    }

    /// Removes the read that was started for this place, and tells whether an earlier read ended here.
    pub(super) fn take(&self, place: Place) -> (Reading, bool) {
        self.lock().expected.remove(&place).map_or((None, false), |expected| (expected.reading, expected.is_sequential))
    }

    /// Calls `read` unless this place is being read already or memory is short. Returns the same as [`ReadAhead::expect`].
    pub(super) fn start(&self, place: Place, bytes: usize, read: impl FnOnce() -> Reading) -> bool {
        let mut state = self.lock();
        let known = state.expected.get(&place);
        if known.is_some_and(|known| known.reading.is_some()) || !state.has_room(bytes) {
            return false;
        }
        let is_sequential = known.is_some();
        state.expected.insert(place, Expected { since: Instant::now(), bytes, reading: read(), is_sequential });
        !std::mem::replace(&mut state.is_looked_after, true)
    }

    /// A reader is expected, for whom `read` begins if there is room for so many bytes. `true`: the caller has to see to it
    /// that [`ReadAhead::drop_old`] is called from now on.
    pub(super) fn expect(&self, place: Place, bytes: usize, read: impl FnOnce() -> Reading) -> bool {
        let mut state = self.lock();
        let reading = if state.has_room(bytes) { read() } else { None };
        let bytes = if reading.is_some() { bytes } else { 0 };
        state.expected.insert(place, Expected { since: Instant::now(), bytes, reading, is_sequential: true });
        !std::mem::replace(&mut state.is_looked_after, true)
    }

    /// `false`: nobody is expected any more.
    pub(super) fn drop_old(&self) -> bool {
        let mut state = self.lock();
        state.expected.retain(|_, expected| expected.since.elapsed() < KEPT);
        state.is_looked_after = !state.expected.is_empty();
        state.is_looked_after
    }

    pub(in crate::log) fn clear(&self) {
        self.lock().expected.clear();
    }

    pub(in crate::log) fn forget_topic(&self, topic_id: i64) {
        self.lock().expected.retain(|place, _| place.partition.topic_id != topic_id);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // At worst something is read again.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MOST_BYTES: usize = 1_000;
    const PLACE: Place = Place {
        partition: PartitionKey { topic_id: 1, partition_id: 0 },
        offset: Offset::ZERO,
        isolation: Isolation::ReadCommitted,
    };

    #[test]
    fn one_caller_looks_after_it_until_nobody_is_expected() {
        let ahead = ReadAhead::new(MOST_BYTES);
        assert!(ahead.expect(PLACE, 0, || None));
        assert!(matches!(ahead.take(PLACE), (None, true)));
        assert!(matches!(ahead.take(PLACE), (None, false)));
        assert!(!ahead.expect(PLACE, 0, || None), "somebody does already");
        assert!(ahead.drop_old(), "not old");
        ahead.take(PLACE);
        assert!(!ahead.drop_old());
        assert!(ahead.expect(PLACE, 0, || None), "somebody new");
    }

    #[test]
    fn no_read_begins_beyond_what_may_wait() {
        let ahead = ReadAhead::new(MOST_BYTES);
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let read = || Some(runtime.spawn(async { Err(StoreError::Contended(String::new())) }));
        let at = |offset| Place { offset: Offset::new(offset), ..PLACE };
        ahead.expect(at(0), MOST_BYTES, read);
        ahead.expect(at(1), 1, read);
        assert!(matches!(ahead.take(at(1)), (None, true)));
        assert!(matches!(ahead.take(at(0)), (Some(_), true)));
        ahead.expect(at(1), 1, read);
        assert!(matches!(ahead.take(at(1)), (Some(_), true)));
        ahead.start(at(0), MOST_BYTES, read);
        ahead.start(at(1), 1, read);
        assert!(matches!(ahead.take(at(1)), (None, false)));
        assert!(matches!(ahead.take(at(0)), (Some(_), false)));
    }
}
