//! Records as rows of the message table and back (storage.md D4). What a record becomes is decided
//! here and nowhere else.

mod chunk;
mod column;
mod columns;
mod copy;
mod decode;
mod encode;
mod headers;
mod schedule;
mod storage_format;
mod timestamp;
mod unique_key;

pub(crate) use chunk::RowChunk;
pub(crate) use columns::{
    AFTER_ROW_ARRAYS, ENQUEUED_MS, FIRST_SEQ, HAS_RECORDS, ONLY_ROW_ARRAYS, PLAIN, RECORD_COLUMNS, ROW_ARRAYS,
    ROW_COLUMNS, RecordColumns, Row, RowArrays, SNAPPY, flags, priority,
};
pub(crate) use copy::CopyEncoder;
pub(crate) use decode::{RecordRow, Segment, Stored, Value};
pub use encode::PayloadCompression;
pub(crate) use encode::{Placement, RowCursor, RowMaker};
pub(crate) use headers::{Header, encode as encode_headers};
pub(crate) use schedule::SCHEDULING_HEADERS;
pub use schedule::{MAX_PRIORITY, Schedule, Scheduling};
pub use storage_format::{STORAGE_FORMAT, StorageFormat};
pub(crate) use timestamp::Timestamp;
pub use unique_key::unique_key;
pub(crate) use unique_key::{MAX_UNIQUE_WINDOW_MS, UNIQUE_WINDOW_MS};
