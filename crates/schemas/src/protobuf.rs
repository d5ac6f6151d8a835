//! Protobuf schemas.
//!
//! protox parses the text and prost-reflect resolves its type names. A Base64 descriptor is first printed as text, so
//! both forms pass the same checks. The parsed schema keeps only its printed forms and a table of message types.

mod builtin;
mod compatibility;
mod decode;
mod descriptor;
mod editions;
mod encode;
mod features;
mod imports;
mod limits;
mod literal;
mod maps;
mod normalize;
mod options;
mod print;
mod resolve;
mod scan;
mod source;
mod strict;
mod structure;
mod types;
mod validate;
mod well_known;
mod wire;

use base64::{Engine, engine::general_purpose::STANDARD};
use prost::Message;

use self::{descriptor::File, imports::Linked, limits::Allowance, options::Definitions, source::Source, types::Types};
use crate::{
    error::{Incompatibility, InvalidPayload, InvalidSchema, TooComplex},
    limits::Budget,
    schema::Dependency,
    transcode,
};

/// The file name in a serialized descriptor. Clients replace it with the reference name when they load an import.
const FILE_NAME: &str = "default";

#[derive(Debug)]
pub(crate) struct ProtobufSchema {
    canonical: Box<str>,
    normalized: Box<str>,
    /// An encoded `FileDescriptorProto`.
    serialized: Box<[u8]>,
    types: Types,
    strict_check: Result<(), InvalidSchema>,
}

impl ProtobufSchema {
    pub(crate) fn parse(text: &str, dependencies: &[Dependency<'_>]) -> Result<Self, InvalidSchema> {
        if source::is_base64(text) {
            let text = descriptor_to_text(text, dependencies)?;
            Self::parse_text(&text, dependencies)
                .map_err(|error| InvalidSchema(format!("the descriptor is invalid as .proto text: {error}")))
        } else {
            Self::parse_text(text, dependencies)
        }
    }

    fn parse_text(text: &str, dependencies: &[Dependency<'_>]) -> Result<Self, InvalidSchema> {
        let mut allowance = Allowance::default();
        let source = Source::from_text(text, &mut allowance)?;
        let Linked { mut file, imports, used_by_imports } = imports::link(&source, dependencies, allowance)?;
        let canonical = print::print(&source.file)?;
        drop(source);

        let types = Types::new(&imports, &file);
        structure::check_resolved(&file, &types)?;
        let strict_check = strict::check(&file);
        let definitions = Definitions::new(&types);
        options::encode_all(&mut file, &definitions)?;
        let serialized = serialize(file.clone())?;
        options::decode_all(&mut file, &definitions)?;
        maps::use_map_syntax(&mut file);
        normalize::sort(&mut file)?;
        let normalized = print::print(&file)?;

        // The registry stores either text and parses it again, and printing can add tokens.
        for text in [&canonical, &normalized] {
            scan::prepare(text, &mut used_by_imports.clone())?;
        }
        Ok(Self {
            canonical: canonical.into(),
            normalized: normalized.into(),
            serialized: serialized.into(),
            types: types.into_reachable(),
            strict_check,
        })
    }

    pub(crate) fn canonical(&self) -> String {
        self.canonical.to_string()
    }

    pub(crate) fn normalized(&self) -> String {
        self.normalized.to_string()
    }

    pub(crate) fn formatted(&self, name: &str) -> Option<String> {
        match name {
            "serialized" => Some(STANDARD.encode(&self.serialized)),
            "ignore_extensions" => {
                let mut file = Source::from_text(&self.canonical, &mut Allowance::default()).ok()?.file;
                normalize::remove_extensions(&mut file).ok()?;
                print::print(&file).ok()
            }
            _ => None,
        }
    }

    pub(crate) fn check_strictly(&self) -> Result<(), InvalidSchema> {
        self.strict_check.clone()
    }

    pub(crate) fn incompatibilities(
        &self,
        writer: &Self,
        budget: &mut Budget,
    ) -> Result<Vec<Incompatibility>, TooComplex> {
        compatibility::check(&self.types, &writer.types, budget)
    }

    pub(crate) fn validate(&self, payload: &[u8]) -> Result<(), InvalidPayload> {
        validate::validate(&self.types, payload)
    }

    pub(crate) fn decode(&self, payload: &[u8]) -> Result<String, InvalidPayload> {
        decode::decode(&self.types, payload).map_err(|error| error.into_invalid("decode the Protobuf data"))
    }

    pub(crate) fn encode(&self, json: &str) -> Result<Vec<u8>, InvalidPayload> {
        let payload = transcode::parse(json).and_then(|value| encode::encode(&self.types, &value));
        payload.map_err(|error| error.into_invalid("encode the value as Protobuf"))
    }

    pub(crate) fn field_names(&self) -> Vec<String> {
        let messages = self.types.top_level.iter().filter_map(|id| self.types.messages.get(*id));
        messages.flat_map(|message| &message.fields).map(|field| field.name.to_string()).collect()
    }

    pub(crate) fn record_name(&self, payload: &[u8]) -> Option<String> {
        validate::record_name(&self.types, payload)
    }
}

fn descriptor_to_text(base64: &str, dependencies: &[Dependency<'_>]) -> Result<String, InvalidSchema> {
    let mut allowance = Allowance::default();
    let source = Source::from_base64(base64, &mut allowance)?;
    let Linked { mut file, imports, .. } = imports::link(&source, dependencies, allowance)?;
    let types = Types::new(&imports, &file);
    structure::check_resolved(&file, &types)?;
    options::decode_all(&mut file, &Definitions::new(&types))?;
    maps::use_map_syntax(&mut file);
    print::print(&file)
}

/// Encodes a file with resolved names and encoded options as protoc does.
fn serialize(mut file: File) -> Result<Vec<u8>, InvalidSchema> {
    file.name = FILE_NAME.to_owned();
    options::remove_uninterpreted(&mut file)?;
    editions::separate_option_imports(&mut file);
    file.for_each_scope_mut(&mut |scope| {
        for field in scope.fields.iter_mut().chain(scope.extensions) {
            field.json_name = Some(field.json_name.take().unwrap_or_else(|| field.default_json_name()));
            // The Python runtime rejects a long numeric default.
            field.default_value = literal::float_default(field).or(field.default_value.take());
        }
    });
    Ok(file.encode_to_vec())
}
