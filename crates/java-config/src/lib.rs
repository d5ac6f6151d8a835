//! Readers for the Java file formats in which Kafka brokers and clients are configured.
//!
//! Error messages never quote a file's contents, which can include passwords.

pub mod jaas;
pub mod keystore;
pub mod properties;

pub mod text;

use std::{io, path::PathBuf};

/// Why a configuration could not be read.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot read {}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("line {line}: {reason}")]
    Syntax { line: usize, reason: String },
    #[error("{}, {source}", path.display())]
    InFile { path: PathBuf, source: Box<Error> },
    #[error("{0}")]
    KeyStore(String),
}
