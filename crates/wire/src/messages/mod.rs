//! All requests and responses: those of kafka-protocol, and generated ones where that crate lacks a version.
//!
//! A generated message hides the crate's message of the same name and has the same traits and `with_` methods.
//! `GENERATED` in scripts/message_structs.py lists them.

mod generated;
mod kinds;
mod structure;
#[cfg(test)]
mod tests;
mod value;

pub use generated::*;
