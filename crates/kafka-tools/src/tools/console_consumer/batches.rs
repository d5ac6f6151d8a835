//! Extracts the records that a consumer sees from the batches of a Fetch response.

use std::{collections::HashSet, rc::Rc};

use kafka_protocol::messages::fetch_response::PartitionData;
use wire::batch::{self, BatchError, BatchHeader, BatchView, Records, TimestampType};

use crate::{
    client::metadata::TopicPartition,
    error::{Error, Result},
};

const MAX_DECOMPRESSED_BYTES: usize = 1 << 30;

pub(super) struct Record {
    pub(super) partition: Rc<TopicPartition>,
    pub(super) offset: i64,
    pub(super) leader_epoch: i32,
    pub(super) timestamp: i64,
    pub(super) timestamp_type: TimestampType,
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
    pub(super) headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Record {
    fn new(partition: &Rc<TopicPartition>, header: &BatchHeader, record: &batch::Record<'_>) -> Record {
        Record {
            partition: Rc::clone(partition),
            offset: header.base_offset.saturating_add(record.offset_delta.into()),
            leader_epoch: header.partition_leader_epoch,
            timestamp: match header.timestamp_type() {
                TimestampType::CreateTime => header.base_timestamp.wrapping_add(record.timestamp_delta),
                TimestampType::LogAppendTime => header.max_timestamp,
            },
            timestamp_type: header.timestamp_type(),
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: record.headers.iter().map(|(key, value)| (key.to_vec(), value.map(<[u8]>::to_vec))).collect(),
        }
    }
}

/// Returns the records at or after `position`, and the offset that follows the last complete batch.
///
/// Transaction markers are skipped. So are aborted transactions, which the broker lists only for `read_committed`.
pub(super) fn decode(partition: &TopicPartition, data: &PartitionData, position: i64) -> Result<(Vec<Record>, i64)> {
    let corrupt =
        |reason: String| Error::Invalid(format!("corrupt batch in {partition} after offset {position}: {reason}"));
    let invalid = |error: BatchError| corrupt(error.to_string());
    let shared = Rc::new(partition.clone());
    let mut aborts: Vec<_> = data.aborted_transactions.iter().flatten().collect();
    aborts.sort_by_key(|abort| abort.first_offset);
    let mut aborts = aborts.into_iter().peekable();
    let mut aborting_producers = HashSet::new();
    let (mut records, mut next) = (Vec::new(), position);
    let mut rest = data.records.as_deref().unwrap_or_default();
    loop {
        let (batch, after) = match BatchView::parse(rest) {
            // The size limit of a fetch can truncate the last batch.
            Err(BatchError::Empty | BatchError::Truncated { .. }) => return Ok((records, next)),
            parsed => parsed.map_err(invalid)?,
        };
        if !batch.crc_is_valid() {
            return Err(corrupt("wrong checksum".to_owned()));
        }
        let header = batch.header();
        while let Some(abort) = aborts.next_if(|abort| abort.first_offset <= header.last_offset()) {
            aborting_producers.insert(abort.producer_id.0);
        }
        if header.is_control() {
            aborting_producers.remove(&header.producer_id);
        } else if !(header.is_transactional() && aborting_producers.contains(&header.producer_id)) {
            for record in Records::new(&batch.decompress(MAX_DECOMPRESSED_BYTES).map_err(invalid)?) {
                let record = Record::new(&shared, header, &record.map_err(invalid)?);
                if record.offset >= position {
                    records.push(record);
                }
            }
        }
        (rest, next) = (after, next.max(header.last_offset().saturating_add(1)));
    }
}
