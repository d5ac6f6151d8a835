//! The records that a scan has collected, and the limits on them.

use std::{
    cmp::Reverse,
    collections::{BinaryHeap, VecDeque},
};

use bytes::Bytes;

use super::{range::Direction, request::ScannedRecord};

/// The records and bytes that may still be added. The last record may exceed the bytes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Capacity {
    pub(super) records: usize,
    pub(super) bytes: usize,
}

impl Capacity {
    pub(super) fn is_exhausted(self) -> bool {
        self.records == 0 || self.bytes == 0
    }

    /// The number of leading items with these sizes that can be added.
    pub(super) fn count_fitting(mut self, sizes: impl Iterator<Item = usize>) -> usize {
        let fitting = sizes.take_while(|bytes| {
            let fits = !self.is_exhausted();
            self.consume(*bytes);
            fits
        });
        fitting.count()
    }

    pub(super) fn consume(&mut self, bytes: usize) {
        self.records = self.records.saturating_sub(1);
        self.bytes = self.bytes.saturating_sub(bytes);
    }
}

/// Includes the memory of each header entry, because a record can have a great many empty headers.
pub(super) fn record_size<'r>(
    key: Option<&[u8]>,
    value: Option<&[u8]>,
    headers: impl Iterator<Item = (&'r [u8], Option<&'r [u8]>)>,
) -> usize {
    let len = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
    let headers = headers.map(|(key, value)| size_of::<(Bytes, Option<Bytes>)>() + key.len() + len(value));
    len(key) + len(value) + headers.sum::<usize>()
}

impl ScannedRecord {
    pub(super) fn size(&self) -> usize {
        let headers = self.headers.iter().map(|(key, value)| (&key[..], value.as_deref()));
        record_size(self.key.as_deref(), self.value.as_deref(), headers)
    }
}

pub(super) struct Page {
    /// The records of each range, in scan order.
    by_range: Vec<VecDeque<ScannedRecord>>,
    pub(super) capacity: Capacity,
}

impl Page {
    pub(super) fn new(ranges: usize, capacity: Capacity) -> Page {
        Page { by_range: vec![VecDeque::new(); ranges], capacity }
    }

    pub(super) fn push(&mut self, range: usize, record: ScannedRecord) {
        self.capacity.consume(record.size());
        self.by_range[range].push_back(record);
    }

    /// Merges the ranges by timestamp, and keeps the offset order within each.
    pub(super) fn into_records(mut self, direction: Direction) -> Vec<ScannedRecord> {
        let head = |range: usize, queue: &VecDeque<ScannedRecord>| {
            queue.front().map(|record| (direction.priority(record.timestamp), Reverse(range)))
        };
        let mut heads: BinaryHeap<_> =
            self.by_range.iter().enumerate().filter_map(|(range, queue)| head(range, queue)).collect();
        let mut records = Vec::new();
        while let Some((_, Reverse(range))) = heads.pop() {
            records.extend(self.by_range[range].pop_front());
            heads.extend(head(range, &self.by_range[range]));
        }
        records
    }
}
