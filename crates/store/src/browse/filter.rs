//! The exact test of a record. The SQL conditions in [`super::statements`] only reduce the rows that reach it.

/// The headers in which a record can have the schema ID of its key and of its value.
pub const KEY_SCHEMA_HEADER: &str = "__key_schema_id";
pub const VALUE_SCHEMA_HEADER: &str = "__value_schema_id";

/// Conditions that a record must all meet. The default matches every record.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecordFilter {
    /// The whole key. A null key never matches.
    pub key: Option<Vec<u8>>,
    /// The name of a header, and optionally its whole value.
    pub header: Option<(String, Option<Vec<u8>>)>,
    /// A byte substring of the uncompressed value. A tombstone never matches.
    pub contains: Option<Vec<u8>>,
    pub alternatives: Alternatives,
}

/// Other ways to meet each condition of a [`RecordFilter`], for a caller that makes the final test itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Alternatives {
    pub key: Option<Vec<u8>>,
    pub header_value: Option<Vec<u8>>,
    pub contains: Option<Vec<u8>>,
    /// Whether every key and value that may have a schema ID matches.
    pub schema_id: bool,
}

impl RecordFilter {
    pub(super) fn is_empty(&self) -> bool {
        self.key.is_none() && self.header.is_none() && self.contains.is_none()
    }

    /// `headers` is called once for each condition that needs them.
    pub(super) fn matches<'r, H: Iterator<Item = (&'r [u8], Option<&'r [u8]>)>>(
        &self,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: impl Fn() -> H,
    ) -> bool {
        let other = &self.alternatives;
        let is_either =
            |found: &[u8], wanted: &[u8], other: &Option<Vec<u8>>| found == wanted || other.as_deref() == Some(found);
        let has_schema_id = |data: &[u8], header: &str| {
            other.schema_id && (matches!(data, [0 | 1, ..]) || headers().any(|(name, _)| name == header.as_bytes()))
        };
        self.key.as_deref().is_none_or(|wanted| {
            key.is_some_and(|key| is_either(key, wanted, &other.key) || has_schema_id(key, KEY_SCHEMA_HEADER))
        }) && self.header.as_ref().is_none_or(|(name, wanted)| {
            headers().filter(|(key, _)| *key == name.as_bytes()).any(|(_, value)| {
                wanted
                    .as_deref()
                    .is_none_or(|wanted| value.is_some_and(|value| is_either(value, wanted, &other.header_value)))
            })
        }) && self.contains.as_deref().is_none_or(|part| {
            value.is_some_and(|value| {
                has_schema_id(value, VALUE_SCHEMA_HEADER)
                    || contains_bytes(value, part)
                    || other.contains.as_deref().is_some_and(|part| contains_bytes(value, part))
            })
        })
    }
}

/// Whether `part` is a byte substring of `value`.
#[must_use]
pub fn contains_bytes(value: &[u8], part: &[u8]) -> bool {
    // Comparing the outer bytes first avoids a call to memcmp at most positions.
    let is_part = |window: &[u8]| window.first() == part.first() && window.last() == part.last() && window == part;
    part.is_empty() || value.windows(part.len()).any(is_part)
}
