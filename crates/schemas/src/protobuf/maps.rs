//! The entry types of map fields.
//!
//! A `map<K, V>` field defines its entry type implicitly. Confluent also accepts the expanded form: a repeated field
//! of a declared message with `option map_entry = true`.

use std::collections::HashMap;

use prost::Message as _;
use prost_types::MessageOptions;

use super::descriptor::{Field, File, Label, Message, Type, qualify};

fn options(message: &Message) -> MessageOptions {
    message.options.as_deref().and_then(|bytes| MessageOptions::decode(bytes).ok()).unwrap_or_default()
}

/// Whether a `map<K, V>` field defines this message.
pub(super) fn is_implicit_entry(message: &Message) -> bool {
    options(message).map_entry()
}

/// Whether the message is a map entry in either form.
pub(super) fn is_entry(message: &Message) -> bool {
    let options = options(message);
    options.map_entry() || super::options::is_enabled(&options.uninterpreted_option, "map_entry")
}

pub(super) fn has_entry_fields(message: &Message) -> bool {
    let Some((key, value)) = key_and_value(message) else { return false };
    let is_key_type = key.type_name.is_empty() && !matches!(key.kind(), Type::Float | Type::Double | Type::Bytes);
    is_key_type && key.label() == Label::Optional && value.label() == Label::Optional
}

pub(super) fn key_and_value(entry: &Message) -> Option<(&Field, &Field)> {
    let find = |number, name| entry.fields.iter().find(|field| field.number == number && field.name == name);
    if entry.fields.len() == 2 { find(1, "key").zip(find(2, "value")) } else { None }
}

/// Whether `field` in `scope` has the name, label and type that a map field with this entry type has.
pub(super) fn is_field_of(entry: &Message, scope: &str, field: &Field) -> bool {
    let has_type = match field.type_name.strip_prefix('.') {
        Some(full_name) => full_name == qualify(scope, &entry.name),
        None => field.type_name == entry.name,
    };
    has_type && field.label() == Label::Repeated && field.map_entry_name() == entry.name
}

/// Converts maps from the expanded form to the implicit form where no information is lost.
pub(super) fn use_map_syntax(file: &mut File) {
    let implicit = MessageOptions { map_entry: Some(true), ..MessageOptions::default() }.encode_to_vec();
    file.for_each_scope_mut(&mut |scope| {
        let mut entries: HashMap<_, _> = (scope.messages.iter_mut())
            .filter(|message| is_plain_entry(message))
            .map(|message| (message.name.clone(), message))
            .collect();
        for field in scope.fields.iter() {
            if let Some(entry) = entries.get_mut(field.simple_type_name())
                && is_field_of(entry, scope.name, field)
            {
                entry.options = Some(implicit.clone());
            }
        }
    });
}

fn is_plain_entry(message: &Message) -> bool {
    let is_plain = |field: &Field| {
        // protoc copies the features of a map field to its key and value.
        super::options::uninterpreted(&field.options)
            .iter()
            .all(|entry| super::options::name(&entry.name) == "features")
            && field.default_value.is_none()
            && field.json_name.as_ref().is_none_or(|name| *name == field.name)
    };
    is_entry(message)
        && options(message).uninterpreted_option.len() == 1
        && message.fields.iter().all(is_plain)
        && message.messages.is_empty()
        && message.enums.is_empty()
        && message.oneofs.is_empty()
        && message.extensions.is_empty()
        && message.extension_ranges.is_empty()
        && message.reserved_ranges.is_empty()
        && message.reserved_names.is_empty()
}
