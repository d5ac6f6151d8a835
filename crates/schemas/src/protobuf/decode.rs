//! Converts a payload to JSON, following the proto3 JSON mapping.
//!
//! prost-reflect has this mapping, but it follows nested `Any` values to any depth, builds the whole message in memory
//! and writes maps in random order. It also needs complete descriptors, which [`resolve`](super::resolve) avoids.

mod fields;
mod special;

use std::collections::HashMap;

use base64::{Engine, engine::general_purpose::STANDARD};

use self::fields::Fields;
use super::{
    descriptor::{Label, Type},
    types::{Field, Message, Types},
    validate,
    well_known::{NULL_VALUE, WellKnown},
    wire::{self, Reader, Value},
};
use crate::{
    limits::Budget,
    transcode::{Error, Output, Result, check_size},
};

/// The steps that a map entry counts for, because its key is stored until the map ends.
const MAP_ENTRY_STEPS: usize = 4;

struct Decoder<'a> {
    types: &'a Types,
    out: Output,
    budget: Budget,
}

pub(super) fn decode(types: &Types, payload: &[u8]) -> Result<String> {
    let (message, body) = validate::selected_message(types, payload).map_err(Error::new)?;
    let mut decoder = Decoder { types, out: Output::default(), budget: Budget::default() };
    decoder.message(message, &[Value::Bytes(body)], 1)?;
    decoder.out.finish()
}

impl Decoder<'_> {
    /// Merges the `parts` of a message. `depth` counts this message and the messages around it.
    fn message(&mut self, message: &Message, parts: &[Value<'_>], depth: usize) -> Result<()> {
        let fields = Fields::read(message, parts, depth, &mut self.budget)?;
        if let Some(kind) = WellKnown::of(message)
            && self.special(kind, message, &fields, depth)?
        {
            return Ok(());
        }
        self.out.raw("{")?;
        self.members(message, &fields, depth)?;
        self.out.raw("}")
    }

    fn members(&mut self, message: &Message, fields: &Fields<'_>, depth: usize) -> Result<()> {
        self.budget.spend(message.fields.len() / 8)?;
        for field in &message.fields {
            let values = fields.all(field.number);
            if values.is_empty() && field.label == Label::Required {
                return Err(Error::new("the field is required but missing").in_field(&field.name));
            }
            if !values.is_empty() || field.is_repeated() || !field.has_presence {
                self.out.key(&field.key())?;
                self.field(field, values, depth).map_err(|error| error.in_field(&field.name))?;
            }
        }
        Ok(())
    }

    /// Without `values`, this writes the zero value.
    fn field(&mut self, field: &Field, values: &[Value<'_>], depth: usize) -> Result<()> {
        match self.types.map_entry(field) {
            Some((entry, key, value)) => self.map(entry, key, value, values, depth + 1),
            None if field.is_repeated() => self.list(field, values, depth),
            None => self.single(field, values, depth),
        }
    }

    fn list(&mut self, field: &Field, values: &[Value<'_>], depth: usize) -> Result<()> {
        self.out.raw("[")?;
        let mut index = 0;
        let mut item = |decoder: &mut Self, value: Value<'_>| {
            decoder.out.item()?;
            index += 1;
            decoder.single(field, &[value], depth).map_err(|error| error.in_item(index - 1))
        };
        for &value in values {
            match value {
                Value::Bytes(bytes) if wire::is_numeric(field.kind) => {
                    let mut packed = Reader::new(bytes);
                    while !packed.remaining().is_empty() {
                        item(self, packed.value(wire::wire_type(field.kind)).map_err(Error::new)?)?;
                    }
                }
                _ => item(self, value)?,
            }
        }
        self.out.raw("]")
    }

    fn map(&mut self, entry: &Message, key: &Field, value: &Field, parts: &[Value<'_>], depth: usize) -> Result<()> {
        let mut keys = Vec::new();
        let mut last_parts = HashMap::new();
        for &part in parts {
            let text = key_text(key.kind, Fields::read(entry, &[part], depth, &mut self.budget)?.last(key.number))?;
            self.budget.spend(MAP_ENTRY_STEPS + text.len() / 32)?;
            // A repeated key has its first position and its last value.
            if last_parts.insert(text.clone(), part).is_none() {
                keys.push(text);
            }
        }
        self.out.raw("{")?;
        for text in &keys {
            let fields = Fields::read(entry, last_parts.get(text).copied().as_slice(), depth, &mut self.budget)?;
            self.out.key(text)?;
            self.single(value, fields.all(value.number), depth).map_err(|error| error.in_field(text))?;
        }
        self.out.raw("}")
    }

    /// The occurrences of a message are merged. For other types, the last occurrence is the value.
    fn single(&mut self, field: &Field, values: &[Value<'_>], depth: usize) -> Result<()> {
        if let Some(id) = field.message() {
            return self.message(&self.types.messages[id], values, depth + 1);
        }
        let value = values.last().copied();
        let (bits, bytes) = (bits(value), bytes(value));
        match field.kind {
            Type::Double => self.out.float(f64::from_bits(bits)),
            Type::Float => self.out.float(f32::from_bits(bits as u32)),
            Type::Bool => self.out.scalar(bits != 0),
            Type::String => self.out.scalar(text(value)?),
            Type::Bytes => self.base64(bytes),
            Type::Enum => {
                match self.types.enum_of(field).and_then(|of| Some((&*of.full_name, of.name(bits as i32)?))) {
                    Some((NULL_VALUE, _)) => self.out.raw("null"),
                    Some((_, name)) => self.out.scalar(name),
                    None => self.out.scalar(bits as i32),
                }
            }
            Type::Int64 | Type::Sint64 | Type::Sfixed64 | Type::Uint64 | Type::Fixed64 => {
                self.out.scalar(integer(field.kind, bits).to_string())
            }
            _ => self.out.scalar(integer(field.kind, bits)),
        }
    }

    fn base64(&mut self, bytes: &[u8]) -> Result<()> {
        check_size(bytes.len())?;
        self.out.scalar(STANDARD.encode(bytes))
    }
}

fn key_text(kind: Type, value: Option<Value<'_>>) -> Result<String> {
    Ok(match kind {
        Type::String => text(value)?.to_owned(),
        Type::Bool => (bits(value) != 0).to_string(),
        _ => integer(kind, bits(value)).to_string(),
    })
}

/// Like every Protobuf parser, this truncates a varint that is too large for a 32-bit type.
fn integer(kind: Type, bits: u64) -> i128 {
    match kind {
        Type::Int32 | Type::Sfixed32 => (bits as i32).into(),
        Type::Uint32 | Type::Fixed32 => (bits as u32).into(),
        Type::Sint32 => wire::decode_zigzag((bits as u32).into()).into(),
        Type::Sint64 => wire::decode_zigzag(bits).into(),
        Type::Int64 | Type::Sfixed64 => bits.cast_signed().into(),
        _ => bits.into(),
    }
}

fn bits(value: Option<Value<'_>>) -> u64 {
    match value {
        Some(Value::Varint(bits) | Value::Fixed64(bits)) => bits,
        Some(Value::Fixed32(bits)) => bits.into(),
        _ => 0,
    }
}

fn bytes(value: Option<Value<'_>>) -> &[u8] {
    if let Some(Value::Bytes(bytes)) = value { bytes } else { &[] }
}

fn text(value: Option<Value<'_>>) -> Result<&str> {
    str::from_utf8(bytes(value)).map_err(Error::new)
}
