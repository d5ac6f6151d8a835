//! Searches records by their stored bytes and by the text that the console displays for them: decoded through the
//! schema registry, indented if it is JSON, and hexadecimal if it is binary.
//!
//! The scan returns every record that may match, and this module makes the final test.

use std::time::Instant;

use serde_json::Value;
use store::{Alternatives, Direction, RecordFilter, Scan, ScanRange, ScannedRecord, Topic, contains_bytes};

use super::{MAX_PAGE_BYTES, RecordQuery, TIME_SLICE, length, scan};
use crate::{
    error::Refusal,
    operations::{
        Part,
        caller::Caller,
        decode::{PageDecoder, as_text, is_json},
    },
};

/// A scan returns more records each time that some of them did not match.
const SCAN_GROWTH: usize = 8;
const MAX_SCAN_RECORDS: usize = 4_096;

/// Indentation adds whitespace only next to these characters.
const JSON_PUNCTUATION: [char; 6] = ['{', '}', '[', ']', ',', ':'];

pub(super) async fn run(
    caller: Caller<'_>,
    topic: &Topic,
    query: &RecordQuery<'_>,
    ranges: Vec<ScanRange>,
) -> Result<Scan, Refusal> {
    let [keys, values] = [Part::Key, Part::Value].map(|part| PageDecoder::new(caller, query.topic, part));
    let mut matcher = Matcher { terms: &query.filter, keys, values };
    let mut wide = RecordQuery { filter: widen(&query.filter), ..*query };
    let (mut found, mut bytes, started) = (Scan { records: Vec::new(), ranges }, 0, Instant::now());
    loop {
        let Scan { records, ranges } = scan(caller, topic, &wide, found.ranges).await?;
        found.ranges = ranges;
        let (mut records, scanned_at) = (records.into_iter(), Instant::now());
        let (mut is_full, mut has_rejected) = (false, false);
        while !is_full && let Some(record) = records.next() {
            if matcher.matches(&record).await {
                bytes += [&record.key, &record.value].into_iter().flatten().map(|data| data.len()).sum::<usize>();
                found.records.push(record);
            } else {
                has_rejected = true;
            }
            is_full = found.records.len() >= query.limit
                || bytes >= MAX_PAGE_BYTES
                || matcher.keys.is_exhausted()
                || matcher.values.is_exhausted()
                || scanned_at.elapsed() >= TIME_SLICE;
        }
        records.for_each(|untested| put_back(&mut found.ranges, &untested, query.direction()));
        if is_full || !has_rejected || length(&found.ranges) == 0 || started.elapsed() >= TIME_SLICE {
            return Ok(found);
        }
        wide.limit = wide.limit.saturating_mul(SCAN_GROWTH).min(MAX_SCAN_RECORDS);
    }
}

/// Extends the remaining range of the record's partition to include it.
fn put_back(ranges: &mut [ScanRange], record: &ScannedRecord, direction: Direction) {
    if let Some(range) = ranges.iter_mut().find(|range| range.partition == record.partition) {
        match direction {
            Direction::Forward => range.from = range.from.min(record.offset),
            Direction::Backward => range.until = range.until.max(record.offset.next()),
        }
    }
}

/// A filter that every record passes whose displayed text matches `terms`.
fn widen(terms: &RecordFilter) -> RecordFilter {
    let header_value = terms.header.as_ref().and_then(|(_, value)| value.as_deref());
    let piece =
        terms.contains.as_deref().and_then(with_whitespace).and_then(|term| {
            term.split(JSON_PUNCTUATION).map(str::trim).max_by_key(|piece| piece.len()).map(Vec::from)
        });
    let alternatives = Alternatives {
        key: terms.key.as_deref().and_then(binary_of),
        header_value: header_value.and_then(binary_of),
        contains: terms.contains.as_deref().and_then(from_hex),
        schema_id: true,
    };
    RecordFilter { contains: piece.or_else(|| terms.contains.clone()), alternatives, ..terms.clone() }
}

struct Matcher<'m> {
    terms: &'m RecordFilter,
    keys: PageDecoder<'m>,
    values: PageDecoder<'m>,
}

impl Matcher<'_> {
    /// The scan has already made the exact test of the header.
    async fn matches(&mut self, record: &ScannedRecord) -> bool {
        if let Some(term) = self.terms.key.as_deref() {
            let is_stored =
                record.key.as_deref().is_some_and(|key| key == term || binary_of(term).as_deref() == Some(key));
            if !is_stored && !decoded(&mut self.keys, record).await.is_some_and(|json| is_key(&json, term)) {
                return false;
            }
        }
        let Some((term, value)) = self.terms.contains.as_deref().zip(record.value.as_deref()) else { return true };
        if contains_bytes(value, term) {
            return true;
        }
        match (decoded(&mut self.values, record).await, as_text(value)) {
            (Some(json), _) => contains_bytes(json.as_bytes(), term) || has_indented_part(&json, term),
            (None, Some(text)) => has_indented_part(text, term) && is_json(text),
            (None, None) => from_hex(term).is_some_and(|part| contains_bytes(value, &part)),
        }
    }
}

async fn decoded(decoder: &mut PageDecoder<'_>, record: &ScannedRecord) -> Option<String> {
    decoder.decode(record).await?.result.ok().map(|(_, json)| json)
}

/// Whether the term is the whole decoded key, or the whole value of one of its fields.
fn is_key(json: &str, term: &[u8]) -> bool {
    let term = String::from_utf8_lossy(term);
    let is_scalar = |value: &Value| match value {
        Value::String(text) => *text == term,
        other => other.to_string() == term,
    };
    without_indentation(json) == without_indentation(&term)
        || serde_json::from_str::<Value>(json).is_ok_and(|key| match &key {
            Value::Object(fields) => fields.values().any(is_scalar),
            other => is_scalar(other),
        })
}

fn has_indented_part(json: &str, term: &[u8]) -> bool {
    let term = with_whitespace(term).map(without_indentation);
    term.is_some_and(|term| !term.is_empty() && without_indentation(json).contains(&term))
}

fn with_whitespace(term: &[u8]) -> Option<&str> {
    str::from_utf8(term).ok().filter(|term| term.contains(char::is_whitespace) && term.contains(JSON_PUNCTUATION))
}

fn without_indentation(text: &str) -> String {
    let pieces = text.split_inclusive(JSON_PUNCTUATION).flat_map(|piece| {
        let (body, mark) = piece.split_at(piece.trim_end_matches(JSON_PUNCTUATION).len());
        [body.trim(), mark]
    });
    pieces.collect()
}

fn from_hex(term: &[u8]) -> Option<Vec<u8>> {
    let digits: Vec<u8> = term.iter().copied().filter(|byte| *byte != b' ').collect();
    hex::decode(digits).ok().filter(|bytes| !bytes.is_empty())
}

/// The bytes that are displayed as this hexadecimal text.
fn binary_of(term: &[u8]) -> Option<Vec<u8>> {
    from_hex(term).filter(|bytes| as_text(bytes).is_none())
}
