//! JSON Schema: parsing, references, compatibility and payload validation.

#![allow(clippy::unwrap_used, clippy::panic, reason = "the helper functions of tests may panic too")]

mod compatibility;
mod generated;
mod generators;
mod limits;
mod parsing;
mod references;
mod soundness;
mod support;
mod transcoding;
mod validation;
