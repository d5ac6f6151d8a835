//! Reads one file, given as .proto text or as a Base64 `FileDescriptorProto`.

use std::collections::BTreeSet;

use base64::{
    Engine, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use prost::Message;
use prost_types::{FileDescriptorProto, source_code_info::Location};

use super::{
    descriptor::File,
    editions,
    limits::Allowance,
    scan::{self, RESERVED_NAME_PREFIX},
    structure,
    wire::{Reader, Value},
};
use crate::{
    error::{InvalidSchema, abbreviate},
    limits::MAX_NESTING,
};

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// The field number of `FileDescriptorProto.source_code_info`.
const SOURCE_CODE_INFO: u32 = 9;

/// A file with its names and options as they were written.
pub(super) struct Source {
    pub file: File,
    locations: Vec<Location>,
}

/// Every .proto statement contains a character that Base64 does not use.
pub(super) fn is_base64(text: &str) -> bool {
    let text = text.trim();
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=\r\n".contains(&byte))
}

impl Source {
    pub(super) fn read(text: &str, allowance: &mut Allowance) -> Result<Self, InvalidSchema> {
        if is_base64(text) { Self::from_base64(text, allowance) } else { Self::from_text(text, allowance) }
    }

    pub(super) fn from_text(text: &str, allowance: &mut Allowance) -> Result<Self, InvalidSchema> {
        if text.trim().is_empty() {
            return Err(InvalidSchema("the schema is empty".to_owned()));
        }
        let (text, edition) = scan::prepare(text, allowance)?;
        let mut parsed: FileDescriptorProto = protox::file::File::from_source("", &text).map_err(syntax_error)?.into();
        let locations = parsed.source_code_info.take().unwrap_or_default().location;
        let mut source = Self { locations, ..Self::from_descriptor(&parsed.encode_to_vec(), allowance)? };
        restore_reserved_names(&mut source.file);
        if let Some(edition) = edition {
            editions::restore(&mut source.file, edition);
        }
        Ok(source)
    }

    pub(super) fn from_base64(text: &str, allowance: &mut Allowance) -> Result<Self, InvalidSchema> {
        let bytes = BASE64.decode(text.trim().replace(['\r', '\n'], "")).map_err(|_| not_a_descriptor())?;
        count_elements(&bytes, 0, allowance)?;
        Self::from_descriptor(&bytes, allowance)
    }

    pub(super) fn from_descriptor(bytes: &[u8], allowance: &mut Allowance) -> Result<Self, InvalidSchema> {
        let mut file = File::decode(bytes).map_err(|_| not_a_descriptor())?;
        editions::merge_option_imports(&mut file);
        structure::check(&file, allowance)?;
        remove_duplicate_imports(&mut file);
        Ok(Self { file, locations: Vec::new() })
    }

    /// An error for the element at a `SourceCodeInfo` path.
    pub(super) fn error_at(&self, path: &[i32], problem: &str) -> InvalidSchema {
        let enclosing = self.locations.iter().filter(|location| path.starts_with(&location.path));
        let problem = shorten(problem);
        InvalidSchema(match enclosing.max_by_key(|location| location.path.len()).map(|location| &location.span[..]) {
            Some([line, column, ..]) => format!("line {}, column {}: {problem}", line + 1, column + 1),
            _ => problem,
        })
    }
}

fn not_a_descriptor() -> InvalidSchema {
    InvalidSchema("the schema is neither .proto text nor a Base64 FileDescriptorProto".to_owned())
}

fn syntax_error(error: protox::Error) -> InvalidSchema {
    // Only the debug form has the position, as `FILE:LINE:COLUMN: MESSAGE`.
    let debug = format!("{error:?}");
    let position = debug.strip_prefix(':').and_then(|rest| rest.split_once(": ")?.0.split_once(':'));
    let problem = shorten(&error.to_string());
    InvalidSchema(match position {
        Some((line, column)) => format!("line {line}, column {column}: {problem}"),
        None => problem,
    })
}

/// Truncates a message that can quote input of any length.
pub(super) fn shorten(message: &str) -> String {
    abbreviate(message, 200)
}

/// Counts everything in a descriptor that could be a nested message, because two bytes can decode to a large struct.
fn count_elements(bytes: &[u8], depth: usize, allowance: &mut Allowance) -> Result<(), InvalidSchema> {
    let mut reader = Reader::new(bytes);
    while let Ok(Some((number, value))) = reader.next_field() {
        let nested = match value {
            Value::Bytes(nested) if depth > 0 || number != SOURCE_CODE_INFO => nested,
            _ => continue,
        };
        allowance.spend_text(1, if depth == 0 { nested.len() } else { 0 })?;
        if depth < MAX_NESTING {
            count_elements(nested, depth + 1, allowance)?;
        }
    }
    Ok(())
}

fn restore_reserved_names(file: &mut File) {
    file.for_each_scope_mut(&mut |scope| {
        let in_messages = scope.messages.iter_mut().flat_map(|message| &mut message.reserved_names);
        let in_enums = scope.enums.iter_mut().flat_map(|definition| &mut definition.reserved_names);
        for name in in_messages.chain(in_enums).filter(|name| name.starts_with(RESERVED_NAME_PREFIX)) {
            name.remove(0);
        }
    });
}

fn remove_duplicate_imports(file: &mut File) {
    let mut seen = BTreeSet::new();
    let imports = file.imports.iter().filter(|name| seen.insert(*name)).cloned().collect();
    set_imports(file, imports);
}

/// Replaces the list of imports with another order of the same names, and keeps the `public` and `weak` modifiers.
pub(super) fn set_imports(file: &mut File, imports: Vec<String>) {
    for indexes in [&mut file.public_imports, &mut file.weak_imports] {
        let names: BTreeSet<_> =
            indexes.iter().filter_map(|&index| file.imports.get(usize::try_from(index).ok()?)).collect();
        *indexes = (0..).zip(&imports).filter(|(_, name)| names.contains(name)).map(|(index, _)| index).collect();
    }
    file.imports = imports;
}
