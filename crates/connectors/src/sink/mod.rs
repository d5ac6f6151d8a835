//! Writes the records of a topic to a table.

mod cell;
mod check;
mod conflict;
mod consumer;
mod key;
mod memory;
mod options;
mod request;
mod resync;
mod row;
mod table;
mod writer;

pub(crate) use consumer::run;
