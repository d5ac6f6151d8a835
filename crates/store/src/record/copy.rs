//! Rows in the format of `COPY … (FORMAT binary)`.

use bytes::{BufMut, BytesMut};
use sqlx::{PgConnection, postgres::PgCopyIn};

use super::columns::Row;

const SIGNATURE: &[u8] = b"PGCOPY\n\xff\r\n\0";

/// Rows are sent in chunks of about this size, so that PostgreSQL parses one while the next is encoded.
const CHUNK_BYTES: usize = 128 * 1024;

/// Writes the rows of one COPY of [`ROW_COLUMNS`](super::ROW_COLUMNS).
pub(crate) struct CopyEncoder {
    out: BytesMut,
}

impl CopyEncoder {
    pub(crate) fn new() -> Self {
        let mut out = BytesMut::with_capacity(256 * 1024);
        out.put_slice(SIGNATURE);
        out.put_i32(0); // flags
        out.put_i32(0); // length of the header extension
        Self { out }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.out.len() >= CHUNK_BYTES
    }

    /// Sends the rows encoded so far. A large row is split, because the driver copies each message to a buffer that it keeps.
    pub(crate) async fn flush(&mut self, copy: &mut PgCopyIn<&mut PgConnection>) -> Result<(), sqlx::Error> {
        for chunk in self.out.chunks(2 * CHUNK_BYTES) {
            copy.send(chunk).await?;
            // A socket that never fills up would let one COPY occupy the thread.
            tokio::task::yield_now().await;
        }
        self.out.clear();
        Ok(())
    }

    pub(crate) fn finish(mut self) -> BytesMut {
        self.out.put_i16(-1);
        self.out
    }

    pub(crate) fn push(&mut self, row: &Row<'_>) {
        self.out.reserve(row.max_encoded_bytes());
        row.copy_to(None, &mut self.out);
    }

    /// For a COPY that has enqueued_at, too, as its last column; in microseconds since 2000.
    pub(crate) fn push_at(&mut self, row: &Row<'_>, enqueued_us: i64) {
        self.out.reserve(row.max_encoded_bytes());
        row.copy_to(Some(enqueued_us), &mut self.out);
    }
}
