//! Finds the field that defines an option.

use std::{collections::HashMap, sync::LazyLock};

use super::Site;
use crate::protobuf::{
    descriptor::{Type, qualify, simple_name},
    imports,
    limits::Allowance,
    source::Source,
    types::{Field, Types},
};

/// The standard options and Confluent's options, which Confluent recognizes without an import.
static BUILT_IN_TYPES: LazyLock<Types> = LazyLock::new(|| {
    let imports = r#"import "confluent/meta.proto"; import "google/protobuf/cpp_features.proto";
        import "google/protobuf/java_features.proto"; import "google/protobuf/go_features.proto";"#;
    Source::from_text(imports, &mut Allowance::default())
        .and_then(|source| imports::link(&source, &[], Allowance::default()))
        .map(|linked| Types::new(&linked.imports, &linked.file))
        .unwrap_or_default()
});

static BUILT_IN: LazyLock<Index<'static>> = LazyLock::new(|| Index::new(&BUILT_IN_TYPES));

/// The options that a schema can use.
pub(in crate::protobuf) struct Definitions<'a>(Index<'a>);

/// Finds messages and fields by name.
pub(super) struct Index<'a> {
    pub types: &'a Types,
    messages: HashMap<&'a str, usize>,
    /// The key has a message ID, the name of a field and whether the field is an extension.
    fields: HashMap<(usize, &'a str, bool), &'a Field>,
}

/// A field, and the index in which its type is defined.
pub(super) type Definition<'a> = (&'a Index<'a>, &'a Field);

impl<'a> Definitions<'a> {
    pub(in crate::protobuf) fn new(types: &'a Types) -> Self {
        Self(Index::new(types))
    }

    pub(super) fn standard(site: Site<'_>, name: &str) -> Option<Definition<'static>> {
        Some((&BUILT_IN, BUILT_IN.field(*BUILT_IN.messages.get(site.message)?, name)?))
    }

    pub(super) fn custom(&self, site: Site<'_>, name: &str) -> Option<Definition<'_>> {
        [&self.0, &BUILT_IN]
            .into_iter()
            .find_map(|index| Some((index, index.extension(*index.messages.get(site.message)?, site.scope, name)?)))
    }

    pub(super) fn by_number(&self, site: Site<'_>, number: u32) -> Option<Definition<'_>> {
        let own = self.0.by_number(site, number).filter(|(_, field)| field.is_extension);
        let built_in = BUILT_IN.by_number(site, number);
        built_in.filter(|(_, field)| !field.is_extension).or(own).or(built_in)
    }
}

impl<'a> Index<'a> {
    fn new(types: &'a Types) -> Self {
        let mut index = Self { types, messages: HashMap::new(), fields: HashMap::new() };
        // Only extensions can be custom options.
        if types.messages.iter().flat_map(|message| &message.fields).any(|field| field.is_extension) {
            for (id, message) in types.messages.iter().enumerate() {
                index.messages.insert(&message.name, id);
                for field in &message.fields {
                    index.fields.insert((id, &field.name, field.is_extension), field);
                    if field.kind == Type::Group && !field.is_extension {
                        index.fields.insert((id, index.text_name(field), false), field);
                    }
                }
            }
        }
        index
    }

    pub(super) fn field(&self, message: usize, name: &str) -> Option<&'a Field> {
        let fields: &HashMap<(usize, &str, bool), &'a Field> = &self.fields;
        fields.get(&(message, name, false)).copied()
    }

    /// Searches `scope` and then each enclosing scope.
    pub(super) fn extension(&self, message: usize, mut scope: &str, name: &str) -> Option<&'a Field> {
        let find = |full_name: &str| self.fields.get(&(message, full_name, true)).copied();
        if let Some(full_name) = name.strip_prefix('.') {
            return find(full_name);
        }
        loop {
            let found = find(&qualify(scope, name));
            if found.is_some() || scope.is_empty() {
                return found;
            }
            scope = scope.rsplit_once('.').map_or("", |(parent, _)| parent);
        }
    }

    fn by_number(&self, site: Site<'_>, number: u32) -> Option<Definition<'_>> {
        Some((self, self.types.messages[*self.messages.get(site.message)?].field(number)?))
    }

    /// The text format names a group by its type.
    pub(super) fn text_name(&self, field: &'a Field) -> &'a str {
        match field.message() {
            Some(id) if field.kind == Type::Group => simple_name(&self.types.messages[id].name),
            _ => &field.name,
        }
    }
}
