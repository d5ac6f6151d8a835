//! Rules of the Protobuf language that apply only to new schemas. Other registries hold schemas that violate them.

use std::collections::HashSet;

use super::{
    descriptor::{Enum, File, Range, qualify},
    features::Features,
    normalize::merge_ranges,
    options,
};
use crate::error::InvalidSchema;

pub(super) fn check(file: &File) -> Result<(), InvalidSchema> {
    let features = Features::of(file);
    for scope in file.scopes() {
        if let Some(message) = scope.message {
            let fields = message.fields.iter().map(|field| (field.name.as_str(), field.number));
            check_reserved(&scope.name, fields, &message.reserved_names, &message.reserved_ranges, false)?;
        }
        for definition in scope.enums {
            let is_open = features.as_ref().map_or(file.is_proto3(), |features| features.is_open(definition));
            check_enum(&qualify(&scope.name, &definition.name), definition, is_open)?;
        }
    }
    Ok(())
}

fn check_enum(name: &str, definition: &Enum, is_open: bool) -> Result<(), InvalidSchema> {
    if is_open && definition.values.first().is_some_and(|value| value.number != 0) {
        return Err(InvalidSchema(format!("the first value of enum '{name}' must be 0, unless the enum is closed")));
    }
    let mut numbers = HashSet::new();
    if let Some(alias) = definition.values.iter().find(|value| !numbers.insert(value.number))
        && !options::is_enabled(&options::uninterpreted(&definition.options), "allow_alias")
    {
        return Err(InvalidSchema(format!(
            "enum '{name}' uses the number {} twice; add 'option allow_alias = true;' to allow this",
            alias.number
        )));
    }
    let values = definition.values.iter().map(|value| (value.name.as_str(), value.number));
    check_reserved(name, values, &definition.reserved_names, &definition.reserved_ranges, true)
}

fn check_reserved<'a>(
    parent: &str,
    members: impl Iterator<Item = (&'a str, i32)>,
    names: &[String],
    ranges: &[Range],
    end_is_inclusive: bool,
) -> Result<(), InvalidSchema> {
    let names: HashSet<_> = names.iter().map(String::as_str).collect();
    let mut ranges = ranges.to_vec();
    merge_ranges(&mut ranges, end_is_inclusive);
    for (name, number) in members {
        if names.contains(name) {
            return Err(InvalidSchema(format!("'{parent}.{name}' has a reserved name")));
        }
        let started = &ranges[..ranges.partition_point(|range| range.start <= number)];
        if started.last().is_some_and(|range| number < range.end || (end_is_inclusive && number == range.end)) {
            return Err(InvalidSchema(format!("'{parent}.{name}' has the reserved number {number}")));
        }
    }
    Ok(())
}
