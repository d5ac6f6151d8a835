//! Why a value cannot be converted, and where it is in the JSON document.

use std::fmt::Display;

use crate::{
    error::{InvalidPayload, TooComplex, abbreviate},
    json_text::Json,
    limits::{MAX_CHECK_STEPS, MAX_TRANSCODED_BYTES},
};

const EXCERPT_CHARS: usize = 80;

/// A message shows only the innermost segments of a longer path.
const MAX_PATH_SEGMENTS: usize = 16;

pub(crate) type Result<T> = std::result::Result<T, Error>;

#[derive(Debug)]
pub(crate) struct Error {
    problem: String,
    /// Starts with the innermost segment, because the callers add theirs while the error propagates.
    path: Vec<String>,
    /// Whether a limit is exceeded, which ends the search for a union branch.
    pub(crate) is_limit: bool,
}

impl Error {
    pub(crate) fn new(problem: impl Display) -> Self {
        Self { problem: problem.to_string(), path: Vec::new(), is_limit: false }
    }

    pub(crate) fn limit(problem: impl Display) -> Self {
        Self { is_limit: true, ..Self::new(problem) }
    }

    pub(crate) fn too_large() -> Self {
        Self::limit(format_args!("the value is larger than {} MiB", MAX_TRANSCODED_BYTES >> 20))
    }

    pub(crate) fn expected(expected: impl Display, found: &Json) -> Self {
        let found = match found {
            Json::Array(_) => "an array".to_owned(),
            Json::Object(_) => "an object".to_owned(),
            Json::String(text) => format!("{:?}", abbreviate(text, EXCERPT_CHARS)),
            Json::Number(text) => abbreviate(text, EXCERPT_CHARS),
            Json::Null | Json::Bool(_) => found.to_string(),
        };
        Self::new(format_args!("expected {expected}, found {found}"))
    }

    pub(crate) fn in_field(mut self, name: &str) -> Self {
        self.path.push(format!(".{}", abbreviate(name, EXCERPT_CHARS)));
        self
    }

    pub(crate) fn in_item(mut self, index: usize) -> Self {
        self.path.push(format!("[{index}]"));
        self
    }

    pub(crate) fn depth(&self) -> usize {
        self.path.len()
    }

    /// `action` completes "cannot", as in "decode the Avro data".
    pub(crate) fn into_invalid(self, action: &str) -> InvalidPayload {
        let omitted = if self.path.len() > MAX_PATH_SEGMENTS { "." } else { "" };
        let path: String = self.path.into_iter().take(MAX_PATH_SEGMENTS).rev().collect();
        InvalidPayload(format!("cannot {action} at ${omitted}{path}: {}", self.problem))
    }
}

impl From<TooComplex> for Error {
    fn from(_: TooComplex) -> Self {
        Self::limit(format_args!("the value is too complex; converting it takes more than {MAX_CHECK_STEPS} steps"))
    }
}
