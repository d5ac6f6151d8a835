//! A bounded number of rows for one INSERT, so that a large batch is never held as rows all at once.

use super::columns::{Row, RowArrays};

const CHUNK_BYTES: usize = 1024 * 1024;

#[derive(Default)]
pub(crate) struct RowChunk {
    arrays: RowArrays,
    bytes: usize,
}

impl RowChunk {
    pub(crate) fn push(&mut self, row: &Row<'_>) {
        self.arrays.push(row);
        self.bytes += row.max_encoded_bytes();
    }

    pub(crate) fn is_full(&self) -> bool {
        self.bytes >= CHUNK_BYTES
    }

    pub(crate) fn take(&mut self) -> RowArrays {
        std::mem::take(self).arrays
    }
}
