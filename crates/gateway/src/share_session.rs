//! Share sessions (KIP-932): the partitions that a member fetches from this gateway, and the epoch of its next request.
//!
//! Sessions hold no delivery state. That is in PostgreSQL (docs/design/queues.md).

mod availability;
mod cache;
mod session;

pub(crate) use availability::{Claim, Eagerness, IdleRequest, POLL_INTERVAL};
pub(crate) use cache::{FINAL_EPOCH, INITIAL_EPOCH, ShareSessions};
pub(crate) use session::{SharePartition, ShareSession};
