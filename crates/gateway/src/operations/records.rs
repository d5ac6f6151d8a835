//! Reads and searches committed records, in steps of limited size and duration.

mod cursor;
mod search;

use std::{collections::HashMap, sync::Arc, time::Duration};

use store::{
    Direction, LogEnd, Offset, PartitionKey, RecordFilter, Scan, ScanRange, ScanRequest, ScannedRecord, Topic,
};
use wire::ErrorCode;

use super::caller::Caller;
use crate::{acl::Operation, error::Refusal};

/// The size of the records in one page, unless the first is larger.
const MAX_PAGE_BYTES: usize = 4 * 1024 * 1024;
const MIN_RANGES_TO_PRIORITIZE: usize = 5;
const MIN_OFFSETS_TO_PRIORITIZE: i64 = 1_000_000;
/// Only a page of very large records needs more than one scan.
const MAX_SCANS_FOR_SQL: usize = 16;
const TIME_SLICE: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Start {
    /// Backward from the end.
    Newest,
    Oldest,
    Offset(i64),
    /// Unix milliseconds.
    Time(i64),
    /// At the end, following new records.
    Tail,
}

#[derive(Debug)]
pub(crate) struct RecordQuery<'q> {
    pub(crate) topic: &'q str,
    pub(crate) partition: Option<i32>,
    pub(crate) start: Start,
    /// Continues the query that returned it.
    pub(crate) cursor: Option<&'q str>,
    pub(crate) limit: usize,
    pub(crate) filter: RecordFilter,
}

#[derive(Debug)]
pub(crate) struct RecordPage {
    pub(crate) records: Vec<ScannedRecord>,
    /// `None` if the query is complete.
    pub(crate) cursor: Option<String>,
    /// Numbers of offsets.
    pub(crate) scanned: i64,
    pub(crate) remaining: i64,
    /// The offsets that a tail has passed without reading them, to keep up with the producers.
    pub(crate) skipped: i64,
}

impl RecordQuery<'_> {
    pub(crate) fn is_search(&self) -> bool {
        self.filter.key.is_some() || self.filter.header.is_some() || self.filter.contains.is_some()
    }

    fn direction(&self) -> Direction {
        match self.start {
            Start::Newest => Direction::Backward,
            // It keeps the newest records if there are too many.
            Start::Tail if !self.is_search() => Direction::Backward,
            _ => Direction::Forward,
        }
    }
}

/// Returns the next page. Needs READ on the topic, and reads as the caller's database role if it has one.
pub(crate) async fn read(caller: Caller<'_>, query: &RecordQuery<'_>) -> Result<RecordPage, Refusal> {
    let (topic, ranges) = plan(caller, query).await?;
    let (next, deferred) = prioritize(&topic, query, &ranges);
    let Scan { mut records, ranges: mut left } = if query.is_search() {
        Box::pin(search::run(caller, &topic, query, next)).await?
    } else {
        scan(caller, &topic, query, next).await?
    };
    left.extend(deferred);
    let (remaining, is_tail) = (length(&left), query.start == Start::Tail);
    let scanned = length(&ranges) - remaining;
    if is_tail && !query.is_search() {
        records.reverse();
        let ends: Vec<_> = ranges.iter().map(|range| ScanRange { from: range.until, ..*range }).collect();
        return Ok(RecordPage {
            records,
            cursor: Some(cursor::encode(&topic, &ends)),
            scanned,
            remaining: 0,
            skipped: remaining,
        });
    }
    let open: Vec<_> = left.into_iter().filter(|range| is_tail || range.from < range.until).collect();
    let cursor = (is_tail || !open.is_empty()).then(|| cursor::encode(&topic, &open));
    Ok(RecordPage { records, cursor, scanned, remaining, skipped: 0 })
}

/// Separates the ranges to scan next from those that can wait. A long search for a key begins in the partitions to which
/// clients hash it. The key can also be in any other, because a producer may choose the partition.
fn prioritize(topic: &Topic, query: &RecordQuery<'_>, ranges: &[ScanRange]) -> (Vec<ScanRange>, Vec<ScanRange>) {
    let is_long = ranges.len() >= MIN_RANGES_TO_PRIORITIZE && length(ranges) >= MIN_OFFSETS_TO_PRIORITIZE;
    if let Some(key) = query.filter.key.as_deref().filter(|_| is_long && query.start != Start::Tail) {
        let likely = Topic::key_partitions(key, topic.partition_count);
        let (next, deferred): (Vec<_>, Vec<_>) = ranges.iter().partition(|range| likely.contains(&range.partition));
        if length(&next) > 0 {
            return (next, deferred);
        }
    }
    (ranges.to_vec(), Vec::new())
}

/// A statement that selects the query's records. Needs READ on the topic.
pub(crate) async fn as_sql(caller: Caller<'_>, query: &RecordQuery<'_>) -> Result<String, Refusal> {
    let start = if query.start == Start::Tail { Start::Newest } else { query.start };
    let query = &RecordQuery { start, filter: query.filter.clone(), cursor: None, ..*query };
    let (topic, mut ranges) = plan(caller, query).await?;
    if start == Start::Newest && !query.is_search() {
        // SQL reads forward, and compaction leaves gaps, so only a scan can find the oldest record of the page.
        let (mut left, mut query) = (ranges.clone(), RecordQuery { filter: RecordFilter::default(), ..*query });
        for _ in 0..MAX_SCANS_FOR_SQL {
            let scan = scan(caller, &topic, &query, left).await?;
            (left, query.limit) = (scan.ranges, query.limit.saturating_sub(scan.records.len()));
            if query.limit == 0 || length(&left) == 0 {
                break;
            }
        }
        ranges.iter_mut().zip(left).for_each(|(range, left)| range.from = left.until);
    }
    Ok(caller.shared.store.browser.as_sql(&topic.name, &ranges, query.direction(), &query.filter, query.limit))
}

/// Needs READ on the topic.
pub(super) async fn read_one(
    caller: Caller<'_>,
    topic: &str,
    partition: i32,
    offset: i64,
) -> Result<ScannedRecord, Refusal> {
    let (start, filter) = (Start::Offset(offset), RecordFilter::default());
    let query = RecordQuery { topic, partition: Some(partition), start, cursor: None, limit: 1, filter };
    let found = read(caller, &query).await?.records.pop().filter(|record| record.offset.get() == offset);
    let message = || format!("partition {partition} of topic {topic} has no readable record at offset {offset}");
    found.ok_or_else(|| Refusal::new(ErrorCode::ResourceNotFound, message()))
}

pub(super) fn partition_key(topic: &Topic, index: i32) -> Result<PartitionKey, Refusal> {
    if (0..topic.partition_count).contains(&index) {
        return Ok(PartitionKey::new(topic.id, index));
    }
    let message = format!("topic {} has no partition {index}; its last is {}", topic.name, topic.partition_count - 1);
    Err(Refusal::new(ErrorCode::UnknownTopicOrPartition, message))
}

/// The bounds of one partition or of all, in partition order.
pub(super) async fn log_ends(
    caller: Caller<'_>,
    topic: &Topic,
    partition: Option<i32>,
) -> Result<Vec<(i32, LogEnd)>, Refusal> {
    let keys = partition_keys(topic, partition)?;
    Ok(in_order(&keys, &caller.shared.store.log.look_at_ends(&keys).await?))
}

fn partition_keys(topic: &Topic, partition: Option<i32>) -> Result<Vec<PartitionKey>, Refusal> {
    Ok(match partition {
        Some(index) => vec![partition_key(topic, index)?],
        None => (0..topic.partition_count).map(|index| PartitionKey::new(topic.id, index)).collect(),
    })
}

fn in_order(keys: &[PartitionKey], ends: &HashMap<PartitionKey, LogEnd>) -> Vec<(i32, LogEnd)> {
    keys.iter().filter_map(|key| Some((key.partition_id, *ends.get(key)?))).collect()
}

/// The first offset at or after `time`, or `None` if all records are older.
pub(super) async fn offset_at(
    caller: Caller<'_>,
    key: PartitionKey,
    time: i64,
    end: LogEnd,
) -> Result<Option<Offset>, Refusal> {
    if end.start == end.high {
        return Ok(None);
    }
    Ok(caller.shared.store.log.offset_for_timestamp(key, time.max(0), end).await?.map(|found| found.offset))
}

/// Authorizes the query and returns the offsets that it has yet to scan.
async fn plan(caller: Caller<'_>, query: &RecordQuery<'_>) -> Result<(Arc<Topic>, Vec<ScanRange>), Refusal> {
    let topic = caller.topic(Operation::Read, query.topic).await?;
    let saved = query.cursor.map(|text| cursor::decode(&topic, text)).transpose()?;
    let keys = partition_keys(&topic, query.partition)?;
    let ends = caller.shared.store.log.outer_bounds(&keys).await?;
    let mut ranges = Vec::new();
    for (partition, end) in in_order(&keys, &ends) {
        let (from, until) = match (saved.as_ref().map(|saved| saved.get(&partition)), query.start) {
            (Some(Some(range)), Start::Tail) => (range.from, end.stable),
            // The partition was added after the tail began.
            (Some(None), Start::Tail) => (end.start, end.stable),
            (Some(Some(range)), _) => (range.from, range.until),
            (Some(None), _) => continue,
            (None, Start::Newest | Start::Oldest) => (end.start, end.stable),
            (None, Start::Offset(offset)) => (Offset::new(offset), end.stable),
            (None, Start::Time(time)) => {
                let key = PartitionKey::new(topic.id, partition);
                (offset_at(caller, key, time, end).await?.unwrap_or(end.stable), end.stable)
            }
            (None, Start::Tail) => (end.stable, end.stable),
        };
        let until = until.min(end.stable).max(end.start);
        ranges.push(ScanRange { partition, from: from.clamp(end.start, until), until });
    }
    Ok((topic, ranges))
}

async fn scan(
    caller: Caller<'_>,
    topic: &Topic,
    query: &RecordQuery<'_>,
    ranges: Vec<ScanRange>,
) -> Result<Scan, Refusal> {
    if length(&ranges) == 0 {
        return Ok(Scan { records: Vec::new(), ranges });
    }
    let timeout = Duration::from_millis(caller.shared.config.console.console_query_timeout_ms);
    let request = ScanRequest {
        topic_id: topic.id,
        ranges,
        direction: query.direction(),
        filter: &query.filter,
        max_records: query.limit,
        max_bytes: MAX_PAGE_BYTES,
        time_slice: TIME_SLICE.min(timeout),
        timeout,
        role: caller.session.principal().role().map(|role| &**role),
    };
    Ok(Box::pin(caller.shared.store.browser.scan(request)).await?)
}

fn length(ranges: &[ScanRange]) -> i64 {
    ranges.iter().fold(0, |sum, range| sum.saturating_add(range.until.get() - range.from.get()))
}
