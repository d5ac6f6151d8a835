//! The produce path: group commit.
//!
//! Requests of many connections and partitions wait in [`batcher`] and are written together by a
//! few writers ([`writer`]), each with a connection of its own, in one PostgreSQL
//! transaction. A partition is with one writer at a time, so its batches keep the order
//! of their arrival and its lock is never contended within a gateway.

mod batcher;
mod capacity;
mod locks;
mod memory;
mod placing;
mod predicted;
mod queue;
mod rows;
mod sequence;
mod stored_batches;
mod tail_ranges;
mod time_window;
mod transaction;
mod types;
mod unique_keys;
mod writer;

pub(super) use batcher::Batcher;
pub(super) use time_window::RecentEnds;
pub use types::{Append, AppendError, AppendReply, Appended, Reservation};
