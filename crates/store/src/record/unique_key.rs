//! The record header by which a topic discards duplicates (storage.md D22).

use wire::batch::Record;

/// The topic configuration that enables the header.
pub(crate) const UNIQUE_WINDOW_MS: &str = "pgqueue.unique.window.ms";

/// Longer windows are reduced to these 100 years, so that their ends fit in PostgreSQL's timestamps.
pub(crate) const MAX_UNIQUE_WINDOW_MS: i64 = 3_155_760_000_000;

/// The value of the record's last header `pgqueue.unique.key`. A null value counts as empty.
#[must_use]
pub fn unique_key<'r>(record: &Record<'r>) -> Option<&'r [u8]> {
    let values = record.headers.iter().filter(|(key, _)| *key == b"pgqueue.unique.key");
    values.map(|(_, value)| value.unwrap_or_default()).last()
}
