//! The content of a schema, as the API and the export file represent it.

use schemas::Format;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::DeserializeOwned};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use store::{NewSchema, SchemaHashes, SchemaRow, Subject};
use uuid::{Builder, Uuid};

use crate::{
    contract::{Metadata, Part, RuleSet, null_as_default},
    error::{Code, Result, corrupt},
    limits::{MAX_REFERENCES, MAX_SCHEMA_BYTES},
    name::{parse_subject, qualified, quoted},
};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Reference {
    /// The Avro type name, Protobuf import path or JSON Schema `$ref` URI.
    pub name: String,
    /// In the context of the referencing schema, unless it is qualified.
    pub subject: String,
    /// A request may use -1 for the latest version.
    pub version: i32,
}

impl Reference {
    /// The referenced version, for a schema in `context`.
    pub fn target(&self, context: &str) -> Result<(Subject, i32)> {
        let subject = parse_subject(&self.subject, context);
        Ok((subject.map_err(|error| Code::InvalidSchema.error(format!("Invalid reference: {error}")))?, self.version))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Definition {
    #[serde(
        rename = "schemaType",
        default = "avro",
        serialize_with = "write_format",
        deserialize_with = "read_format"
    )]
    pub format: Format,
    #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<Reference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<RuleSet>,
    #[serde(rename = "schema", default, deserialize_with = "null_as_default")]
    pub text: String,
}

fn avro() -> Format {
    Format::Avro
}

fn write_format<S: Serializer>(format: &Format, serializer: S) -> std::result::Result<S::Ok, S::Error> {
    serializer.serialize_str(format.name())
}

fn read_format<'de, D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Format, D::Error> {
    match null_as_default::<D, String>(deserializer)?.as_str() {
        "" => Ok(Format::Avro),
        name => Format::from_name(name).ok_or_else(|| {
            serde::de::Error::custom(format!("unknown schemaType {}; use AVRO, PROTOBUF or JSON", quoted(name)))
        }),
    }
}

pub(crate) fn read_part<T: DeserializeOwned>(stored: Option<&Value>) -> Result<Option<T>> {
    stored.map(T::deserialize).transpose().map_err(|error| corrupt("the metadata or rule set of a schema", error))
}

impl Definition {
    pub(crate) fn from_row(row: SchemaRow) -> Result<Self> {
        Ok(Self {
            format: Format::from_name(&row.schema_type)
                .ok_or_else(|| corrupt("unknown schema type", &row.schema_type))?,
            references: serde_json::from_value(row.references)
                .map_err(|error| corrupt("the references of a schema", error))?,
            metadata: read_part(row.metadata.as_ref())?,
            rule_set: read_part(row.rule_set.as_ref())?,
            text: row.text,
        })
    }

    /// Without `guid`, the GUID is derived from the content, so a schema has the same GUID in every context.
    pub(crate) fn into_new_schema(self, context: &str, hashes: SchemaHashes, guid: Option<Uuid>) -> Result<NewSchema> {
        let targets = self.targets(context)?;
        let metadata = Metadata::layered([self.metadata.as_ref(), None, None]).map(|metadata| json!(metadata));
        let rule_set = RuleSet::layered([self.rule_set.as_ref(), None, None]).map(|rule_set| json!(rule_set));
        let digest = Sha256::new().chain_update(hashes.canonical).chain_update(json!([metadata, rule_set]).to_string());
        let mut derived = [0; 16];
        derived.copy_from_slice(&digest.finalize()[..16]);
        let row = SchemaRow {
            // Some UUID libraries reject a value without a known version and variant.
            guid: guid.unwrap_or(Builder::from_sha1_bytes(derived).into_uuid()),
            schema_type: self.format.name().to_owned(),
            references: json!(self.references),
            text: self.text,
            metadata,
            rule_set,
        };
        Ok(NewSchema { row, hashes, targets, created_at_us: None })
    }

    pub(crate) fn targets(&self, context: &str) -> Result<Vec<(Subject, i32)>> {
        self.references.iter().map(|reference| reference.target(context)).collect()
    }

    /// The references with qualified subjects, for a schema in `context`.
    pub fn qualified_references(&self, context: &str) -> Result<Vec<Reference>> {
        let qualify = |reference: &Reference| {
            Ok(Reference { subject: qualified(&reference.target(context)?.0), ..reference.clone() })
        };
        self.references.iter().map(qualify).collect()
    }

    /// Hashes the format and the references with each text. Stored rows depend on this encoding.
    pub(crate) fn hashes(&self, context: &str, canonical: &str, normalized: &str) -> Result<SchemaHashes> {
        let hash = |references: &[Reference], text: &str| {
            let references: Vec<_> = references.iter().map(|one| (&one.name, &one.subject, one.version)).collect();
            let head = json!([self.format.name(), references]).to_string();
            Sha256::new().chain_update(head).chain_update(text).finalize().into()
        };
        let mut references = self.qualified_references(context)?;
        let canonical = hash(&references, canonical);
        references.sort();
        references.dedup();
        Ok(SchemaHashes { canonical, normalized: hash(&references, normalized) })
    }

    /// Whether the text is a Protobuf file descriptor in Base64.
    pub fn is_descriptor(&self) -> bool {
        self.format == Format::Protobuf && !self.text.is_empty() && !self.text.contains([';', '{'])
    }

    pub(crate) fn size(&self) -> usize {
        let parts = serde_json::to_string(&(&self.metadata, &self.rule_set, &self.references));
        self.text.len() + parts.map_or(0, |parts| parts.len())
    }

    pub fn check_size(&self) -> Result<()> {
        if self.references.len() > MAX_REFERENCES {
            return Err(
                Code::InvalidSchema.error(format!("Invalid schema: it has more than {MAX_REFERENCES} references"))
            );
        }
        match self.size() {
            size if size > MAX_SCHEMA_BYTES => Err(Code::SchemaTooLarge
                .error(format!("The schema has {size} bytes, and the maximum is {MAX_SCHEMA_BYTES}"))),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_and_the_guid_are_stable() {
        let references = json!([{"name": "n", "subject": "s", "version": 1}]);
        let definition: Definition = serde_json::from_value(json!({"schema": "t", "references": references})).unwrap();
        let hashes = definition.hashes(".c", "t", "t").unwrap();
        assert_eq!(hashes.canonical[..], Sha256::digest(r#"["AVRO",[["n",":.c:s",1]]]t"#)[..]);
        let guid = definition.into_new_schema(".c", hashes, None).unwrap().row.guid;
        assert_eq!(guid.as_bytes()[..6], Sha256::digest([&hashes.canonical[..], b"[null,null]"].concat())[..6]);
    }
}
