//! Converts JSON to a value in Avro's binary encoding.

mod scalar;
mod union;

use super::{
    AvroSchema,
    name::lookup_steps,
    types::{Field, Kind, Record, Type, TypeId, Types},
};
use crate::{
    json_text::Json,
    limits::Budget,
    transcode::{Error, Result, check_depth, check_size},
};

struct Encoder<'a> {
    types: &'a Types,
    out: Vec<u8>,
    /// Nested unions and nested defaults can both take exponential time.
    budget: Budget,
    /// Whether the value is part of a default. A default has the form of the underlying type, even for a logical type.
    in_default: bool,
}

pub(super) fn encode(schema: &AvroSchema, value: &Json) -> Result<Vec<u8>> {
    let mut encoder = Encoder { types: &schema.types, out: Vec::new(), budget: Budget::default(), in_default: false };
    if schema.is_raw_bytes() {
        let root = &schema.types[schema.root];
        return encoder.bytes_of(root, value).ok_or_else(|| Error::expected(scalar::expectation(root), value));
    }
    encoder.value(schema.root, value, 0)?;
    Ok(encoder.out)
}

impl Encoder<'_> {
    /// `depth` is the number of records, arrays and maps around the value.
    fn value(&mut self, id: TypeId, value: &Json, depth: usize) -> Result<()> {
        check_depth(depth)?;
        self.budget.spend(if let Json::String(text) | Json::Number(text) = value { lookup_steps(text) } else { 1 })?;
        let current = &self.types[id];
        match (&current.kind, value) {
            (Kind::Union(branches), _) => self.union(branches, value, depth),
            (Kind::Record(record), Json::Object(members)) => self.record(current, record, members, depth + 1),
            (Kind::Array(item_type), Json::Array(items)) => self.block(items, |encoder, index, item| {
                encoder.value(*item_type, item, depth + 1).map_err(|error| error.in_item(index))
            }),
            (Kind::Map(value_type), Json::Object(members)) => self.block(members, |encoder, _, (key, value)| {
                encoder.budget.spend(lookup_steps(key))?;
                encoder.write_with_length(key.as_bytes())?;
                encoder.value(*value_type, value, depth + 1).map_err(|error| error.in_field(key))
            }),
            _ => {
                let written = self.scalar(current, value);
                written.unwrap_or_else(|| Err(Error::expected(scalar::expectation(current), value)))
            }
        }
    }

    fn record(&mut self, of: &Type, record: &Record, members: &[(String, Json)], depth: usize) -> Result<()> {
        self.budget.spend(record.fields.items.len() / 8)?;
        let mut values = vec![None; record.fields.items.len()];
        for (key, value) in members {
            self.budget.spend(lookup_steps(key))?;
            match record.fields.position(key) {
                Some(position) => values[position] = Some(value),
                // Java ignores unknown keys in a default.
                None if self.in_default => {}
                None => return Err(Error::new(format_args!("{} has no such field", of.describe())).in_field(key)),
            }
        }
        record.fields.items.iter().zip(values).try_for_each(|(field, value)| {
            let written = match value {
                Some(value) => self.value(field.type_id, value, depth),
                None => self.default(field, depth),
            };
            written.map_err(|error| error.in_field(&field.name))
        })
    }

    fn default(&mut self, field: &Field, depth: usize) -> Result<()> {
        let Some(default) = field.default.as_ref().filter(|_| field.has_usable_default) else {
            let reason = if field.default.is_some() { "its default is invalid" } else { "has no default" };
            let expected = self.expectation(field.type_id);
            return Err(Error::new(format_args!("the field is missing and {reason}; expected {expected}")));
        };
        let outer = std::mem::replace(&mut self.in_default, true);
        let written = self.value(field.type_id, default, depth);
        self.in_default = outer;
        written
    }

    /// Writes an array or map as one block.
    fn block<T>(&mut self, items: &[T], write: impl Fn(&mut Self, usize, &T) -> Result<()>) -> Result<()> {
        if !items.is_empty() {
            self.write_long(items.len() as i64)?;
        }
        items.iter().enumerate().try_for_each(|(index, item)| write(self, index, item))?;
        self.write_long(0)
    }

    fn expectation(&self, id: TypeId) -> String {
        match &self.types[id].kind {
            Kind::Union(branches) => self.union_expectation(branches),
            _ => scalar::expectation(&self.types[id]),
        }
    }

    fn write_with_length(&mut self, bytes: &[u8]) -> Result<()> {
        self.write_long(bytes.len() as i64)?;
        self.write(bytes)
    }

    fn write_long(&mut self, value: i64) -> Result<()> {
        // Avro and Protobuf have the same variable-length integers.
        prost::encoding::encode_varint(((value << 1) ^ (value >> 63)).cast_unsigned(), &mut self.out);
        check_size(self.out.len())
    }

    fn write(&mut self, bytes: &[u8]) -> Result<()> {
        check_size(self.out.len() + bytes.len())?;
        self.out.extend_from_slice(bytes);
        Ok(())
    }
}
