//! Writes a record query as a statement for the user to run, with the documented function `records`.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::json;

use super::{
    filter::RecordFilter,
    handle::Browser,
    range::{Direction, ScanRange},
};

impl Browser {
    /// A statement that selects the first `limit` matches in `ranges`. Names and search terms appear only in literals.
    #[must_use]
    pub fn as_sql(
        &self,
        topic: &str,
        ranges: &[ScanRange],
        direction: Direction,
        filter: &RecordFilter,
        limit: usize,
    ) -> String {
        let max_rows = |range: &ScanRange| match direction {
            Direction::Forward if filter.is_empty() => limit as i64,
            _ => (range.until.get() - range.from.get()).clamp(0, i32::MAX.into()),
        };
        let partitions =
            ranges.iter().map(|range| format!("({}, {}, {})", range.partition, range.from.get(), max_rows(range)));
        let mut partitions = Vec::from_iter(partitions).join(", ");
        if partitions.is_empty() {
            partitions.push_str("(0, 0, 0)");
        }
        let (function, topic) = (&self.db.tables().records, text_literal(topic));
        let conditions = conditions(filter).join("\n  AND ");
        let conditions = if conditions.is_empty() { conditions } else { format!("WHERE {conditions}\n") };
        let order = if direction == Direction::Backward { " DESC" } else { "" };
        let by_time = if ranges.len() > 1 { format!("r.\"timestamp\"{order}, ") } else { String::new() };
        format!(
            "-- Compressed batches appear with a codec and no value, and a search does not match them.\n\
             -- A search compares the stored bytes: it does not decode Avro or Protobuf.\n\
             SELECT p.partition, r.\"offset\", r.\"timestamp\", encode(r.key, 'escape') AS key,\n       \
             encode(r.value, 'escape') AS value, r.headers, r.codec\n\
             FROM (VALUES {partitions}) AS p(partition, from_offset, max_rows)\n\
             CROSS JOIN LATERAL {function}({topic}, p.partition, p.from_offset, p.max_rows) AS r\n\
             {conditions}ORDER BY {by_time}r.\"offset\"{order}\nLIMIT {limit};"
        )
    }
}

fn conditions(RecordFilter { key, header, contains, .. }: &RecordFilter) -> Vec<String> {
    let header = header.as_ref().map(|(name, value)| match value {
        Some(value) => json!([{"key": name, "v": BASE64_STANDARD.encode(value)}]),
        None => json!([{"key": name}]),
    });
    let conditions = [
        key.as_deref().map(|key| format!("r.key = {}", bytes_literal(key))),
        header.map(|header| format!("r.headers @> {}", text_literal(&header.to_string()))),
        contains.as_deref().map(|part| format!("position({} IN r.value) > 0", bytes_literal(part))),
    ];
    conditions.into_iter().flatten().collect()
}

fn bytes_literal(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if text.bytes().all(is_printable) => format!("convert_to({}, 'UTF8')", text_literal(text)),
        _ => format!("decode('{}', 'hex')", String::from_iter(bytes.iter().map(|byte| format!("{byte:02x}")))),
    }
}

fn is_printable(byte: u8) -> bool {
    (b' '..=b'~').contains(&byte)
}

/// Printable ASCII that has the same meaning in every client encoding and with any `standard_conforming_strings`.
fn text_literal(text: &str) -> String {
    if text.bytes().all(|byte| is_printable(byte) && byte != b'\\') {
        return format!("'{}'", text.replace('\'', "''"));
    }
    let escaped = text.chars().map(|one| match one {
        '\'' => "''".to_owned(),
        '\\' => r"\\".to_owned(),
        ' '..='~' => one.to_string(),
        _ => format!(r"\U{:08X}", u32::from(one)),
    });
    format!("E'{}'", String::from_iter(escaped))
}
