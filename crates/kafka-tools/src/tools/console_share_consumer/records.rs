//! Decodes the acquired records of a ShareFetch response.

use rdkafka::{
    Timestamp,
    message::{Header, OwnedHeaders, OwnedMessage},
};
use wire::{
    batch::{BatchError, BatchView, Records, TimestampType},
    messages::share_fetch_response::PartitionData,
};

const MAX_BATCH_BYTES: usize = 1 << 30;

pub(super) struct Delivery {
    pub(super) record: OwnedMessage,
    pub(super) count: i16,
}

/// A batch can also contain records that were not acquired.
pub(super) fn acquired(topic: &str, partition: &PartitionData) -> Result<Vec<Delivery>, BatchError> {
    let (mut rest, mut deliveries) = (&partition.records[..], Vec::new());
    while !rest.is_empty() {
        let batch;
        (batch, rest) = BatchView::parse(rest)?;
        let header = batch.header();
        for record in Records::new(&batch.decompress(MAX_BATCH_BYTES)?).filter(|_| !header.is_control()) {
            let record = record?;
            let offset = header.base_offset + i64::from(record.offset_delta);
            let range = partition
                .acquired_records
                .iter()
                .find(|range| (range.first_offset..=range.last_offset).contains(&offset));
            let Some(range) = range else { continue };
            let timestamp = match header.timestamp_type() {
                TimestampType::CreateTime => Timestamp::CreateTime(header.base_timestamp + record.timestamp_delta),
                TimestampType::LogAppendTime => Timestamp::LogAppendTime(header.max_timestamp),
            };
            let headers = record.headers.iter().fold(OwnedHeaders::new(), |headers, (key, value)| {
                headers.insert(Header { key: &String::from_utf8_lossy(key), value })
            });
            let (value, key) = (record.value.map(<[u8]>::to_vec), record.key.map(<[u8]>::to_vec));
            let record = OwnedMessage::new(
                value,
                key,
                topic.to_owned(),
                timestamp,
                partition.partition_index,
                offset,
                Some(headers),
            );
            deliveries.push(Delivery { record, count: range.delivery_count });
        }
    }
    Ok(deliveries)
}
