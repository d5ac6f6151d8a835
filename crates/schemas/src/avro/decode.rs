//! Converts a value in Avro's binary encoding to JSON.
//!
//! Every value adds to the output, so its size limit also bounds the time for values that occupy no bytes.

use base64::{Engine, engine::general_purpose::STANDARD};

use super::{
    AvroSchema, logical,
    reader::{Blocks, Problem, Reader},
    types::{Kind, Primitive, Record, Type, TypeId, Types},
};
use crate::transcode::{Error, Output, Result, check_depth, check_size};

struct Decoder<'a> {
    types: &'a Types,
    reader: Reader<'a>,
    out: Output,
    uses_base64: bool,
}

pub(super) fn decode(schema: &AvroSchema, payload: &[u8], uses_base64: bool) -> Result<String> {
    let mut decoder =
        Decoder { types: &schema.types, reader: Reader::new(payload), out: Output::default(), uses_base64 };
    if schema.is_raw_bytes() {
        decoder.bytes(&schema.types[schema.root], payload)?;
    } else {
        decoder.value(schema.root, 0)?;
        decoder.reader.end()?;
    }
    decoder.out.finish()
}

impl Decoder<'_> {
    /// `depth` is the number of records, arrays and maps around the value.
    fn value(&mut self, id: TypeId, depth: usize) -> Result<()> {
        check_depth(depth)?;
        let current = &self.types[id];
        let Self { reader, out, .. } = self;
        match &current.kind {
            Kind::Primitive(Primitive::Null) | Kind::Incomplete => out.raw("null"),
            Kind::Primitive(Primitive::Boolean) => out.scalar(reader.boolean()?),
            Kind::Primitive(Primitive::Int) => out.scalar(reader.int()?),
            Kind::Primitive(Primitive::Long) => out.scalar(reader.long()?),
            Kind::Primitive(Primitive::Float) => out.float(f32::from_le_bytes(reader.array()?)),
            Kind::Primitive(Primitive::Double) => out.float(f64::from_le_bytes(reader.array()?)),
            Kind::Primitive(Primitive::String) => out.scalar(reader.string()?),
            Kind::Primitive(Primitive::Bytes) => {
                let bytes = reader.bytes()?;
                self.bytes(current, bytes)
            }
            Kind::Fixed(16) if current.is_uuid => out.scalar(logical::format_uuid(reader.array()?)),
            Kind::Fixed(size) => {
                let bytes = reader.take(*size as usize)?;
                self.bytes(current, bytes)
            }
            Kind::Enum(enumeration) => out.scalar(reader.symbol(enumeration)?),
            Kind::Union(branches) => {
                let branch = reader.branch(branches)?;
                self.value(branch, depth)
            }
            Kind::Record(record) => self.record(record, depth + 1),
            Kind::Array(items) => self.array(*items, depth + 1),
            Kind::Map(values) => self.map(*values, depth + 1),
        }
    }

    fn bytes(&mut self, of: &Type, bytes: &[u8]) -> Result<()> {
        check_size(bytes.len())?;
        self.out.scalar(match of.decimal {
            Some(decimal) => logical::format_decimal(bytes, decimal)?,
            None if self.uses_base64 => STANDARD.encode(bytes),
            None => bytes.iter().copied().map(char::from).collect(),
        })
    }

    fn record(&mut self, record: &Record, depth: usize) -> Result<()> {
        self.out.raw("{")?;
        for field in &record.fields.items {
            self.out.key(&field.name)?;
            self.value(field.type_id, depth).map_err(|error| error.in_field(&field.name))?;
        }
        self.out.raw("}")
    }

    fn array(&mut self, items: TypeId, depth: usize) -> Result<()> {
        self.out.raw("[")?;
        let (mut blocks, mut index) = (Blocks::default(), 0);
        while let Some(count) = blocks.next(&mut self.reader)? {
            for _ in 0..count {
                self.out.item()?;
                self.value(items, depth).map_err(|error| error.in_item(index))?;
                index += 1;
            }
        }
        self.out.raw("]")
    }

    fn map(&mut self, values: TypeId, depth: usize) -> Result<()> {
        self.out.raw("{")?;
        let mut blocks = Blocks::default();
        while let Some(count) = blocks.next(&mut self.reader)? {
            for _ in 0..count {
                let key = self.reader.string()?;
                self.out.key(key)?;
                self.value(values, depth).map_err(|error| error.in_field(key))?;
            }
        }
        self.out.raw("}")
    }
}

impl From<Problem> for Error {
    fn from(problem: Problem) -> Self {
        Self::new(problem)
    }
}
