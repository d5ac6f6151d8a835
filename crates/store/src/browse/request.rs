//! The arguments and the result of a scan.

use std::time::Duration;

use bytes::Bytes;

use super::{
    filter::RecordFilter,
    range::{Direction, ScanRange},
};
use crate::offset::Offset;

/// The arguments of [`Browser::scan`](super::Browser::scan).
#[derive(Debug, Clone)]
pub struct ScanRequest<'a> {
    pub topic_id: i64,
    /// Each range must lie between its partition's log start offset and last stable offset.
    pub ranges: Vec<ScanRange>,
    pub direction: Direction,
    pub filter: &'a RecordFilter,
    /// The maximum number of records to return; 0 counts as 1.
    pub max_records: usize,
    /// The scan ends with the record that reaches this many uncompressed bytes.
    pub max_bytes: usize,
    /// After this time, the scan returns as soon as it has advanced a range.
    pub time_slice: Duration,
    /// The maximum duration of one statement.
    pub timeout: Duration,
    /// The database role whose privileges and row security policies apply; `None` for the gateway's role.
    pub role: Option<&'a str>,
}

/// A record as a Kafka consumer receives it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScannedRecord {
    pub partition: i32,
    pub offset: Offset,
    /// Unix milliseconds.
    pub timestamp: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<(Bytes, Option<Bytes>)>,
}

/// The result of [`Browser::scan`](super::Browser::scan).
#[derive(Debug, Clone)]
pub struct Scan {
    pub records: Vec<ScannedRecord>,
    /// The remainder of each requested range, in the same order. A finished range has `from == until`.
    pub ranges: Vec<ScanRange>,
}
