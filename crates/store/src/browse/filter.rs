//! The exact test of a record. The SQL conditions in [`super::statements`] only reduce the rows that reach it.

/// Conditions that a record must all meet. The default matches every record.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecordFilter {
    /// The whole key. A null key never matches.
    pub key: Option<Vec<u8>>,
    /// The name of a header, and optionally its whole value.
    pub header: Option<(String, Option<Vec<u8>>)>,
    /// A byte substring of the uncompressed value. A tombstone never matches.
    pub contains: Option<Vec<u8>>,
}

impl RecordFilter {
    pub(super) fn is_empty(&self) -> bool {
        self.key.is_none() && self.header.is_none() && self.contains.is_none()
    }

    pub(super) fn matches<'r>(
        &self,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        mut headers: impl Iterator<Item = (&'r [u8], Option<&'r [u8]>)>,
    ) -> bool {
        let is_unset_or_equal = |wanted: &Option<Vec<u8>>, found: Option<&[u8]>| {
            wanted.as_deref().is_none_or(|wanted| found == Some(wanted))
        };
        is_unset_or_equal(&self.key, key)
            && self.header.as_ref().is_none_or(|(name, wanted)| {
                headers.any(|(key, value)| key == name.as_bytes() && is_unset_or_equal(wanted, value))
            })
            && self.contains.as_deref().is_none_or(|part| value.is_some_and(|value| contains(value, part)))
    }
}

fn contains(value: &[u8], part: &[u8]) -> bool {
    // Comparing the outer bytes first avoids a call to memcmp at most positions.
    let is_part = |window: &[u8]| window.first() == part.first() && window.last() == part.last() && window == part;
    part.is_empty() || value.windows(part.len()).any(is_part)
}
