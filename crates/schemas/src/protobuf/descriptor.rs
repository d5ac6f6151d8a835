//! The messages of `google/protobuf/descriptor.proto`.
//!
//! prost-types discards custom options when it decodes a descriptor, so these types keep options in encoded form.

pub(super) use prost_types::field_descriptor_proto::{Label, Type};

/// An encoded options message, such as `FieldOptions`.
pub(super) type Options = Option<Vec<u8>>;

pub(super) const MAX_FIELD_NUMBER: i32 = (1 << 29) - 1;

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct File {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub package: String,
    #[prost(string, repeated, tag = "3")]
    pub imports: Vec<String>,
    #[prost(message, repeated, tag = "4")]
    pub messages: Vec<Message>,
    #[prost(message, repeated, tag = "5")]
    pub enums: Vec<Enum>,
    #[prost(message, repeated, tag = "6")]
    pub services: Vec<Service>,
    #[prost(message, repeated, tag = "7")]
    pub extensions: Vec<Field>,
    #[prost(bytes = "vec", optional, tag = "8")]
    pub options: Option<Vec<u8>>,
    #[prost(int32, repeated, packed = "false", tag = "10")]
    pub public_imports: Vec<i32>,
    #[prost(int32, repeated, packed = "false", tag = "11")]
    pub weak_imports: Vec<i32>,
    /// Empty for proto2.
    #[prost(string, tag = "12")]
    pub syntax: String,
    #[prost(int32, optional, tag = "14")]
    pub edition: Option<i32>,
    /// Only in a serialized descriptor. Elsewhere, these are weak imports.
    #[prost(string, repeated, tag = "15")]
    pub option_imports: Vec<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Message {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pub fields: Vec<Field>,
    /// Includes the types that map fields and groups define.
    #[prost(message, repeated, tag = "3")]
    pub messages: Vec<Message>,
    #[prost(message, repeated, tag = "4")]
    pub enums: Vec<Enum>,
    #[prost(message, repeated, tag = "5")]
    pub extension_ranges: Vec<Range>,
    #[prost(message, repeated, tag = "6")]
    pub extensions: Vec<Field>,
    #[prost(bytes = "vec", optional, tag = "7")]
    pub options: Option<Vec<u8>>,
    #[prost(message, repeated, tag = "8")]
    pub oneofs: Vec<Oneof>,
    #[prost(message, repeated, tag = "9")]
    pub reserved_ranges: Vec<Range>,
    #[prost(string, repeated, tag = "10")]
    pub reserved_names: Vec<String>,
    #[prost(int32, optional, tag = "11")]
    pub visibility: Option<i32>,
}

/// The end is exclusive in a message and inclusive in an enum. Only extension ranges have options.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Range {
    #[prost(int32, required, tag = "1")]
    pub start: i32,
    #[prost(int32, required, tag = "2")]
    pub end: i32,
    #[prost(bytes = "vec", optional, tag = "3")]
    pub options: Option<Vec<u8>>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Field {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub extendee: String,
    #[prost(int32, tag = "3")]
    pub number: i32,
    #[prost(enumeration = "Label", optional, tag = "4")]
    pub label: Option<i32>,
    /// Unset for a message or enum type until `type_name` is resolved.
    #[prost(enumeration = "Type", optional, tag = "5")]
    pub kind: Option<i32>,
    #[prost(string, tag = "6")]
    pub type_name: String,
    #[prost(string, optional, tag = "7")]
    pub default_value: Option<String>,
    #[prost(bytes = "vec", optional, tag = "8")]
    pub options: Option<Vec<u8>>,
    #[prost(int32, optional, tag = "9")]
    pub oneof_index: Option<i32>,
    #[prost(string, optional, tag = "10")]
    pub json_name: Option<String>,
    #[prost(bool, tag = "17")]
    pub proto3_optional: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Oneof {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(bytes = "vec", optional, tag = "2")]
    pub options: Option<Vec<u8>>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Enum {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pub values: Vec<EnumValue>,
    #[prost(bytes = "vec", optional, tag = "3")]
    pub options: Option<Vec<u8>>,
    #[prost(message, repeated, tag = "4")]
    pub reserved_ranges: Vec<Range>,
    #[prost(string, repeated, tag = "5")]
    pub reserved_names: Vec<String>,
    #[prost(int32, optional, tag = "6")]
    pub visibility: Option<i32>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct EnumValue {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(int32, required, tag = "2")]
    pub number: i32,
    #[prost(bytes = "vec", optional, tag = "3")]
    pub options: Option<Vec<u8>>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Service {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pub methods: Vec<Method>,
    #[prost(bytes = "vec", optional, tag = "3")]
    pub options: Option<Vec<u8>>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Method {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub input_type: String,
    #[prost(string, tag = "3")]
    pub output_type: String,
    #[prost(bytes = "vec", optional, tag = "4")]
    pub options: Option<Vec<u8>>,
    #[prost(bool, tag = "5")]
    pub client_streaming: bool,
    #[prost(bool, tag = "6")]
    pub server_streaming: bool,
}

/// The definitions directly inside a file or a message.
pub(super) struct Scope<'a> {
    /// The package of the file or the full name of the message.
    pub name: String,
    /// `None` for the file.
    pub message: Option<&'a Message>,
    pub fields: &'a [Field],
    pub extensions: &'a [Field],
    pub messages: &'a [Message],
    pub enums: &'a [Enum],
}

/// A [`Scope`] whose definitions can be changed.
pub(super) struct ScopeMut<'a> {
    pub name: &'a str,
    pub fields: &'a mut [Field],
    pub extensions: &'a mut Vec<Field>,
    pub messages: &'a mut Vec<Message>,
    pub enums: &'a mut [Enum],
}

impl File {
    pub(super) fn is_proto3(&self) -> bool {
        self.syntax == "proto3"
    }

    pub(super) fn scope(&self) -> Scope<'_> {
        let Self { package, extensions, messages, enums, .. } = self;
        Scope { name: package.clone(), message: None, fields: &[], extensions, messages, enums }
    }

    /// The file's scope, followed by the scopes of all its messages in breadth-first order.
    pub(super) fn scopes(&self) -> Vec<Scope<'_>> {
        let mut scopes = vec![self.scope()];
        let mut next = 0;
        while let Some(scope) = scopes.get(next) {
            let nested: Vec<_> = scope.messages.iter().map(|message| message.scope(&scope.name)).collect();
            scopes.extend(nested);
            next += 1;
        }
        scopes
    }

    /// Visits each scope before the scopes inside it.
    pub(super) fn for_each_scope_mut(&mut self, visit: &mut dyn FnMut(ScopeMut<'_>)) {
        let Self { package, extensions, messages, enums, .. } = self;
        visit(ScopeMut { name: package, fields: &mut [], extensions, messages, enums });
        visit_nested(package, messages, visit);
    }
}

fn visit_nested(parent: &str, messages: &mut [Message], visit: &mut dyn FnMut(ScopeMut<'_>)) {
    for Message { name, fields, extensions, messages, enums, .. } in messages {
        let name = qualify(parent, name);
        visit(ScopeMut { name: &name, fields, extensions, messages, enums });
        visit_nested(&name, messages, visit);
    }
}

impl Message {
    pub(super) fn scope(&self, parent: &str) -> Scope<'_> {
        let Self { name, fields, extensions, messages, enums, .. } = self;
        Scope { name: qualify(parent, name), message: Some(self), fields, extensions, messages, enums }
    }
}

impl Field {
    /// The index of the oneof that declares this field. A proto3 `optional` field has only a synthetic oneof.
    pub(super) fn declared_oneof(&self) -> Option<usize> {
        self.oneof_index.filter(|_| !self.proto3_optional).and_then(|index| usize::try_from(index).ok())
    }

    /// The last component of `type_name`.
    pub(super) fn simple_type_name(&self) -> &str {
        simple_name(&self.type_name)
    }

    pub(super) fn default_json_name(&self) -> String {
        camel_case(&self.name, false)
    }

    /// The name of the entry type that this field defines if it is a map.
    pub(super) fn map_entry_name(&self) -> String {
        camel_case(&self.name, true) + "Entry"
    }
}

pub(super) fn camel_case(name: &str, mut capitalize: bool) -> String {
    let mut result = String::with_capacity(name.len());
    for character in name.chars() {
        if character != '_' {
            result.push(if capitalize { character.to_ascii_uppercase() } else { character });
        }
        capitalize = character == '_';
    }
    result
}

pub(super) fn qualify(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.to_owned() } else { [scope, name].join(".") }
}

pub(super) fn simple_name(full_name: &str) -> &str {
    full_name.rsplit_once('.').map_or(full_name, |(_, name)| name)
}

/// The keyword of a scalar type, or `message`, `group` or `enum`.
pub(super) fn type_keyword(kind: Type) -> String {
    kind.as_str_name().trim_start_matches("TYPE_").to_ascii_lowercase()
}
