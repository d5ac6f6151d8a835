//! Publishes the staged changes and the snapshot of a table.

mod batch;
mod cell;
mod event;
mod publisher;
mod schema;

pub(crate) use publisher::run;
