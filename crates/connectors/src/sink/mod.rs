//! Writes the records of a topic to a table.

mod cell;
mod consumer;
mod document;
mod fetch;
mod request;
mod row;
mod source_types;

pub(crate) use consumer::run;
