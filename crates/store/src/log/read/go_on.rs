//! Reading on before it is asked for: while a consumer that catches up decodes what it got, Postgres reads what follows.
//!
//! Only for one that goes on where a read has ended, and from there on each time: whoever reads here and there costs nothing
//! more. What was read is kept for a moment, and for one reader.

use std::sync::Arc;

use tokio::task::JoinHandle;

use super::ahead::{KEPT, Place};
use crate::{
    error::StoreError,
    log::{
        Log,
        counters::ReadFrom,
        range::{Range, ReadLimit},
    },
    offset::Offset,
};

/// Of one read ahead, however much the consumer lets in.
const BYTES: usize = 4 * 1024 * 1024;

impl Log {
    /// What [`Log::read_range`] says, perhaps already read.
    pub(super) async fn read_on(&self, place: Place, limit: ReadLimit, end: Offset) -> Result<Range, StoreError> {
        let (reading, goes_on) = self.state.ahead.take(place);
        let read = match reading {
            // What went wrong ahead of its time is tried again.
            Some(reading) => reading.await.ok().and_then(Result::ok),
            None => None,
        };
        // What was read for a smaller answer may be nothing; a record that is larger than the limit comes alone, and only if it
        // is the first of an answer.
        let is_of_use = |range: &Range| (1..=limit.max_bytes).contains(&range.records.len());
        let read = read.filter(is_of_use);
        self.state.counters.read(if read.is_some() { ReadFrom::Ahead } else { ReadFrom::Postgres });
        let range = match read {
            Some(range) => range,
            None => self.read_range(place, limit, end).await?,
        };
        if is_of_use(&range) && range.next_offset < end {
            self.read_ahead(Place { offset: range.next_offset, ..place }, limit, end, goes_on);
        }
        Ok(range)
    }

    fn read_ahead(&self, place: Place, limit: ReadLimit, end: Offset, goes_on: bool) {
        let limit = ReadLimit { max_bytes: limit.max_bytes.min(BYTES), ..limit };
        if self.state.ahead.expect(place, limit.max_bytes, || goes_on.then(|| self.spawn_read(place, limit, end))) {
            self.spawn_expiry();
        }
    }

    /// Starts a read for the next [`Log::read_on`] at this place. A larger read is not started, because shortening it would
    /// change the response.
    pub(super) fn start_read(&self, place: Place, max_bytes: usize, end: Offset) {
        let limit = ReadLimit { max_bytes, at_least_one: false };
        if max_bytes <= BYTES && self.state.ahead.start(place, max_bytes, || Some(self.spawn_read(place, limit, end))) {
            self.spawn_expiry();
        }
    }

    fn spawn_read(&self, place: Place, limit: ReadLimit, end: Offset) -> JoinHandle<Result<Range, StoreError>> {
        let log = self.clone();
        tokio::spawn(async move { log.read_range(place, limit, end).await })
    }

    fn spawn_expiry(&self) {
        let state = Arc::clone(&self.state);
        tokio::spawn(async move {
            while state.ahead.drop_old() {
                tokio::time::sleep(KEPT).await;
            }
        });
    }
}
