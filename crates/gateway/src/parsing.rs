//! Parsers with limits, for JSON and regular expressions from clients.

pub(crate) mod re2;
pub(crate) mod untrusted_json;
