//! The types of a schema and its dependencies.
//!
//! Types refer to each other by index, so a long chain of named types is dropped without recursion.

use std::ops::{Index, IndexMut};

use super::{excerpt, layout::EncodedField, name::Name};
use crate::json_text::Json;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct TypeId(u32);

/// Starts with the primitive types without properties, which all their uses share.
#[derive(Debug)]
pub(super) struct Types(Vec<Type>);

/// Attributes that the specification does not define, and those of logical types.
pub(super) type Properties = Box<[(String, Json)]>;

#[derive(Debug)]
pub(super) struct Type {
    pub(super) kind: Kind,
    /// Set for records, enums and fixed types.
    pub(super) named: Option<Box<Named>>,
    pub(super) properties: Properties,
    /// Set if the properties describe a valid decimal logical type.
    pub(super) decimal: Option<Decimal>,
    /// Whether the logical type is `uuid`, which applies only to strings and to fixed types of 16 bytes.
    pub(super) is_uuid: bool,
}

#[derive(Debug)]
pub(super) enum Kind {
    Primitive(Primitive),
    Array(TypeId),
    Map(TypeId),
    Union(Box<[TypeId]>),
    Record(Box<Record>),
    Enum(Box<Enum>),
    Fixed(u32),
    /// A named type whose definition is being parsed.
    Incomplete,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Primitive {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
}

#[derive(Debug)]
pub(super) struct Named {
    pub(super) name: Name,
    pub(super) doc: Option<Box<str>>,
    pub(super) aliases: Box<[Name]>,
}

#[derive(Debug)]
pub(super) struct Record {
    /// Whether the type is `error`, which Avro protocols use for exceptions.
    pub(super) is_error: bool,
    pub(super) fields: NameList<Field>,
    pub(super) encoded_fields: Box<[EncodedField]>,
}

#[derive(Debug)]
pub(super) struct Field {
    pub(super) name: Box<str>,
    pub(super) type_id: TypeId,
    pub(super) doc: Option<Box<str>>,
    pub(super) default: Option<Json>,
    /// Whether there is a default that a reader can convert to the field's type.
    pub(super) has_usable_default: bool,
    /// `None` is ascending.
    pub(super) order: Option<&'static str>,
    pub(super) aliases: Box<[Box<str>]>,
    pub(super) properties: Properties,
}

#[derive(Debug)]
pub(super) struct Enum {
    pub(super) symbols: NameList<Box<str>>,
    pub(super) default: Option<Box<str>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Decimal {
    pub(super) precision: u32,
    pub(super) scale: u32,
}

impl Default for Types {
    fn default() -> Self {
        Self(Primitive::ALL.map(|primitive| Type::new(Kind::Primitive(primitive), Box::default())).into())
    }
}

impl Types {
    pub(super) fn next_id(&self) -> TypeId {
        TypeId(self.0.len() as u32)
    }

    pub(super) fn add(&mut self, added: Type) -> TypeId {
        let id = self.next_id();
        self.0.push(added);
        id
    }

    /// Removes the type `first` and all later types.
    pub(super) fn truncate(&mut self, first: TypeId) {
        self.0.truncate(first.0 as usize);
    }

    pub(super) fn shrink_to_fit(&mut self) {
        self.0.shrink_to_fit();
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (TypeId, &Type)> {
        (0..).map(TypeId).zip(&self.0)
    }
}

impl Index<TypeId> for Types {
    type Output = Type;

    fn index(&self, id: TypeId) -> &Type {
        &self.0[id.0 as usize]
    }
}

impl IndexMut<TypeId> for Types {
    fn index_mut(&mut self, id: TypeId) -> &mut Type {
        &mut self.0[id.0 as usize]
    }
}

impl Type {
    pub(super) fn new(kind: Kind, properties: Properties) -> Self {
        let decimal = Decimal::of(&kind, &properties);
        let is_uuid = properties
            .iter()
            .any(|(key, value)| key == "logicalType" && matches!(value, Json::String(name) if name == "uuid"));
        Self { kind, named: None, properties, decimal, is_uuid }
    }

    pub(super) fn name(&self) -> Option<&Name> {
        self.named.as_ref().map(|named| &named.name)
    }

    pub(super) fn aliases(&self) -> &[Name] {
        self.named.as_ref().map_or(&[], |named| &named.aliases)
    }

    /// The type in a message, such as `int` or `record shop.Order`.
    pub(super) fn describe(&self) -> String {
        match self.name() {
            Some(name) => format!("{} {}", self.kind.keyword(), excerpt(&name.to_string())),
            None => self.kind.keyword().to_owned(),
        }
    }
}

impl Kind {
    pub(super) fn keyword(&self) -> &'static str {
        match self {
            Self::Primitive(primitive) => primitive.keyword(),
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Union(_) => "union",
            Self::Record(_) | Self::Incomplete => "record",
            Self::Enum(_) => "enum",
            Self::Fixed(_) => "fixed",
        }
    }
}

impl Primitive {
    /// In the order of the variants.
    const ALL: [Self; 8] =
        [Self::Null, Self::Boolean, Self::Int, Self::Long, Self::Float, Self::Double, Self::Bytes, Self::String];

    pub(super) fn from_keyword(keyword: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|primitive| primitive.keyword() == keyword)
    }

    pub(super) fn keyword(self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Bytes => "bytes",
            Self::String => "string",
        }
    }

    /// The ID of this type without properties.
    pub(super) fn id(self) -> TypeId {
        TypeId(self as u32)
    }
}

impl Enum {
    pub(super) fn has_usable_default(&self) -> bool {
        self.default.as_ref().is_some_and(|default| self.symbols.position(default).is_some())
    }
}

impl Decimal {
    /// The specification requires that an invalid logical type is ignored.
    fn of(kind: &Kind, properties: &Properties) -> Option<Self> {
        let max_precision = match kind {
            Kind::Primitive(Primitive::Bytes) => f64::INFINITY,
            Kind::Fixed(size) => (f64::from(*size) * 8.0 - 1.0) * std::f64::consts::LOG10_2,
            _ => return None,
        };
        let get = |key: &str| properties.iter().find(|(name, _)| name == key).map(|(_, value)| value);
        let integer = |value: &Json| if let Json::Number(text) = value { text.parse::<u32>().ok() } else { None };
        let is_decimal = matches!(get("logicalType")?, Json::String(name) if name == "decimal");
        let precision = integer(get("precision")?)?;
        let scale = get("scale").map_or(Some(0), integer)?;
        let is_valid = precision > 0 && f64::from(precision) <= max_precision && scale <= precision;
        (is_decimal && is_valid).then_some(Self { precision, scale })
    }
}

impl AsRef<str> for Field {
    fn as_ref(&self) -> &str {
        &self.name
    }
}

/// Fields or symbols in their declared order, with a lookup by name.
#[derive(Debug)]
pub(super) struct NameList<T> {
    pub(super) items: Box<[T]>,
    /// The positions of the items, sorted by name.
    sorted: Box<[u32]>,
}

impl<T: AsRef<str>> NameList<T> {
    /// Fails with a name that occurs twice.
    pub(super) fn new(items: Vec<T>) -> Result<Self, String> {
        let name = |position: u32| items[position as usize].as_ref();
        let mut sorted: Box<[u32]> = (0..items.len() as u32).collect();
        sorted.sort_unstable_by_key(|&position| name(position));
        match sorted.windows(2).find(|pair| name(pair[0]) == name(pair[1])) {
            Some(pair) => Err(excerpt(name(pair[0]))),
            None => Ok(Self { items: items.into(), sorted }),
        }
    }

    pub(super) fn position(&self, name: &str) -> Option<usize> {
        let found = self.sorted.binary_search_by_key(&name, |&position| self.items[position as usize].as_ref());
        Some(self.sorted[found.ok()?] as usize)
    }
}
