//! Unpacks the record batches of a read.

use wire::batch::{BatchError, BatchView, Records, TimestampType};

/// The limit for the records of one batch.
const MAX_DECOMPRESSED_BYTES: usize = 256 << 20;
/// The rest of a read is left for the next.
const MAX_UNPACKED_BYTES: usize = 4 << 20;

#[derive(Debug, Default)]
pub(crate) struct Record {
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) timestamp: i64,
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) value: Option<Vec<u8>>,
    pub(crate) headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Record {
    pub(crate) fn has_header(&self, name: &[u8], value: &[u8]) -> bool {
        self.headers.iter().any(|header| header.0 == name && header.1.as_deref() == Some(value))
    }
}

/// The records from `offset` on, and the offset that follows them and any gap.
pub(crate) fn unpack(mut batches: &[u8], partition: i32, offset: i64) -> Result<(Vec<Record>, i64), BatchError> {
    let (mut records, mut next_offset, mut bytes) = (Vec::new(), offset, 0);
    while !batches.is_empty() && bytes < MAX_UNPACKED_BYTES {
        let batch;
        (batch, batches) = BatchView::parse(batches)?;
        let header = batch.header();
        next_offset = next_offset.max(header.last_offset() + 1);
        // Aborted records arrive as control batches.
        if header.is_control() {
            continue;
        }
        let content = batch.decompress(MAX_DECOMPRESSED_BYTES)?;
        bytes += content.len();
        for record in Records::new(&content) {
            let record = record?;
            let at = header.base_offset + i64::from(record.offset_delta);
            records.extend((at >= offset).then(|| Record {
                partition,
                offset: at,
                timestamp: match header.timestamp_type() {
                    TimestampType::LogAppendTime => header.max_timestamp,
                    TimestampType::CreateTime => header.base_timestamp.saturating_add(record.timestamp_delta),
                },
                key: record.key.map(Vec::from),
                value: record.value.map(Vec::from),
                headers: record.headers.iter().map(|(name, value)| (name.into(), value.map(Vec::from))).collect(),
            }));
        }
    }
    Ok((records, next_offset))
}
