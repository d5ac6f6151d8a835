//! A parsed schema of any format.

use crate::{
    avro::AvroSchema,
    error::{Incompatibility, InvalidPayload, InvalidSchema, TooComplex},
    json::JsonSchema,
    limits::Budget,
    protobuf::ProtobufSchema,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Format {
    Avro,
    Protobuf,
    Json,
}

impl Format {
    pub const ALL: [Self; 3] = [Self::Json, Self::Protobuf, Self::Avro];

    /// The value of `schemaType` in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Protobuf => "PROTOBUF",
            Self::Json => "JSON",
        }
    }

    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.name() == name)
    }
}

/// A schema that another schema references, directly or indirectly.
#[derive(Debug, Clone, Copy)]
pub struct Dependency<'a> {
    /// The name of the reference: an Avro type name, a Protobuf import path or a JSON Schema `$ref` URI.
    pub name: &'a str,
    pub text: &'a str,
}

#[derive(Debug)]
pub struct Schema(Parsed);

#[derive(Debug)]
enum Parsed {
    Avro(AvroSchema),
    Protobuf(ProtobufSchema),
    Json(JsonSchema),
}

macro_rules! dispatch {
    ($self:ident, $schema:ident => $call:expr) => {
        match &$self.0 {
            Parsed::Avro($schema) => $call,
            Parsed::Protobuf($schema) => $call,
            Parsed::Json($schema) => $call,
        }
    };
}

impl Schema {
    /// Parses `text`. Each of `dependencies` has a distinct name and follows the schemas that it references.
    ///
    /// # Errors
    /// The text or a dependency is invalid, or a type, import or `$ref` is not among the dependencies.
    pub fn parse(format: Format, text: &str, dependencies: &[Dependency<'_>]) -> Result<Self, InvalidSchema> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        Ok(Self(match format {
            Format::Avro => Parsed::Avro(AvroSchema::parse(text, dependencies)?),
            Format::Protobuf => Parsed::Protobuf(ProtobufSchema::parse(text, dependencies)?),
            Format::Json => Parsed::Json(JsonSchema::parse(text, dependencies)?),
        }))
    }

    pub fn format(&self) -> Format {
        match self.0 {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Protobuf(_) => Format::Protobuf,
            Parsed::Json(_) => Format::Json,
        }
    }

    /// The text that the registry stores and returns. Parsing it again gives the same canonical text.
    ///
    /// This text identifies a schema, so a change to it would give stored schemas a second ID.
    pub fn canonical(&self) -> String {
        dispatch!(self, schema => schema.canonical())
    }

    /// The canonical text with `normalize=true`, which is independent of any order that has no meaning.
    pub fn normalized(&self) -> String {
        dispatch!(self, schema => schema.normalized())
    }

    /// The text for the API's `format` parameter, such as `resolved` (Avro) or `serialized` (Protobuf), or `None` if the
    /// name does not apply to this schema's format.
    pub fn formatted(&self, name: &str) -> Option<String> {
        dispatch!(self, schema => schema.formatted(name))
    }

    /// Checks the rules that apply only to new schemas. Imported schemas are exempt, because other registries have
    /// accepted violations.
    ///
    /// # Errors
    /// For example, an Avro name contains a hyphen.
    pub fn check_strictly(&self) -> Result<(), InvalidSchema> {
        dispatch!(self, schema => schema.check_strictly())
    }

    /// The same for the next version of `previous`, which can keep the violations that were imported with it.
    ///
    /// # Errors
    /// For example, an Avro name contains a hyphen and is new.
    pub fn check_strictly_after(&self, previous: &Self) -> Result<(), InvalidSchema> {
        match (&self.0, &previous.0) {
            (Parsed::Avro(schema), Parsed::Avro(previous)) => schema.check_strictly_after(previous),
            (Parsed::Protobuf(_), Parsed::Protobuf(_)) | (Parsed::Json(_), Parsed::Json(_)) => {
                self.check_strictly().or_else(|error| previous.check_strictly().err().map(drop).ok_or(error))
            }
            _ => self.check_strictly(),
        }
    }

    /// Checks the defaults of Avro fields, which Confluent's registry does only when it normalizes.
    ///
    /// # Errors
    /// A default does not match its field's type.
    pub fn check_defaults(&self) -> Result<(), InvalidSchema> {
        match &self.0 {
            Parsed::Avro(schema) => schema.check_defaults(),
            Parsed::Protobuf(_) | Parsed::Json(_) => Ok(()),
        }
    }

    /// The reasons why this schema cannot read all data written with `writer`. Empty if it can.
    ///
    /// # Errors
    /// The check exceeds `budget`.
    pub fn incompatibilities(&self, writer: &Self, budget: &mut Budget) -> Result<Vec<Incompatibility>, TooComplex> {
        match (&self.0, &writer.0) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => reader.incompatibilities(writer, budget),
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => reader.incompatibilities(writer, budget),
            (Parsed::Json(reader), Parsed::Json(writer)) => reader.incompatibilities(writer, budget),
            _ => Ok(vec![Incompatibility {
                kind: "SCHEMA_TYPE_CHANGED",
                path: "/".to_owned(),
                description: format!(
                    "The reader schema has type {} and the writer schema has type {}",
                    self.format().name(),
                    writer.format().name()
                ),
            }]),
        }
    }

    /// Decodes the bytes that follow the schema ID in a record. For Protobuf, they start with the message indexes.
    ///
    /// # Errors
    /// The bytes are not exactly one instance of this schema.
    pub fn validate(&self, payload: &[u8]) -> Result<(), InvalidPayload> {
        dispatch!(self, schema => schema.validate(payload))
    }

    /// Converts the bytes that follow the schema ID to compact JSON text. For Protobuf, they start with the message
    /// indexes. A JSON Schema payload is returned unchanged, even if it does not match the schema.
    ///
    /// # Errors
    /// The bytes are malformed, or the value exceeds one of the [`limits`](crate::limits).
    pub fn decode(&self, payload: &[u8]) -> Result<String, InvalidPayload> {
        dispatch!(self, schema => schema.decode(payload))
    }

    /// Like [`decode`](Self::decode), but Avro's bytes become Base64, as Protobuf's do.
    ///
    /// # Errors
    /// As for [`decode`](Self::decode).
    pub fn decode_with_base64(&self, payload: &[u8]) -> Result<String, InvalidPayload> {
        match &self.0 {
            Parsed::Avro(schema) => schema.decode_as(payload, true),
            _ => self.decode(payload),
        }
    }

    /// Converts JSON text to the bytes that follow the schema ID. For Protobuf, the value is an instance of the first
    /// message of the file. This is the inverse of [`decode`](Self::decode).
    ///
    /// # Errors
    /// The text is not an instance of this schema, or the value exceeds one of the [`limits`](crate::limits).
    pub fn encode(&self, json: &str) -> Result<Vec<u8>, InvalidPayload> {
        dispatch!(self, schema => schema.encode(json))
    }

    /// The names of the top-level fields: of the Avro record, the top-level Protobuf messages or the JSON object.
    pub fn field_names(&self) -> Vec<String> {
        dispatch!(self, schema => schema.field_names())
    }

    /// The name that `RecordNameStrategy` derives from the payload of [`validate`](Self::validate): the full name of
    /// the Avro type or Protobuf message, or the title of the JSON Schema.
    pub fn record_name(&self, payload: &[u8]) -> Option<String> {
        dispatch!(self, schema => schema.record_name(payload))
    }
}
