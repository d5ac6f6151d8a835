//! Checks a value in Avro's binary encoding, in linear time and without allocating.
//!
//! The decoder of apache-avro builds the whole value and allocates the lengths that the payload claims.

use super::{
    AvroSchema, excerpt,
    layout::is_zero_size,
    reader::{Blocks, Problem, Reader},
    types::{Kind, Primitive, Record, TypeId, Types},
};
use crate::{error::InvalidPayload, limits::MAX_PAYLOAD_NESTING};

struct Decoder<'a> {
    types: &'a Types,
    reader: Reader<'a>,
    /// The innermost field that failed to decode.
    failed_field: Option<&'a str>,
}

pub(super) fn validate(schema: &AvroSchema, payload: &[u8]) -> Result<(), InvalidPayload> {
    if schema.is_raw_bytes() {
        return Ok(());
    }
    let mut decoder = Decoder { types: &schema.types, reader: Reader::new(payload), failed_field: None };
    let Err(problem) = decoder.value(schema.root, 0).and_then(|()| decoder.reader.end()) else { return Ok(()) };
    let field = decoder.failed_field.map(|name| format!(" in field {}", excerpt(name))).unwrap_or_default();
    Err(InvalidPayload(format!(
        "invalid Avro data at byte {}{field}: {problem}",
        payload.len() - decoder.reader.remaining()
    )))
}

/// The schema's type or, if that is a union, the branch that `payload` selects.
pub(super) fn top_level_type(schema: &AvroSchema, payload: &[u8]) -> Option<TypeId> {
    let Kind::Union(branches) = &schema.types[schema.root].kind else { return Some(schema.root) };
    Reader::new(payload).branch(branches).ok()
}

impl<'a> Decoder<'a> {
    /// `depth` is the number of records, arrays and maps around the value.
    fn value(&mut self, id: TypeId, depth: usize) -> Result<(), Problem> {
        if depth > MAX_PAYLOAD_NESTING {
            return Err(Problem::TooDeep);
        }
        match &self.types[id].kind {
            Kind::Primitive(primitive) => self.primitive(*primitive),
            Kind::Record(record) => self.record(record, depth + 1),
            Kind::Union(branches) => self.reader.branch(branches).and_then(|branch| self.value(branch, depth)),
            Kind::Array(items) if is_zero_size(self.types, *items) => self.blocks(|_, _| Ok(())),
            Kind::Array(items) => {
                self.blocks(|decoder, count| (0..count).try_for_each(|_| decoder.value(*items, depth + 1)))
            }
            Kind::Map(values) => self.blocks(|decoder, count| {
                (0..count).try_for_each(|_| decoder.reader.string().and_then(|_| decoder.value(*values, depth + 1)))
            }),
            Kind::Enum(enumeration) => self.reader.symbol(enumeration).map(drop),
            Kind::Fixed(size) => self.reader.take(*size as usize).map(drop),
            Kind::Incomplete => Ok(()),
        }
    }

    fn primitive(&mut self, primitive: Primitive) -> Result<(), Problem> {
        match primitive {
            Primitive::Null => Ok(()),
            Primitive::Boolean => self.reader.boolean().map(drop),
            Primitive::Int => self.reader.int().map(drop),
            Primitive::Long => self.reader.long().map(drop),
            Primitive::Float => self.reader.take(4).map(drop),
            Primitive::Double => self.reader.take(8).map(drop),
            Primitive::Bytes => self.reader.bytes().map(drop),
            Primitive::String => self.reader.string().map(drop),
        }
    }

    fn record(&mut self, record: &'a Record, depth: usize) -> Result<(), Problem> {
        for field in &record.encoded_fields {
            if let Err(problem) = self.value(field.type_id, depth + field.wrappers as usize) {
                self.failed_field.get_or_insert(&record.fields.items[field.position as usize].name);
                return Err(problem);
            }
        }
        Ok(())
    }

    /// Calls `items` with the item count of each block.
    fn blocks(&mut self, items: impl Fn(&mut Self, u64) -> Result<(), Problem>) -> Result<(), Problem> {
        let mut blocks = Blocks::default();
        while let Some(count) = blocks.next(&mut self.reader)? {
            items(self, count)?;
        }
        Ok(())
    }
}
