//! Parses the JSON text of a record.

use std::{cell::Cell, fmt};

use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

use crate::{
    error::InvalidPayload,
    limits::{MAX_JSON_PAYLOAD_BYTES, MAX_PAYLOAD_NESTING},
};

/// Estimated sizes in a `Value`, with spare capacity. An object allocates a whole B-tree node for its first member.
const ITEM_BYTES: usize = 64;
const MEMBER_BYTES: usize = 128;
const OBJECT_BYTES: usize = 512;

pub(super) fn parse(payload: &[u8]) -> Result<Value, InvalidPayload> {
    let mut deserializer = serde_json::Deserializer::from_slice(payload);
    let bytes = Cell::new(MAX_JSON_PAYLOAD_BYTES);
    let value = Allowance { levels: MAX_PAYLOAD_NESTING, bytes: &bytes }.deserialize(&mut deserializer);
    value.and_then(|value| deserializer.end().map(|()| value)).map_err(invalid)
}

/// Checks only the syntax, which serde_json does without recursion and without building the value.
pub(super) fn text(payload: &[u8]) -> Result<&str, InvalidPayload> {
    let text = str::from_utf8(payload).map_err(invalid)?;
    serde_json::from_str(text).map(|IgnoredAny| text).map_err(invalid)
}

fn invalid(error: impl fmt::Display) -> InvalidPayload {
    InvalidPayload(format!("invalid JSON: {error}"))
}

/// Reads a value within the remaining levels of nesting and bytes of memory.
///
/// `Value::deserialize` is unsuitable: it replaces an object that has serde_json's private key for raw values with the
/// JSON text in that member, so a producer could have another value validated than the one that consumers read.
#[derive(Clone, Copy)]
struct Allowance<'b> {
    levels: usize,
    bytes: &'b Cell<usize>,
}

impl Allowance<'_> {
    fn descend<E: Error>(self) -> Result<Self, E> {
        let too_deep = || E::custom(format_args!("the value is nested more than {MAX_PAYLOAD_NESTING} levels deep"));
        self.levels.checked_sub(1).map(|levels| Self { levels, ..self }).ok_or_else(too_deep)
    }

    fn spend<E: Error>(self, bytes: usize) -> Result<(), E> {
        let remaining = self.bytes.get().checked_sub(bytes);
        self.bytes.set(remaining.ok_or_else(|| E::custom("the value has too many items and members to be validated"))?);
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for Allowance<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Allowance<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let (inner, mut items) = (self.descend()?, Vec::new());
        while let Some(item) = access.next_element_seed(inner)? {
            self.spend(if items.is_empty() { 2 * ITEM_BYTES } else { ITEM_BYTES })?;
            items.push(item);
        }
        Ok(Value::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let (inner, mut members) = (self.descend()?, Map::new());
        while let Some(name) = access.next_key()? {
            self.spend(MEMBER_BYTES + if members.is_empty() { OBJECT_BYTES } else { 0 })?;
            members.insert(name, access.next_value_seed(inner)?);
        }
        Ok(Value::Object(members))
    }
}
