//! Reads text files in the encodings that editors save.

use std::{borrow::Cow, fs, path::Path};

use encoding_rs::{Encoding, WINDOWS_1252};

use crate::Error;

/// Decodes by byte order mark, else as UTF-8, else as Latin-1, which is the encoding that Java assumes.
#[must_use]
pub fn decode(bytes: &[u8]) -> Cow<'_, str> {
    match (Encoding::for_bom(bytes), str::from_utf8(bytes)) {
        (Some((encoding, _)), _) => encoding.decode_with_bom_removal(bytes).0,
        (None, Ok(text)) => text.into(),
        (None, Err(_)) => WINDOWS_1252.decode_without_bom_handling(bytes).0,
    }
}

/// Parses a file and adds its path to any error.
pub(crate) fn parse_file<T>(path: &Path, parse: impl FnOnce(&[u8]) -> Result<T, Error>) -> Result<T, Error> {
    let bytes = fs::read(path).map_err(|source| Error::Io { path: path.to_owned(), source })?;
    parse(&bytes).map_err(|source| Error::InFile { path: path.to_owned(), source: Box::new(source) })
}
