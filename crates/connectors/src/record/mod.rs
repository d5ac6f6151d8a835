//! Reads the records of a topic, for sinks and for the resync of a capture.

mod document;
mod fetch;
mod source_types;

pub(crate) use document::{Dialect, Document, Lookup, Members, Schemas, Unfit, if_valid, members};
pub(crate) use fetch::{Record, unpack};
pub(crate) use source_types::SourceTypes;
