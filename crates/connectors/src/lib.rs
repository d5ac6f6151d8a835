//! Captures, which publish the changes of a table to a topic, and sinks, which write a topic to a table
//! (docs/design/connectors.md).
//!
//! This crate converts between rows and records, and runs one task per connector. `store` has the statements.

mod capture;
mod decimal;
mod differences;
mod layout;
mod literal;
mod record;
mod sink;
mod temporal;
mod workers;

pub use workers::Workers;
