//! A flat table of the message types of a schema and its imports.

use std::{borrow::Cow, collections::HashMap};

use prost::Message as _;
use prost_types::FieldOptions;

use super::{
    descriptor::{self, File, Label, Scope, Type, camel_case, qualify},
    features::{FIELD_PRESENCE, Features, MESSAGE_ENCODING, REPEATED_FIELD_ENCODING},
    maps, options, well_known, wire,
};

#[derive(Debug, Default)]
pub(super) struct Types {
    pub package: Box<str>,
    /// The schema's own top-level messages, in order. Like all message IDs, these are indexes into `messages`.
    pub top_level: Box<[usize]>,
    pub messages: Vec<Message>,
    enums: Vec<Enum>,
    /// Needed only during parsing.
    enum_ids: HashMap<String, usize>,
}

#[derive(Debug, Default)]
pub(super) struct Message {
    pub name: Box<str>,
    /// The length of the package and its dot at the start of `name`.
    package_length: usize,
    pub is_map_entry: bool,
    pub is_group: bool,
    /// Sorted by number. Includes extensions.
    pub fields: Vec<Field>,
    /// The sorted numbers of the required fields.
    pub required: Box<[u32]>,
    pub oneofs: Box<[Box<str>]>,
    pub nested: Box<[usize]>,
}

#[derive(Debug)]
pub(super) struct Field {
    /// The full name for an extension.
    pub name: Box<str>,
    pub number: u32,
    pub label: Label,
    pub kind: Type,
    /// The ID of the field's message or enum type.
    target: Option<usize>,
    pub oneof: Option<usize>,
    pub is_extension: bool,
    /// Whether a zero value is distinct from no value.
    pub has_presence: bool,
    /// Whether a serializer packs the values. A parser accepts both forms.
    pub is_packed: bool,
    /// The `json_name` option.
    json_name: Option<Box<str>>,
}

#[derive(Debug, Default)]
pub(super) struct Enum {
    pub full_name: Box<str>,
    numbers: HashMap<String, i32>,
    names: HashMap<i32, String>,
}

/// The IDs of messages and enums by full name.
struct Ids {
    messages: HashMap<String, usize>,
    enums: HashMap<String, usize>,
    /// By message ID.
    is_map_entry: Vec<bool>,
}

/// The file that declares a message or a field.
struct Origin<'a> {
    file: &'a File,
    features: Option<Features>,
}

impl Types {
    /// All type names in the files must be resolved.
    pub(super) fn new(imports: &[File], own: &File) -> Self {
        let files = imports.iter().chain([own]).map(|file| Origin { file, features: Features::of(file) });
        let files: Vec<_> = files.collect();
        let scopes: Vec<_> =
            files.iter().flat_map(|own| own.file.scopes().into_iter().map(move |s| (own, s))).collect();
        let definitions = || scopes.iter().filter(|(_, scope)| scope.message.is_some());
        let enums = || scopes.iter().flat_map(|(_, scope)| scope.enums.iter().map(move |e| (&scope.name, e)));
        let ids = Ids {
            messages: definitions().map(|(_, scope)| scope.name.clone()).zip(0..).collect(),
            enums: enums().map(|(scope, definition)| qualify(scope, &definition.name)).zip(0..).collect(),
            is_map_entry: definitions().map(|(_, scope)| scope.message.is_some_and(maps::is_entry)).collect(),
        };
        let mut messages: Vec<_> = definitions().map(|(file, scope)| Message::new(file, scope, &ids)).collect();
        for (file, scope) in &scopes {
            for extension in scope.extensions {
                let name = qualify(&scope.name, &extension.name).into();
                let field = Field::new(file, extension, false, &ids);
                if let Some(&id) = ids.messages.get(extension.extendee.trim_start_matches('.')) {
                    let field = Field { name, is_extension: true, has_presence: true, oneof: None, ..field };
                    messages[id].fields.push(field);
                }
            }
        }
        let groups = messages.iter().flat_map(|message| &message.fields).filter(|field| field.kind == Type::Group);
        for id in groups.filter_map(Field::message).collect::<Vec<_>>() {
            messages[id].is_group = true;
        }
        messages.iter_mut().for_each(Message::sort_fields);
        Self {
            package: own.package.as_str().into(),
            top_level: ids.nested(&own.scope()),
            messages,
            enums: enums().map(|(scope, definition)| Enum::new(scope, definition)).collect(),
            enum_ids: ids.enums,
        }
    }

    pub(super) fn enumeration(&self, full_name: &str) -> Option<&Enum> {
        self.enums.get(*self.enum_ids.get(full_name)?)
    }

    pub(super) fn enum_of(&self, field: &Field) -> Option<&Enum> {
        self.enums.get(field.target.filter(|_| field.kind == Type::Enum)?)
    }

    /// The entry type of a map field, with its key and value fields.
    pub(super) fn map_entry(&self, field: &Field) -> Option<(&Message, &Field, &Field)> {
        let entry = &self.messages[field.message()?];
        let [key, value] = &entry.fields[..] else { return None };
        let is_map = entry.is_map_entry && field.is_repeated() && field.kind == Type::Message;
        // An import can declare an entry type that no map could have.
        let has_key_type = key.target.is_none() && !matches!(key.kind, Type::Float | Type::Double | Type::Bytes);
        let is_valid = has_key_type && key.label == Label::Optional && value.label == Label::Optional;
        (is_map && is_valid).then_some((entry, key, value))
    }

    /// Keeps only the schema's own messages and the types that their fields use. An `Any` can use every message.
    pub(super) fn into_reachable(mut self) -> Self {
        let mut order = Vec::new();
        let mut new_ids = vec![None; self.messages.len()];
        let mut renumber = |id: usize, order: &mut Vec<usize>| {
            *new_ids[id].get_or_insert_with(|| {
                order.push(id);
                order.len() - 1
            })
        };
        let top_level = self.top_level.iter().map(|&id| renumber(id, &mut order)).collect();
        let (mut messages, mut enums, mut new_enum_ids) = (Vec::new(), Vec::new(), HashMap::new());
        while let Some(&id) = order.get(messages.len()) {
            let mut message = std::mem::take(&mut self.messages[id]);
            message.nested.iter_mut().for_each(|id| *id = renumber(*id, &mut order));
            for field in &mut message.fields {
                field.target = field.target.map(|id| match field.kind {
                    Type::Enum => *new_enum_ids.entry(id).or_insert_with(|| {
                        enums.push(std::mem::take(&mut self.enums[id]));
                        enums.len() - 1
                    }),
                    _ => renumber(id, &mut order),
                });
            }
            if &*message.name == well_known::ANY {
                (0..self.messages.len()).for_each(|id| _ = renumber(id, &mut order));
            }
            messages.push(message);
        }
        messages.shrink_to_fit();
        Self { package: self.package, top_level, messages, enums, ..Self::default() }
    }
}

impl Ids {
    fn nested(&self, scope: &Scope<'_>) -> Box<[usize]> {
        let names = scope.messages.iter().map(|message| qualify(&scope.name, &message.name));
        names.filter_map(|name| self.messages.get(&name).copied()).collect()
    }
}

impl Message {
    fn new(origin: &Origin<'_>, scope: &Scope<'_>, ids: &Ids) -> Self {
        let (file, is_map_entry) = (origin.file, scope.message.is_some_and(maps::is_entry));
        let oneofs = scope.message.iter().flat_map(|message| &message.oneofs);
        Self {
            name: scope.name.as_str().into(),
            package_length: if file.package.is_empty() { 0 } else { file.package.len() + 1 },
            is_map_entry,
            fields: scope.fields.iter().map(|field| Field::new(origin, field, is_map_entry, ids)).collect(),
            oneofs: oneofs.map(|oneof| oneof.name.as_str().into()).collect(),
            nested: ids.nested(scope),
            ..Self::default()
        }
    }

    fn sort_fields(&mut self) {
        self.fields.sort_by_key(|field| field.number);
        // Two files can extend a message with the same number.
        self.fields.dedup_by_key(|field| field.number);
        self.fields.shrink_to_fit();
        let required = self.fields.iter().filter(|field| field.label == Label::Required);
        self.required = required.map(|field| field.number).collect();
    }

    /// The name without the package.
    pub(super) fn local_name(&self) -> &str {
        &self.name[self.package_length..]
    }

    pub(super) fn field(&self, number: u32) -> Option<&Field> {
        self.fields.get(self.fields.binary_search_by_key(&number, |field| field.number).ok()?)
    }

    pub(super) fn oneof_name(&self, field: &Field) -> Option<&str> {
        self.oneofs.get(field.oneof?).map(|name| &**name)
    }
}

impl Field {
    fn new(origin: &Origin<'_>, field: &descriptor::Field, in_map_entry: bool, ids: &Ids) -> Self {
        let table = if field.kind() == Type::Enum { &ids.enums } else { &ids.messages };
        let target = field.type_name.strip_prefix('.').and_then(|name| table.get(name).copied());
        let feature = |feature| origin.features.as_ref().map(|features| features.of_field(field, feature));
        let (presence, is_proto3) = (feature(&FIELD_PRESENCE), origin.file.is_proto3());
        let is_implicit = is_proto3 || presence == Some("IMPLICIT");
        let is_required = presence == Some("LEGACY_REQUIRED") && field.label() == Label::Optional && !in_map_entry;
        let is_delimited = feature(&MESSAGE_ENCODING) == Some("DELIMITED")
            && field.kind() == Type::Message
            && !in_map_entry
            && target.is_some_and(|id| !ids.is_map_entry[id]);
        Self {
            name: field.name.as_str().into(),
            number: field.number.unsigned_abs(),
            label: if is_required { Label::Required } else { field.label() },
            kind: if is_delimited { Type::Group } else { field.kind() },
            target,
            oneof: field.declared_oneof(),
            is_extension: false,
            has_presence: !is_implicit || field.oneof_index.is_some() || field.kind() == Type::Message,
            is_packed: field.label() == Label::Repeated
                && wire::is_numeric(field.kind())
                && packed_option(field).unwrap_or(is_proto3 || feature(&REPEATED_FIELD_ENCODING) == Some("PACKED")),
            json_name: field.json_name.as_deref().map(Box::from),
        }
    }

    /// The key in JSON: the original name, or the full name in brackets for an extension.
    pub(super) fn key(&self) -> Cow<'_, str> {
        if self.is_extension { format!("[{}]", self.name).into() } else { Cow::Borrowed(&self.name) }
    }

    /// The other key that JSON input can use.
    pub(super) fn json_name(&self) -> Option<String> {
        let name = || self.json_name.as_deref().map_or_else(|| camel_case(&self.name, false), str::to_owned);
        (!self.is_extension).then(name)
    }

    /// The ID of the type of a message, map or group field.
    pub(super) fn message(&self) -> Option<usize> {
        self.target.filter(|_| self.kind != Type::Enum)
    }

    pub(super) fn is_repeated(&self) -> bool {
        self.label == Label::Repeated
    }
}

/// The option is in its written form in a text, and encoded in a descriptor.
fn packed_option(field: &descriptor::Field) -> Option<bool> {
    let decoded = FieldOptions::decode(field.options.as_deref()?).ok()?;
    let written = decoded.uninterpreted_option.iter().find(|entry| options::name(&entry.name) == "packed");
    decoded.packed.or_else(|| written?.identifier_value().parse().ok())
}

impl Enum {
    fn new(scope: &str, definition: &descriptor::Enum) -> Self {
        let values = || definition.values.iter();
        Self {
            full_name: qualify(scope, &definition.name).into(),
            numbers: values().map(|value| (value.name.clone(), value.number)).collect(),
            // The first of several aliases is the name of the number.
            names: values().rev().map(|value| (value.number, value.name.clone())).collect(),
        }
    }

    pub(super) fn number(&self, name: &str) -> Option<i32> {
        self.numbers.get(name).copied()
    }

    pub(super) fn name(&self, number: i32) -> Option<&str> {
        self.names.get(&number).map(String::as_str)
    }
}
