//! The SQL of a scan. Its text depends on the direction and on the kinds of conditions, never on their values.

use std::{
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

use super::{
    filter::{KEY_SCHEMA_HEADER, RecordFilter, VALUE_SCHEMA_HEADER},
    range::Direction,
};
use crate::{
    database::{Encoding, Statement, Tables, named, prepared},
    locator::{BindBounds, IN_ROW_BOUNDS, TimeBounds},
    record::{ENQUEUED_MS, FIRST_SEQ, HAS_RECORDS, RECORD_COLUMNS, Timestamp},
};

const IS_BATCH: &str = "m.kafka_flags & {FLAG_BATCH} <> 0";
/// A batch row, or a row with a binary key.
const HAS_NO_TEXT_KEY: &str = "m.kafka_flags & {FLAG_BINARY_KEY|FLAG_BATCH} <> 0";
const IS_ABORTED: &str = "m.kafka_flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH|FLAG_ABORTED}";

/// The `baseTimestamp` field of a batch with CreateTime. The row itself has only the highest timestamp.
const BASE_TIMESTAMP: &str = "CASE WHEN m.kafka_flags & {FLAG_LOG_APPEND_TIME|FLAG_BATCH} = {FLAG_BATCH} \
    THEN substring(m.payload FROM 28 FOR 8) END";

/// Flag 4 means that the key is in `kafka_key`, and flag 1 that it is null.
const KEY_MATCHES: &str = "CASE WHEN m.kafka_flags & {FLAG_NULL_KEY|FLAG_BINARY_KEY} <> 0 \
    THEN m.kafka_flags & {FLAG_NULL_KEY} = 0 AND coalesce(m.kafka_key, '') = ANY ($7) ELSE {text_key_matches} END";
/// Naming the collation saves a lookup for every row.
const TEXT_KEY_MATCHES: &str = "m.routing_key COLLATE \"C\" = (SELECT ($6)[1])";
const EITHER_TEXT_KEY_MATCHES: &str = "m.routing_key COLLATE \"C\" = ANY ($6)";
/// For a key that PostgreSQL might be unable to convert to the database encoding.
const CONVERTED_KEY_MATCHES: &str = "convert_to(m.routing_key, 'UTF8') = ANY ($7)";

/// `?` finds the members of an object, which SQL writers may store in place of the array.
const HEADER_MATCHES: &str = "(m.headers @> ANY ($8) OR m.headers ? $9)";
const HAS_HEADERS: &str = "m.headers IS NOT NULL";

const VALUE_MATCHES: &str =
    "m.payload_compression <> {COMPRESSION_NONE} OR position((SELECT ($10)[1]) IN m.payload) > 0";
const VALUE_MATCHES_ALTERNATIVE: &str = "position((SELECT ($10)[2]) IN m.payload) > 0";

/// A schema ID follows a first byte of 0 or 1. A key with such a prefix is not text.
const KEY_HAS_SCHEMA_ID: &str = "m.kafka_key < E'\\002'::bytea";
const VALUE_HAS_SCHEMA_ID: &str = "substring(m.payload FOR 1) < E'\\002'::bytea";

/// The whole days before today that count as recent.
const RECENT_DAYS: i64 = 2;
const DAY_MS: i64 = 24 * 60 * 60 * 1000;

struct Texts {
    locate_windows: Arc<str>,
    list_candidates: Arc<str>,
    load_rows: Arc<str>,
}

pub(super) struct ScanStatements {
    any_time: Texts,
    /// With `recent_from` as a constant, because a plan locks every time partition in it.
    recent: Texts,
    recent_from: Timestamp,
    filter: SqlFilter,
}

impl ScanStatements {
    pub(super) fn new(tables: &Tables, direction: Direction, filter: &RecordFilter, encoding: Encoding) -> Self {
        let needs_base_timestamp = direction == Direction::Forward && filter.is_empty();
        let filter = SqlFilter::new(filter, encoding);
        let (order, further, range_end, window_last) = match direction {
            Direction::Forward => ("ASC", "greatest", "r.last_seq", "w.window_end"),
            Direction::Backward => ("DESC", "least", "r.first_seq", "r.last_seq"),
        };
        let fragments = [
            ("order", order),
            ("further", further),
            ("range_end", range_end),
            ("window_last", window_last),
            ("base_timestamp", if needs_base_timestamp { BASE_TIMESTAMP } else { "NULL::bytea" }),
            ("may_match", &filter.condition),
            ("is_batch", IS_BATCH),
            ("is_aborted", IS_ABORTED),
            ("enqueued_ms", ENQUEUED_MS),
            ("first_seq", FIRST_SEQ),
            ("has_records", HAS_RECORDS),
            ("record_columns", RECORD_COLUMNS),
            ("in_row_bounds", IN_ROW_BOUNDS),
        ];
        let texts = |since: Timestamp| {
            let since = since.to_sql();
            let fragments = [&fragments[..], &[("since", since.as_str())]].concat();
            let text = |name, sql| named(sql, module_path!(), name, tables, &fragments);
            Texts {
                locate_windows: text("locate_windows", include_str!("locate_windows.sql")),
                list_candidates: text("list_candidates", include_str!("list_candidates.sql")),
                load_rows: text("load_rows", include_str!("load_rows.sql")),
            }
        };
        let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as i64;
        let recent_from = Timestamp::end_of_millisecond((now_ms / DAY_MS - RECENT_DAYS) * DAY_MS - 1);
        ScanStatements { any_time: texts(Timestamp::MIN), recent: texts(recent_from), recent_from, filter }
    }

    /// `bind_ranges` binds the parameters that precede the bounds.
    pub(super) fn locate_windows<'q>(
        &self,
        bounds: &[TimeBounds],
        bind_ranges: impl FnOnce(Statement<'q>) -> Statement<'q>,
    ) -> Statement<'q> {
        let texts = self.texts(bounds.iter().map(TimeBounds::earliest));
        bind_ranges(prepared(&texts.locate_windows)).bind_row_bounds(bounds)
    }

    /// `bind_windows` binds the parameters that precede those of the filter.
    pub(super) fn list_candidates<'q>(
        &self,
        bounds: &[TimeBounds],
        bind_windows: impl FnOnce(Statement<'q>) -> Statement<'q>,
    ) -> Statement<'q> {
        let SqlFilter { key_text, key, header_patterns, header_name, contains, .. } = &self.filter;
        let statement = bind_windows(prepared(&self.texts(bounds.iter().map(TimeBounds::earliest)).list_candidates));
        let statement = statement.bind(key_text).bind(key).bind(header_patterns).bind(header_name).bind(contains);
        statement.bind_row_bounds(bounds)
    }

    pub(super) fn load_rows<'q>(&self, times: impl Iterator<Item = Timestamp>) -> Statement<'q> {
        prepared(&self.texts(times).load_rows)
    }

    fn texts(&self, mut times: impl Iterator<Item = Timestamp>) -> &Texts {
        if times.all(|time| time >= self.recent_from) { &self.recent } else { &self.any_time }
    }
}

/// A condition that holds for every row with a matching record and for few others, and its parameters.
#[derive(Default)]
struct SqlFilter {
    condition: String,
    /// This and the other lists have the term, and any alternative.
    key_text: Vec<String>,
    key: Vec<Vec<u8>>,
    header_patterns: Vec<Value>,
    header_name: Option<String>,
    contains: Vec<Vec<u8>>,
}

impl SqlFilter {
    fn new(filter: &RecordFilter, encoding: Encoding) -> SqlFilter {
        let other = &filter.alternatives;
        let both = |term: &Option<Vec<u8>>, other: &Option<Vec<u8>>| term.iter().chain(other).cloned().collect();
        let (key, contains) = (both(&filter.key, &other.key), both(&filter.contains, &other.contains));
        let mut sql = SqlFilter { key, contains, ..SqlFilter::default() };
        // Names in Base64 and headers that are an object are not searched, because no serializer writes them.
        let or_header = |name: &str| match other.schema_id {
            true => format!(" OR m.headers @> '{}'", json!([{ "key": name }])),
            false => String::new(),
        };
        let or = |applies: bool, condition: &str| if applies { format!(" OR {condition}") } else { String::new() };
        let (mut conditions, mut key_precheck) = (Vec::new(), None);
        if filter.key.is_some() {
            let texts = sql.key.iter().filter_map(|key| str::from_utf8(key).ok()).filter(|text| !text.contains('\0'));
            sql.key_text = texts.map(str::to_owned).collect();
            let text_key_matches = match &sql.key_text[..] {
                texts if !texts.iter().all(|text| encoding.holds(text)) => CONVERTED_KEY_MATCHES,
                [_, _] => EITHER_TEXT_KEY_MATCHES,
                _ => TEXT_KEY_MATCHES,
            };
            sql.key_text.retain(|text| encoding.holds(text));
            let (prefix, header) = (or(other.schema_id, KEY_HAS_SCHEMA_ID), or_header(KEY_SCHEMA_HEADER));
            conditions
                .push(format!("({}{prefix}{header})", KEY_MATCHES.replace("{text_key_matches}", text_key_matches)));
            key_precheck = Some(format!("{text_key_matches} OR {HAS_NO_TEXT_KEY}{header}"));
        }
        if let Some((name, value)) = &filter.header {
            // The decoder derives the first two names from JSON that does not contain them.
            if name.is_empty() || name == "headers" || !encoding.holds(name) {
                conditions.push(HAS_HEADERS.to_owned());
            } else {
                sql.header_patterns = header_patterns(name, value.as_deref());
                sql.header_patterns
                    .extend(other.header_value.iter().flat_map(|value| header_patterns(name, Some(value))));
                sql.header_name = Some(name.clone());
                conditions.push(HEADER_MATCHES.to_owned());
            }
        }
        if filter.contains.is_some() {
            let alternative = or(other.contains.is_some(), VALUE_MATCHES_ALTERNATIVE);
            let (prefix, header) = (or(other.schema_id, VALUE_HAS_SCHEMA_ID), or_header(VALUE_SCHEMA_HEADER));
            conditions.push(format!("({VALUE_MATCHES}{alternative}{prefix}{header})"));
        }
        sql.condition = if conditions.is_empty() {
            "true".to_owned()
        } else {
            format!("{IS_BATCH} OR {}", conditions.join(" AND "))
        };
        // The only expression that a key search evaluates for most rows, so it has as few operators as possible.
        if let Some(precheck) = key_precheck {
            sql.condition = format!("CASE WHEN {precheck} THEN {} END", sql.condition);
        }
        sql
    }
}

/// A header array with this header contains one of the returned values.
fn header_patterns(name: &str, value: Option<&[u8]>) -> Vec<Value> {
    let pattern = |mut entry: Value| {
        if let Some(value) = value {
            entry["v"] = STANDARD.encode(value).into();
        }
        json!([entry])
    };
    // The decoder also accepts an entry that is an array of the three fields.
    vec![pattern(json!({ "key": name })), pattern(json!({ "kb": STANDARD.encode(name) })), json!([[]])]
}
