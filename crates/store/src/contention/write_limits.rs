use std::time::Instant;

use futures::future::BoxFuture;

use crate::error::StoreError;

/// Bytes in a time partition. Free space in one of its two files is of no use to the other.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TableSpace {
    pub table_bytes: u64,
    /// For values of more than about 2 KB.
    pub toast_bytes: u64,
}

/// The space that is left on the built-in server's volume or in the storage budget, whichever is less.
#[derive(Debug, Clone, Copy)]
pub struct FreeSpace {
    pub available_bytes: u64,
    pub is_low: bool,
}

/// The conditions that a serving gateway places on writes.
pub trait WriteLimits: Send + Sync {
    /// Whether the gateway was frozen since `queued_at` or its lease has expired. Clients may have resent the batch elsewhere.
    fn is_fenced(&self, queued_at: Instant) -> bool;

    /// Whether batches that wait for a lock should be rejected early to free their memory.
    fn is_memory_low(&self) -> bool;

    /// Counts an append against the free disk space, if that is known. The caller drops the result when the append has ended.
    ///
    /// # Errors
    /// [`StoreError::DiskFull`].
    fn reserve_disk(&self, needed: TableSpace) -> Result<Box<dyn Send + Sync>, StoreError>;

    /// Whether the database's volume is known to be low on space. The gateway's role is then a superuser.
    fn is_disk_low(&self) -> bool;

    /// `None` if the space is unknown.
    fn free_space(&self) -> Option<FreeSpace> {
        None
    }

    /// Waits for memory to decompress a batch of a committing transaction. Dropping the result releases the memory.
    fn reserve_for_commit(&self, bytes: usize) -> BoxFuture<'_, Box<dyn Send + Sync>>;
}
