//! Converts the keys, values and headers of records to and from JSON.

use base64::{Engine, prelude::BASE64_STANDARD};
use registry::Format;
use serde::{Deserialize, Serialize};

use super::error::{ConsoleError, Result};
use crate::operations::{
    decode::{Decoded, as_text, is_json},
    produce::Data,
};

/// The maximum length of `text`, in bytes.
const MAX_PREVIEW_TEXT: usize = 2_000;
const MAX_FULL_TEXT: usize = 4 * 1024 * 1024;

#[derive(Debug, Serialize)]
pub(super) struct Payload {
    format: &'static str,
    size: usize,
    text: String,
    truncated: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    base64: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    decode_error: Option<String>,
}

impl Payload {
    pub(super) fn new(bytes: &[u8], decoded: Option<Decoded>, is_full: bool) -> Self {
        let max_text = if is_full { MAX_FULL_TEXT } else { MAX_PREVIEW_TEXT };
        let shorten = |text: &str| (text[..text.floor_char_boundary(max_text)].to_owned(), text.len() > max_text);
        let (schema_id, result) = decoded.map(|decoded| (decoded.schema.to_string(), decoded.result)).unzip();
        let (format, (text, truncated)) = match (&result, as_text(bytes)) {
            (Some(Ok((Format::Avro, json))), _) => ("avro", shorten(json)),
            (Some(Ok((Format::Protobuf, json))), _) => ("protobuf", shorten(json)),
            (Some(Ok((Format::Json, json))), _) => ("json", shorten(json)),
            (_, Some(text)) => (if is_json(text) { "json" } else { "text" }, shorten(text)),
            (_, None) => ("binary", (hex::encode(&bytes[..bytes.len().min(max_text / 2)]), bytes.len() > max_text / 2)),
        };
        let base64 = is_full.then(|| BASE64_STANDARD.encode(bytes));
        Self {
            format,
            size: bytes.len(),
            text,
            truncated,
            base64,
            schema_id,
            decode_error: result.and_then(std::result::Result::err),
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Input {
    encoding: Encoding,
    data: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Encoding {
    Text,
    Hex,
    Base64,
    Schema,
}

impl Input {
    /// `field` names the input in an error message. Hexadecimal and Base64 may contain whitespace.
    pub(super) fn parse(self, field: &str) -> Result<Data> {
        let compact = || self.data.replace(char::is_whitespace, "");
        let invalid = |encoding: &str, error: String| {
            ConsoleError::invalid(format!("the {field} is not valid {encoding}: {error}"))
        };
        let bytes = match self.encoding {
            Encoding::Schema => return Ok(Data::Json(self.data)),
            Encoding::Text => self.data.into_bytes(),
            Encoding::Hex => hex::decode(compact()).map_err(|error| invalid("hexadecimal", error.to_string()))?,
            Encoding::Base64 => {
                BASE64_STANDARD.decode(compact()).map_err(|error| invalid("Base64", error.to_string()))?
            }
        };
        Ok(Data::Bytes(bytes.into()))
    }
}
