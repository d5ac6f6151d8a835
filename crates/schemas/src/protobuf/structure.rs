//! Checks of a file's structure that prost-reflect does not make.

use std::collections::HashSet;

use super::{
    descriptor::{Enum, Field, File, Label, Message, Scope, Type, qualify},
    editions,
    limits::{Allowance, MAX_EXTENSION_RANGES, MAX_IMPORTS, MAX_NAME_BYTES, MAX_NAME_PARTS},
    maps,
    source::shorten,
    types::Types,
};
use crate::error::InvalidSchema;

/// Checks the names and sizes of a file. Other code relies on these bounds.
pub(super) fn check(file: &File, allowance: &mut Allowance) -> Result<(), InvalidSchema> {
    match file.syntax.as_str() {
        "" | "proto2" | "proto3" => {}
        editions::SYNTAX if editions::name(file).is_some() => {}
        editions::SYNTAX => return Err(InvalidSchema(editions::UNKNOWN.to_owned())),
        other => return Err(InvalidSchema(format!("unknown syntax '{}'", shorten(other)))),
    }
    if file.imports.len() > MAX_IMPORTS {
        return Err(InvalidSchema(format!("the schema imports more than {MAX_IMPORTS} files")));
    }
    if let Some(path) = file.imports.iter().find(|path| path.is_empty() || path.len() > MAX_NAME_BYTES) {
        return Err(InvalidSchema(format!("import path '{}' must have 1 to {MAX_NAME_BYTES} bytes", shorten(path))));
    }
    let mut names = Names(allowance);
    if !file.package.is_empty() {
        file.package.split('.').try_fold(String::new(), |scope, part| names.define(&scope, part))?;
    }
    for service in &file.services {
        let scope = names.define(&file.package, &service.name)?;
        for method in &service.methods {
            names.define(&scope, &method.name)?;
            check_references([&method.input_type, &method.output_type])?;
        }
    }
    names.scope(&file.scope())
}

struct Names<'a>(&'a mut Allowance);

impl Names<'_> {
    /// Returns the full name.
    fn define(&mut self, scope: &str, name: &str) -> Result<String, InvalidSchema> {
        self.0.spend_definition()?;
        if !editions::is_identifier(name) {
            return Err(InvalidSchema(format!("'{}' is not a valid name", shorten(name))));
        }
        let full_name = qualify(scope, name);
        check_length(&full_name)?;
        Ok(full_name)
    }

    fn scope(&mut self, scope: &Scope<'_>) -> Result<(), InvalidSchema> {
        for field in scope.fields.iter().chain(scope.extensions) {
            self.define(&scope.name, &field.name)?;
            check_references([&field.type_name, &field.extendee])?;
            if field.type_name.is_empty() && field.kind.is_none_or(|kind| Type::try_from(kind).is_err()) {
                return Err(InvalidSchema(format!("field '{}' has no type", qualify(&scope.name, &field.name))));
            }
        }
        scope.enums.iter().try_for_each(|definition| self.enumeration(&scope.name, definition))?;
        scope.messages.iter().try_for_each(|message| self.message(&scope.name, message))
    }

    fn message(&mut self, scope: &str, message: &Message) -> Result<(), InvalidSchema> {
        let name = self.define(scope, &message.name)?;
        if message.extension_ranges.len() > MAX_EXTENSION_RANGES {
            return Err(InvalidSchema(format!("'{name}' has more than {MAX_EXTENSION_RANGES} extension ranges")));
        }
        let mut ranges = message.extension_ranges.iter().chain(&message.reserved_ranges);
        if ranges.any(|range| range.start < 1 || range.end <= range.start) {
            return Err(InvalidSchema(format!("message '{name}' has an invalid range of field numbers")));
        }
        for oneof in &message.oneofs {
            self.define(&name, &oneof.name)?;
        }
        self.scope(&message.scope(scope))
    }

    fn enumeration(&mut self, scope: &str, definition: &Enum) -> Result<(), InvalidSchema> {
        let name = self.define(scope, &definition.name)?;
        if definition.values.is_empty() {
            return Err(InvalidSchema(format!("enum '{name}' has no values")));
        }
        if definition.reserved_ranges.iter().any(|range| range.end < range.start) {
            return Err(InvalidSchema(format!("enum '{name}' has an invalid reserved range")));
        }
        let mut seen = HashSet::new();
        for value in &definition.values {
            self.define(scope, &value.name)?;
            if !seen.insert(&value.name) {
                return Err(InvalidSchema(format!("enum '{name}' defines '{}' twice", value.name)));
            }
        }
        Ok(())
    }
}

fn check_references(names: [&str; 2]) -> Result<(), InvalidSchema> {
    names.into_iter().try_for_each(|name| check_length(name.strip_prefix('.').unwrap_or(name)))
}

fn check_length(name: &str) -> Result<(), InvalidSchema> {
    if name.len() > MAX_NAME_BYTES || name.split('.').count() > MAX_NAME_PARTS {
        let name = shorten(name);
        return Err(InvalidSchema(format!(
            "name '{name}' has more than {MAX_NAME_BYTES} bytes or more than {MAX_NAME_PARTS} components"
        )));
    }
    Ok(())
}

/// Checks the rules that depend on resolved type names.
pub(super) fn check_resolved(file: &File, types: &Types) -> Result<(), InvalidSchema> {
    for scope in file.scopes() {
        if scope.message.is_some_and(|message| maps::is_entry(message) && !maps::has_entry_fields(message)) {
            let name = &scope.name;
            return Err(InvalidSchema(format!("map entry '{name}' must have only the fields key = 1 and value = 2")));
        }
        for field in scope.fields.iter().chain(scope.extensions) {
            check_field(&scope.name, field, types)
                .map_err(|problem| InvalidSchema(format!("field '{}' {problem}", qualify(&scope.name, &field.name))))?;
        }
    }
    Ok(())
}

fn check_field(scope: &str, field: &Field, types: &Types) -> Result<(), &'static str> {
    let type_name = field.type_name.trim_start_matches('.');
    if field.kind() == Type::Group {
        let name = field.simple_type_name();
        if type_name != qualify(scope, name) || field.name != name.to_ascii_lowercase() {
            return Err("is a group whose type is not defined with it");
        }
    }
    let Some(default) = &field.default_value else { return Ok(()) };
    let is_valid = match field.kind() {
        _ if field.label() == Label::Repeated => false,
        Type::Message | Type::Group => false,
        Type::Enum => types.enumeration(type_name).is_some_and(|values| values.number(default).is_some()),
        Type::String | Type::Bytes => true,
        Type::Bool => default.parse::<bool>().is_ok(),
        _ => default.parse::<f64>().is_ok(),
    };
    if is_valid { Ok(()) } else { Err("has an invalid default value") }
}
