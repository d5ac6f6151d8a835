//! Tests of Avro schemas through the crate's public interface.
#![cfg(test)]

mod compatibility;
mod generate;
mod limits;
mod parsing;
mod payloads;
mod properties;
mod references;
mod text;
mod transcoding;

use schemas::{Dependency, Format, Incompatibility, InvalidSchema, Schema, limits::Budget};

fn parse_with(text: &str, dependencies: &[&str]) -> Result<Schema, InvalidSchema> {
    let names: Vec<_> = (0..dependencies.len()).map(|index| format!("dependency{index}")).collect();
    let dependencies: Vec<_> = names.iter().zip(dependencies).map(|(name, text)| Dependency { name, text }).collect();
    Schema::parse(Format::Avro, text, &dependencies)
}

#[track_caller]
fn parse(text: &str) -> Schema {
    parse_with(text, &[]).unwrap()
}

fn incompatibilities(reader: &Schema, writer: &Schema) -> Vec<Incompatibility> {
    reader.incompatibilities(writer, &mut Budget::default()).unwrap()
}

/// A record named `R`.
fn record(fields: &str) -> String {
    format!(r#"{{"type":"record","name":"R","fields":[{fields}]}}"#)
}

/// A record with the single field `f`.
fn with_default(field_type: &str, default: &str) -> String {
    record(&format!(r#"{{"name":"f","type":{field_type},"default":{default}}}"#))
}

fn array(items: &str) -> String {
    format!(r#"{{"type":"array","items":{items}}}"#)
}

/// The binary encoding of an int or long.
fn long(value: i64) -> Vec<u8> {
    let mut rest = ((value << 1) ^ (value >> 63)).cast_unsigned();
    let mut bytes = Vec::new();
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
    bytes
}
