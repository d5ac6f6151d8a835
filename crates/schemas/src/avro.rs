//! Avro schemas, as defined by the Avro 1.12 specification and accepted by Avro's Java parser.
//!
//! The apache-avro crate is only the reference implementation in the tests. Each module says why it does not use it.

mod comments;
mod compatibility;
mod decode;
mod defaults;
mod encode;
mod java_json;
mod layout;
mod logical;
mod name;
mod parse;
mod payload;
mod print;
mod reader;
mod strict;
mod types;

use self::{
    parse::Parser,
    print::Style,
    types::{Kind, Primitive, TypeId, Types},
};
use crate::{
    error::{Incompatibility, InvalidPayload, InvalidSchema, TooComplex, abbreviate},
    limits::Budget,
    schema::Dependency,
    transcode,
};

#[derive(Debug)]
pub(crate) struct AvroSchema {
    types: Types,
    root: TypeId,
    /// The types before this ID belong to the dependencies.
    first_own: TypeId,
}

impl AvroSchema {
    pub(crate) fn parse(text: &str, dependencies: &[Dependency<'_>]) -> Result<Self, InvalidSchema> {
        let mut parser = Parser::default();
        for Dependency { name, text } in dependencies {
            parser.parse(text).map_err(|error| InvalidSchema(format!("reference {}: {error}", excerpt(name))))?;
        }
        let first_own = parser.next_id();
        let root = parser.parse(text)?;
        let mut types = parser.finish();
        defaults::mark_usable(&mut types)?;
        Ok(Self { types, root, first_own })
    }

    pub(crate) fn canonical(&self) -> String {
        print::print(self, Style::Canonical)
    }

    pub(crate) fn normalized(&self) -> String {
        print::print(self, Style::Normalized)
    }

    pub(crate) fn formatted(&self, name: &str) -> Option<String> {
        name.eq_ignore_ascii_case("resolved").then(|| print::print(self, Style::Resolved))
    }

    pub(crate) fn check_strictly(&self) -> Result<(), InvalidSchema> {
        strict::check(self, None)
    }

    pub(crate) fn check_strictly_after(&self, previous: &Self) -> Result<(), InvalidSchema> {
        strict::check(self, Some(previous))
    }

    pub(crate) fn check_defaults(&self) -> Result<(), InvalidSchema> {
        strict::check_defaults(self)
    }

    pub(crate) fn incompatibilities(
        &self,
        writer: &Self,
        budget: &mut Budget,
    ) -> Result<Vec<Incompatibility>, TooComplex> {
        compatibility::check(self, writer, budget)
    }

    pub(crate) fn validate(&self, payload: &[u8]) -> Result<(), InvalidPayload> {
        payload::validate(self, payload)
    }

    pub(crate) fn decode(&self, payload: &[u8]) -> Result<String, InvalidPayload> {
        self.decode_as(payload, false)
    }

    pub(crate) fn decode_as(&self, payload: &[u8], uses_base64: bool) -> Result<String, InvalidPayload> {
        decode::decode(self, payload, uses_base64).map_err(|error| error.into_invalid("decode the Avro data"))
    }

    pub(crate) fn encode(&self, json: &str) -> Result<Vec<u8>, InvalidPayload> {
        let payload = transcode::parse(json).and_then(|value| encode::encode(self, &value));
        payload.map_err(|error| error.into_invalid("encode the value as Avro"))
    }

    pub(crate) fn field_names(&self) -> Vec<String> {
        let Kind::Record(record) = &self.types[self.root].kind else { return Vec::new() };
        record.fields.items.iter().map(|field| field.name.to_string()).collect()
    }

    pub(crate) fn record_name(&self, payload: &[u8]) -> Option<String> {
        Some(self.types[payload::top_level_type(self, payload)?].name()?.to_string())
    }

    /// Confluent's serializers write a top-level bytes value without its length.
    fn is_raw_bytes(&self) -> bool {
        matches!(self.types[self.root].kind, Kind::Primitive(Primitive::Bytes))
    }
}

/// The start of a piece of input, for a message.
fn excerpt(text: &str) -> String {
    abbreviate(text, 80)
}
