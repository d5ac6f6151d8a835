//! Avro, Protobuf and JSON Schema for the schema registry: parsing, canonical text, compatibility rules, payload
//! validation, and conversion between payloads and JSON.
//!
//! Every function is pure: this crate opens no file or URL and reads no clock. Functions recurse within the bounds in
//! [`limits`], so call them on a thread that has [`limits::STACK_BYTES`] of stack.

pub mod limits;

mod avro;
mod error;
mod json;
mod json_text;
mod protobuf;
mod schema;
mod transcode;

pub use error::{Incompatibility, InvalidPayload, InvalidSchema, TooComplex};
pub use schema::{Dependency, Format, Schema};
