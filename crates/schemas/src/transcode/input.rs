//! Parses the JSON text of a value that is to be encoded.

use std::str::FromStr;

use super::{Error, Result, check_size};
use crate::{
    json_text::{Extent, Json},
    limits::{MAX_JSON_PAYLOAD_BYTES, MAX_PAYLOAD_NESTING},
};

/// A level of the payload can take two levels of JSON: a union around a record, or an array around a message.
const MAX_DEPTH: usize = 2 * (MAX_PAYLOAD_NESTING + 1);

/// The estimated size of a parsed key or value, with spare capacity.
const NODE_BYTES: usize = 64;

pub(crate) fn parse(text: &str) -> Result<Json> {
    check_size(text.len())?;
    let Extent { depth, nodes } = Extent::of(text);
    if depth > MAX_DEPTH {
        return Err(Error::limit(format_args!("the JSON is nested more than {MAX_DEPTH} levels deep")));
    }
    if nodes > MAX_JSON_PAYLOAD_BYTES / NODE_BYTES {
        return Err(Error::limit("the JSON has too many items and members"));
    }
    Json::parse_unchecked(text).map_err(|error| Error::new(format_args!("invalid JSON: {error}")))
}

/// A number within the range of `T`, or the name of a value that JSON has no number for.
pub(crate) fn float<T: FromStr + Copy + Into<f64>>(value: &Json) -> Option<T> {
    match value {
        Json::Number(text) => text.parse().ok().filter(|number: &T| (*number).into().is_finite()),
        Json::String(text) if matches!(text.as_str(), "NaN" | "Infinity" | "-Infinity") => text.parse().ok(),
        _ => None,
    }
}
