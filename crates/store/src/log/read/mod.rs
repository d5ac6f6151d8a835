//! The fetch path: rows become record batches again.

mod ahead;
mod as_role;
mod fetch;
mod go_on;
mod runs;
mod scope;
mod source;
mod statements;
mod timestamp;

pub(super) use ahead::ReadAhead;
pub use fetch::{Fetched, ReadError};
pub(super) use statements::{ReadStatements, TimePartitionStatements};
pub use timestamp::OffsetAndTimestamp;
