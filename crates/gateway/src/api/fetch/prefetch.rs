//! Starts the PostgreSQL reads of a Fetch request's next partitions while the current one is read (storage.md D13).

use std::collections::{HashMap, VecDeque};

use store::{Log, LogEnd, PartitionKey, Reader};

use crate::{
    api::side_by_side::AT_ONCE,
    fetch_session::{FetchSession, SessionPartition},
};

/// The partitions of one response that have records and are not read yet, in response order.
pub(super) struct Prefetcher<'a> {
    log: &'a Log,
    reader: Reader<'a>,
    unread: VecDeque<Unread<'a>>,
    /// How many of the first partitions in `unread` have been prefetched.
    started: usize,
}

struct Unread<'a> {
    key: PartitionKey,
    partition: &'a SessionPartition,
    end: LogEnd,
    is_compacted: bool,
}

impl<'a> Prefetcher<'a> {
    pub(super) fn new(
        log: &'a Log,
        session: &'a FetchSession,
        ends: &HashMap<PartitionKey, LogEnd>,
        reader: Reader<'a>,
    ) -> Self {
        let unread = session.due().filter_map(|(number, partition)| {
            let key = session.key(number).ok()?;
            let end = *ends.get(&key).filter(|end| partition.offset < end.readable(reader.isolation))?;
            Some(Unread { key, partition, end, is_compacted: session.topic(number).1?.config.compacted })
        });
        Self { log, reader, unread: unread.collect(), started: 0 }
    }

    /// Call this before reading `key`, with the bytes that the response can still take.
    pub(super) fn start_after(&mut self, key: PartitionKey, mut bytes_left: usize) {
        if self.unread.front().is_none_or(|next| next.key != key) {
            return;
        }
        for (position, next) in self.unread.iter().enumerate().take(AT_ONCE) {
            // A partition's limit is known in advance only if all earlier partitions can use theirs in full.
            let Some(remaining) = bytes_left.checked_sub(next.partition.max_bytes) else { break };
            bytes_left = remaining;
            if position >= self.started.max(1) {
                let SessionPartition { offset, max_bytes, .. } = *next.partition;
                self.log.prefetch(next.key, offset, max_bytes, next.end, next.is_compacted, self.reader);
                self.started = position + 1;
            }
        }
        self.unread.pop_front();
        self.started = self.started.saturating_sub(1);
    }
}
