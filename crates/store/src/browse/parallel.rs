//! Divides a large search between two connections, because one PostgreSQL backend uses only one CPU.

use super::{
    page::{Capacity, Page},
    range::ScanRange,
    request::{Scan, ScanRequest, ScannedRecord},
};

/// The number of offsets from which the second connection is worth its cost.
const MIN_OFFSETS: i64 = 200_000;

/// Two requests with the same list of ranges, in each of which the other's ranges are empty.
pub(super) fn split<'a>(request: &ScanRequest<'a>) -> Option<[ScanRequest<'a>; 2]> {
    if request.filter.is_empty() || request.max_records < 2 {
        return None;
    }
    let mut halves = [0, 1].map(|_| ScanRequest {
        max_records: request.max_records / 2,
        max_bytes: request.max_bytes / 2,
        ..request.clone()
    });
    let mut offsets = [0_i64; 2];
    for (index, range) in request.ranges.iter().enumerate() {
        let smaller = usize::from(offsets[1] < offsets[0]);
        offsets[smaller] = offsets[smaller].saturating_add(range.len());
        halves[1 - smaller].ranges[index].until = range.from;
    }
    offsets.iter().all(|count| *count >= MIN_OFFSETS / 2).then_some(halves)
}

/// Combines the results of the halves of `request`, of which `first` is the first.
pub(super) fn join(request: &ScanRequest<'_>, first: &ScanRequest<'_>, scans: [Scan; 2]) -> Scan {
    let remainder = |(index, requested): (usize, &ScanRange)| scans[usize::from(requested.is_empty())].ranges[index];
    let mut ranges: Vec<ScanRange> = first.ranges.iter().enumerate().map(remainder).collect();
    let capacity = Capacity { records: request.max_records, bytes: request.max_bytes.max(1) };
    let mut page = Page::new(scans.len(), capacity);
    for (half, scan) in scans.into_iter().enumerate() {
        scan.records.into_iter().for_each(|record| page.push(half, record));
    }
    let mut records = page.into_records(request.direction);
    // Each half may have exceeded its bytes with its last record. The surplus returns to the ranges.
    let fitting = capacity.count_fitting(records.iter().map(ScannedRecord::size));
    for record in records.split_off(fitting).iter().rev() {
        let is_source = |range: &ScanRange| range.partition == record.partition && range.contains(record.offset);
        if let Some(index) = request.ranges.iter().position(is_source) {
            ranges[index].rewind_to(record.offset, request.direction);
        }
    }
    Scan { records, ranges }
}
