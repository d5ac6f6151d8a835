//! Converts JSON to a payload, following the proto3 JSON mapping. [`decode`](super::decode) says why prost-reflect is
//! not used.

mod scalar;
mod special;

use std::collections::HashMap;

use prost::encoding::{WireType, encode_key, encode_varint};

use super::{
    descriptor::Type,
    types::{Field, Message, Types},
    well_known::{NULL_VALUE, WellKnown},
    wire,
};
use crate::{
    json_text::Json,
    limits::Budget,
    transcode::{Error, Result, check_depth, check_size},
};

/// Confluent's short form of the message indexes `[0]`.
const FIRST_MESSAGE: u8 = 0;

type Member = (String, Json);

struct Encoder<'a> {
    types: &'a Types,
    out: Vec<u8>,
    budget: Budget,
    /// The fields of the messages used so far, by message name and JSON key.
    keys: HashMap<&'a str, HashMap<String, &'a Field>>,
}

pub(super) fn encode(types: &Types, value: &Json) -> Result<Vec<u8>> {
    let first = types.top_level.first().map(|&id| &types.messages[id]).filter(|message| !message.is_map_entry);
    let message = first.ok_or_else(|| Error::new("the schema has no message"))?;
    let mut encoder = Encoder { types, out: vec![FIRST_MESSAGE], budget: Budget::default(), keys: HashMap::new() };
    encoder.message(message, value, 1)?;
    check_size(encoder.out.len())?;
    Ok(encoder.out)
}

impl<'a> Encoder<'a> {
    /// `depth` counts this message and the messages around it.
    fn message(&mut self, message: &'a Message, value: &Json, depth: usize) -> Result<()> {
        check_depth(depth)?;
        match (WellKnown::of(message), value) {
            // The decoder writes an object if the special form cannot express the value.
            (None | Some(WellKnown::Time(_) | WellKnown::FieldMask(_)), Json::Object(members)) => {
                self.members(message, members.iter(), depth)
            }
            (Some(kind), _) => self.special(kind, message, value, depth),
            (None, _) => Err(Error::expected(format_args!("an object for message {}", message.name), value)),
        }
    }

    fn members<'v>(
        &mut self,
        message: &'a Message,
        members: impl Iterator<Item = &'v Member>,
        depth: usize,
    ) -> Result<()> {
        let mut given = Vec::new();
        for (key, value) in members {
            let unknown = || Error::new(format_args!("message {} has no such field", message.name)).in_field(key);
            let field = self.find_field(message, key).ok_or_else(unknown)?;
            if *value != Json::Null || self.has_null_value(field) {
                given.push((field, key.as_str(), value));
            }
        }
        // Other serializers write fields in this order, and equal record keys must have equal bytes.
        given.sort_by_key(|(field, ..)| field.number);
        check_presence(message, &given)?;
        given
            .into_iter()
            .try_for_each(|(field, key, value)| self.field(field, value, depth).map_err(|error| error.in_field(key)))
    }

    fn find_field(&mut self, message: &'a Message, key: &str) -> Option<&'a Field> {
        let keys = self.keys.entry(&message.name).or_insert_with(|| {
            let json_names = message.fields.iter().filter_map(|field| Some((field.json_name()?, field)));
            // An original name replaces an equal JSON name of another field.
            json_names.chain(message.fields.iter().map(|field| (field.key().into_owned(), field))).collect()
        });
        keys.get(key).copied()
    }

    /// Whether `null` is a value of the field. For other fields, it means that the field is not set.
    fn has_null_value(&self, field: &Field) -> bool {
        let kind = field.message().and_then(|id| WellKnown::of(&self.types.messages[id]));
        let is_null_enum = self.types.enum_of(field).is_some_and(|of| &*of.full_name == NULL_VALUE);
        !field.is_repeated() && (is_null_enum || matches!(kind, Some(WellKnown::Value)))
    }

    fn field(&mut self, field: &Field, value: &Json, depth: usize) -> Result<()> {
        match (self.types.map_entry(field), value) {
            (Some((_, key_field, value_field)), Json::Object(members)) => members.iter().try_for_each(|member| {
                let written =
                    self.delimited(field.number, |this| this.entry(key_field, value_field, member, depth + 1));
                written.map_err(|error| error.in_field(&member.0))
            }),
            (Some(_), _) => Err(Error::expected("an object", value)),
            (None, Json::Array(items)) if field.is_repeated() => self.list(field, items, depth),
            (None, _) if field.is_repeated() => Err(Error::expected("an array", value)),
            (None, _) => self.single(field, value, depth, field.has_presence),
        }
    }

    fn entry(&mut self, key_field: &Field, value_field: &Field, (key, value): &Member, depth: usize) -> Result<()> {
        check_depth(depth)?;
        let key = match key.parse() {
            Ok(key) if key_field.kind == Type::Bool => Json::Bool(key),
            _ => Json::String(key.clone()),
        };
        self.single(key_field, &key, depth, true)?;
        self.single(value_field, value, depth, true)
    }

    fn list(&mut self, field: &Field, items: &[Json], depth: usize) -> Result<()> {
        let mut indexed = items.iter().enumerate();
        if field.is_packed && !items.is_empty() {
            return self.delimited(field.number, |this| {
                indexed.try_for_each(|(index, item)| this.scalar(field, item).map_err(|error| error.in_item(index)))
            });
        }
        indexed
            .try_for_each(|(index, item)| self.single(field, item, depth, true).map_err(|error| error.in_item(index)))
    }

    /// Writes one value with its tag. A zero scalar is omitted unless `keep_zero` is set.
    fn single(&mut self, field: &Field, value: &Json, depth: usize, keep_zero: bool) -> Result<()> {
        check_size(self.out.len())?;
        match field.message().map(|id| &self.types.messages[id]) {
            Some(message) if field.kind == Type::Group => {
                encode_key(field.number, WireType::StartGroup, &mut self.out);
                self.message(message, value, depth + 1)?;
                encode_key(field.number, WireType::EndGroup, &mut self.out);
            }
            Some(message) => self.delimited(field.number, |this| this.message(message, value, depth + 1))?,
            None => {
                let start = self.out.len();
                encode_key(field.number, wire::wire_type(field.kind), &mut self.out);
                let value_start = self.out.len();
                self.scalar(field, value)?;
                if !keep_zero && self.out[value_start..].iter().all(|&byte| byte == 0) {
                    self.out.truncate(start);
                }
            }
        }
        Ok(())
    }

    /// Writes a field whose value is the output of `write`, preceded by its length.
    fn delimited(&mut self, number: u32, write: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        encode_key(number, WireType::LengthDelimited, &mut self.out);
        let start = self.out.len();
        write(self)?;
        let mut length = Vec::new();
        encode_varint((self.out.len() - start) as u64, &mut length);
        self.out.splice(start..start, length);
        Ok(())
    }
}

/// `given` has the fields that are set, sorted by number, with their keys and values.
fn check_presence(message: &Message, given: &[(&Field, &str, &Json)]) -> Result<()> {
    if let Some(pair) = given.windows(2).find(|pair| pair[0].0.number == pair[1].0.number) {
        return Err(Error::new(format_args!("the field is already set as {}", pair[0].0.name)).in_field(pair[1].1));
    }
    let mut oneof_members = HashMap::new();
    for (field, key, _) in given {
        if let Some(other) = field.oneof.and_then(|oneof| oneof_members.insert(oneof, &field.name)) {
            let oneof = message.oneof_name(field).unwrap_or_default();
            return Err(Error::new(format_args!("oneof {oneof} already has the field {other}")).in_field(key));
        }
    }
    let is_missing = |number: &&u32| given.binary_search_by_key(*number, |(field, ..)| field.number).is_err();
    match message.required.iter().find(is_missing).and_then(|&number| message.field(number)) {
        Some(field) => Err(Error::new("the field is required but missing").in_field(&field.name)),
        None => Ok(()),
    }
}
