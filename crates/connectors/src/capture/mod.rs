//! Publishes the staged changes and the snapshot of a table.

mod batch;
mod cell;
mod event;
mod inspection;
mod publisher;
mod resync;
mod schema;
mod summary;

pub(crate) use batch::max_row_bytes;
pub(crate) use inspection::inspect_paused;
pub(crate) use publisher::{records_of_chunk, run};
