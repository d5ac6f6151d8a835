//! The rules for new schemas: valid names and valid defaults.
//!
//! Existing registries hold violations of both, because older Java parsers checked neither namespaces nor defaults.

use std::collections::HashSet;

use super::{
    AvroSchema,
    defaults::{DefaultChecker, Rules},
    excerpt,
    types::{Enum, Kind, Record, Type, TypeId},
};
use crate::error::InvalidSchema;

/// Accepts the violations that `previous` has too.
pub(super) fn check(schema: &AvroSchema, previous: Option<&AvroSchema>) -> Result<(), InvalidSchema> {
    let known: HashSet<String> = previous.into_iter().flat_map(violations).map(|(_, error)| error.0).collect();
    match violations(schema).find(|(_, error)| !known.contains(&error.0)) {
        Some((owner, error)) => Err(InvalidSchema(format!("{}: {error}", owner.describe()))),
        None => Ok(()),
    }
}

fn violations(schema: &AvroSchema) -> impl Iterator<Item = (&Type, InvalidSchema)> {
    schema.types.iter().skip_while(|(id, _)| *id < schema.first_own).flat_map(|(_, current)| {
        let name = current.name().map(ToString::to_string);
        let mut results: Vec<_> = name.iter().flat_map(|name| name.split('.')).map(check_name).collect();
        match &current.kind {
            Kind::Record(record) => results.extend(record.fields.items.iter().map(|field| check_name(&field.name))),
            Kind::Enum(enumeration) => {
                results.extend(enumeration.symbols.items.iter().map(|symbol| check_name(symbol)));
                results.push(check_enum_default(enumeration));
            }
            _ => {}
        }
        results.into_iter().filter_map(move |result| Some((current, result.err()?)))
    })
}

pub(super) fn check_defaults(schema: &AvroSchema) -> Result<(), InvalidSchema> {
    let mut defaults = DefaultChecker::new(&schema.types, Rules::Java);
    for (id, current) in schema.types.iter().skip_while(|(id, _)| *id < schema.first_own) {
        if let Kind::Record(record) = &current.kind {
            let result = check_record(schema, id, record, &mut defaults);
            result.map_err(|error| InvalidSchema(format!("{}: {error}", current.describe())))?;
        }
    }
    Ok(())
}

fn check_record(
    schema: &AvroSchema,
    id: TypeId,
    record: &Record,
    defaults: &mut DefaultChecker<'_>,
) -> Result<(), InvalidSchema> {
    for (position, field) in record.fields.items.iter().enumerate() {
        if let Some(default) = &field.default
            && !defaults.has_valid_default(id, record, position)?
        {
            return Err(InvalidSchema(format!(
                "invalid default for field {}: {} is not a value of its type, {}",
                excerpt(&field.name),
                excerpt(&default.to_string()),
                schema.types[field.type_id].describe()
            )));
        }
    }
    Ok(())
}

fn check_enum_default(enumeration: &Enum) -> Result<(), InvalidSchema> {
    match &enumeration.default {
        Some(default) if !enumeration.has_usable_default() => {
            Err(InvalidSchema(format!("invalid default: {:?} is not one of the symbols", excerpt(default))))
        }
        _ => Ok(()),
    }
}

/// The specification allows only ASCII, but Java accepts all letters and digits.
fn check_name(name: &str) -> Result<(), InvalidSchema> {
    let starts_with_letter = name.starts_with(|first: char| first.is_alphabetic() || first == '_');
    if starts_with_letter && name.chars().all(|character| character.is_alphanumeric() || character == '_') {
        return Ok(());
    }
    Err(InvalidSchema(format!(
        "invalid name {:?}; use letters, digits and underscores, and do not start with a digit",
        excerpt(name)
    )))
}
