//! Keeps a blocked or oversized operation from taking the connections and the memory that others need.

mod lock_waits;
mod write_limits;

use std::sync::OnceLock;

pub(crate) use lock_waits::{FIRST_LOCK_WAIT_MS, LockWaits, retry_locked};
pub use write_limits::{FreeSpace, TableSpace, WriteLimits};

/// State shared by all users of one set of connection pools.
#[derive(Default)]
pub(crate) struct Contention {
    pub(crate) lock_waits: LockWaits,
    /// Unset in commands that serve no clients.
    pub(crate) limits: OnceLock<Box<dyn WriteLimits>>,
}
