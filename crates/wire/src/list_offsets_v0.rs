//! Version 0 of ListOffsets, which Kafka 4 and the message crate have dropped. Burrow before 1.9 sends it to any broker.

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, ListOffsetsResponse};

use crate::shape::{Malformed, Reader};

/// Whether a request has this API and version.
#[must_use]
pub fn is_list_offsets_v0(api_key: i16, api_version: i16) -> bool {
    (api_key, api_version) == (ApiKey::ListOffsets as i16, 0)
}

/// The same request in version 1, which has no maximum number of offsets.
pub(crate) fn upgrade_request(body: &[u8]) -> Result<Bytes, Malformed> {
    let (mut reader, mut upgraded, mut copied) = (Reader::new(body), BytesMut::with_capacity(body.len()), 0);
    reader.int32("replica_id")?;
    for _ in 0..reader.int32_length("topics")?.unwrap_or_default() {
        reader.nullable_string("name")?;
        for _ in 0..reader.int32_length("partitions")?.unwrap_or_default() {
            reader.int32("partition_index")?;
            reader.skip("timestamp", size_of::<i64>())?;
            upgraded.put_slice(&body[copied..body.len() - reader.remaining()]);
            reader.int32("max_num_offsets")?;
            copied = body.len() - reader.remaining();
        }
    }
    upgraded.put_slice(&body[copied..]);
    Ok(upgraded.freeze())
}

/// Each partition has a list of offsets, with at most one.
pub(crate) fn encode_response(response: &ListOffsetsResponse, out: &mut BytesMut) {
    out.put_i32(response.topics.len() as i32);
    for topic in &response.topics {
        out.put_i16(topic.name.len() as i16);
        out.put_slice(topic.name.as_bytes());
        out.put_i32(topic.partitions.len() as i32);
        for partition in &topic.partitions {
            out.put_i32(partition.partition_index);
            out.put_i16(partition.error_code);
            out.put_i32((partition.offset >= 0).into());
            if partition.offset >= 0 {
                out.put_i64(partition.offset);
            }
        }
    }
}
