//! A JSON document that preserves the order of keys and the digits of numbers, which `serde_json::Value` does not.

use std::{collections::HashMap, fmt};

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::{Value, value::RawValue};

use crate::{error::InvalidSchema, limits::MAX_NESTING};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Json {
    Null,
    Bool(bool),
    /// The number as it was written.
    Number(String),
    String(String),
    Array(Vec<Json>),
    /// A repeated key has its first position and its last value.
    Object(Vec<(String, Json)>),
}

impl Json {
    pub(crate) fn parse(text: &str) -> Result<Self, InvalidSchema> {
        let raw = serde_json::from_str(text).map_err(invalid)?;
        if Extent::of(text).depth > MAX_NESTING {
            return Err(InvalidSchema(format!("the schema is nested more than {MAX_NESTING} levels deep")));
        }
        Self::from_raw(raw).map_err(invalid)
    }

    /// Recurses to any depth, so the caller must have checked the [`Extent`].
    pub(crate) fn parse_unchecked(text: &str) -> serde_json::Result<Self> {
        Self::from_raw(serde_json::from_str(text)?)
    }

    fn from_raw(raw: &RawValue) -> serde_json::Result<Self> {
        let text = raw.get();
        Ok(match text.as_bytes().first() {
            Some(b'{') => {
                let Members(members) = serde_json::from_str(text)?;
                let members = members.into_iter().map(|(key, value)| Ok((key, Self::from_raw(value)?)));
                Self::Object(members.collect::<serde_json::Result<_>>()?)
            }
            Some(b'[') => {
                let items: Vec<&RawValue> = serde_json::from_str(text)?;
                Self::Array(items.into_iter().map(Self::from_raw).collect::<serde_json::Result<_>>()?)
            }
            Some(b'"') => Self::String(serde_json::from_str(text)?),
            Some(b'n') => Self::Null,
            Some(first @ (b't' | b'f')) => Self::Bool(*first == b't'),
            // Parsing rejects a number that is out of range.
            _ => text.parse::<serde_json::Number>().map(|_| Self::Number(text.to_owned()))?,
        })
    }

    pub(crate) fn to_value(&self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::Bool(value) => Value::Bool(*value),
            Self::Number(text) => text.parse().map_or(Value::Null, Value::Number),
            Self::String(text) => Value::String(text.clone()),
            Self::Array(items) => items.iter().map(Self::to_value).collect(),
            Self::Object(members) => members.iter().map(|(key, value)| (key.clone(), value.to_value())).collect(),
        }
    }

    /// Sorts the keys of every object.
    pub(crate) fn sort_keys(&mut self) {
        match self {
            Self::Array(items) => items.iter_mut().for_each(Self::sort_keys),
            Self::Object(members) => {
                members.sort_by(|a, b| a.0.cmp(&b.0));
                members.iter_mut().for_each(|(_, value)| value.sort_keys());
            }
            _ => {}
        }
    }
}

/// Writes the document without whitespace.
impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted = |text: &str| serde_json::to_string(text).map_err(|_| fmt::Error);
        let separator = |index: usize| if index == 0 { "" } else { "," };
        match self {
            Self::Null => f.write_str("null"),
            Self::Bool(value) => write!(f, "{value}"),
            Self::Number(text) => f.write_str(text),
            Self::String(text) => f.write_str(&quoted(text)?),
            Self::Array(items) => {
                f.write_str("[")?;
                for (index, item) in items.iter().enumerate() {
                    write!(f, "{}{item}", separator(index))?;
                }
                f.write_str("]")
            }
            Self::Object(members) => {
                f.write_str("{")?;
                for (index, (key, value)) in members.iter().enumerate() {
                    write!(f, "{}{}:{value}", separator(index), quoted(key)?)?;
                }
                f.write_str("}")
            }
        }
    }
}

fn invalid(error: serde_json::Error) -> InvalidSchema {
    InvalidSchema(format!("invalid JSON: {error}"))
}

/// The size of a document, measured without parsing it.
pub(crate) struct Extent {
    /// The deepest nesting of objects and arrays.
    pub(crate) depth: usize,
    /// An upper bound on the number of keys and values.
    pub(crate) nodes: usize,
}

impl Extent {
    pub(crate) fn of(text: &str) -> Self {
        let mut extent = Self { depth: 0, nodes: 1 };
        let (mut depth, mut in_string, mut escaped) = (0usize, false, false);
        for byte in text.bytes() {
            match byte {
                _ if escaped => escaped = false,
                b'\\' => escaped = true,
                b'"' => in_string = !in_string,
                _ if in_string => {}
                b'{' | b'[' => {
                    depth += 1;
                    extent = Self { depth: extent.depth.max(depth), nodes: extent.nodes + 1 };
                }
                b'}' | b']' => depth = depth.saturating_sub(1),
                b',' | b':' => extent.nodes += 1,
                _ => {}
            }
        }
        extent
    }
}

struct Members<'a>(Vec<(String, &'a RawValue)>);

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Members(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Members<'de> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        let mut positions = HashMap::new();
        while let Some((key, value)) = map.next_entry::<String, &RawValue>()? {
            let position = *positions.entry(key.clone()).or_insert(self.0.len());
            match self.0.get_mut(position) {
                Some(member) => member.1 = value,
                None => self.0.push((key, value)),
            }
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_and_digits_are_preserved() {
        let text = r#"{ "b": [1.50, 123456789012345678901234567890, null], "a": {"é\n": true}, "c": 1, "c": "]" }"#;
        let mut json = Json::parse(text).unwrap();
        assert_eq!(json.to_string(), r#"{"b":[1.50,123456789012345678901234567890,null],"a":{"é\n":true},"c":"]"}"#);
        json.sort_keys();
        assert!(json.to_string().starts_with(r#"{"a":"#));
    }

    #[test]
    fn nesting_is_limited() {
        let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
        assert!(Json::parse(&nested(MAX_NESTING)).is_ok());
        assert!(Json::parse(&nested(1_000_000)).unwrap_err().0.contains("nested"));
    }
}
