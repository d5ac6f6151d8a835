//! Reads the schema ID of a record's key or value, in Confluent's wire format.

use std::borrow::Cow;

use store::{KEY_SCHEMA_HEADER, SchemaRef, VALUE_SCHEMA_HEADER};
use uuid::Uuid;
use wire::batch::Record;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Part {
    Key,
    Value,
}

impl Part {
    pub fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }

    #[inline]
    pub fn of<'r>(self, record: &Record<'r>) -> Option<&'r [u8]> {
        match self {
            Self::Key => record.key,
            Self::Value => record.value,
        }
    }
}

pub enum Framing<'r> {
    Null,
    /// Neither a header nor the data has a schema ID.
    Missing,
    Found(SchemaRef, Payload<'r>),
}

pub struct Payload<'r> {
    /// The bytes after the ID in a header, which are Protobuf's message indexes.
    in_header: &'r [u8],
    data: &'r [u8],
}

impl<'r> Payload<'r> {
    /// The bytes that would follow the ID if it were in the data.
    pub fn bytes(&self) -> Cow<'r, [u8]> {
        if self.in_header.is_empty() { self.data.into() } else { [self.in_header, self.data].concat().into() }
    }
}

/// As in Confluent's deserializers, the last ID header takes precedence over a prefix of the data.
#[inline]
pub fn framing<'r>(record: &Record<'r>, part: Part) -> Framing<'r> {
    framing_of(part.of(record), record.headers.iter(), part)
}

/// The same for a record's `part` and headers.
#[inline]
pub fn framing_of<'r>(
    data: Option<&'r [u8]>,
    headers: impl Iterator<Item = (&'r [u8], Option<&'r [u8]>)>,
    part: Part,
) -> Framing<'r> {
    let header_name = match part {
        Part::Key => KEY_SCHEMA_HEADER.as_bytes(),
        Part::Value => VALUE_SCHEMA_HEADER.as_bytes(),
    };
    let Some(data) = data else { return Framing::Null };
    let header = headers.filter(|(name, _)| *name == header_name).last().and_then(|(_, value)| value);
    match (split_id(header.unwrap_or(data)), header) {
        (None, _) => Framing::Missing,
        (Some((schema, in_header)), Some(_)) => Framing::Found(schema, Payload { in_header, data }),
        (Some((schema, data)), None) => Framing::Found(schema, Payload { in_header: &[], data }),
    }
}

/// Prefixes a serialized payload with its schema ID.
pub fn with_id(id: i32, payload: &[u8]) -> Vec<u8> {
    [&[0], &id.to_be_bytes()[..], payload].concat()
}

#[inline]
fn split_id(bytes: &[u8]) -> Option<(SchemaRef, &[u8])> {
    match bytes.split_first()? {
        (0, rest) => rest.split_first_chunk().map(|(id, rest)| (SchemaRef::Id(i32::from_be_bytes(*id)), rest)),
        (1, rest) => rest.split_first_chunk().map(|(guid, rest)| (SchemaRef::Guid(Uuid::from_bytes(*guid)), rest)),
        _ => None,
    }
}
