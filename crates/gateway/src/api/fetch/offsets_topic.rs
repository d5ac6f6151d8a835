//! Reads `__consumer_offsets`, and encodes its records as Kafka's `OffsetCommitKey`, `OffsetCommitValue`, `GroupMetadataKey` and
//! `GroupMetadataValue`. It uses the oldest versions that have the needed fields, because older lag monitors decode no others.

use bytes::{BufMut, Bytes};
use groups::{StoredClassicMember, StoredGroup};
use store::{LogEnd, Offset, OffsetsRecord, OffsetsValue, ReadLimit, Store, StoreError};
use wire::batch::{BatchBuilder, TimestampType};

const OFFSET_KEY_VERSION: i16 = 1;
const GROUP_KEY_VERSION: i16 = 2;
const OFFSET_VALUE_VERSION: i16 = 3;
const GROUP_VALUE_VERSION: i16 = 1;
const GROUP_VALUE_VERSION_WITH_INSTANCE_IDS: i16 = 3;

/// Returns the log's bounds and one batch; `None` if `offset` is out of range. An offset below the log start is from before a
/// recovery, after which every key was written again.
pub(super) async fn read(
    store: &Store,
    offset: Offset,
    limit: ReadLimit,
) -> Result<(LogEnd, Option<Bytes>), StoreError> {
    let (start, mut end) = store.offsets_topic.bounds(offset).await?;
    if offset < Offset::ZERO || offset >= end {
        return Ok((LogEnd::new(start, end), (offset == end).then(Bytes::new)));
    }
    let records = store.offsets_topic.read(offset.max(start), limit.max_bytes).await?;
    let base_offset = records.first().map_or(offset, |record| record.offset).get();
    let mut batch = BatchBuilder::new(base_offset, store.cluster.leader_epoch(), TimestampType::CreateTime);
    for record in &records {
        let (key, value) = (key(record), record.value.as_ref().map(value));
        let size = batch.encoded_size() + key.len() + value.as_ref().map_or(0, Vec::len);
        let fits = size <= limit.max_bytes || limit.at_least_one && batch.is_empty();
        if !fits
            || batch
                .push(record.offset.get(), record.timestamp, Some(&key), value.as_deref(), std::iter::empty())
                .is_err()
        {
            break;
        }
        // Another gateway may have appended it since the bounds were read.
        end = end.max(record.offset.next());
    }
    Ok((LogEnd::new(start, end), Some(if batch.is_empty() { Bytes::new() } else { batch.finish() })))
}

fn key(record: &OffsetsRecord) -> Vec<u8> {
    let mut key = Vec::new();
    key.put_i16(if record.partition.is_some() { OFFSET_KEY_VERSION } else { GROUP_KEY_VERSION });
    put_string(&mut key, Some(&record.group));
    if let Some((topic, partition)) = &record.partition {
        put_string(&mut key, Some(topic));
        key.put_i32(*partition);
    }
    key
}

fn value(value: &OffsetsValue) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Some(state) = &value.group_state {
        put_group(&mut bytes, value, StoredGroup::from_json(&String::from_utf8_lossy(state)).ok());
    } else {
        bytes.put_i16(OFFSET_VALUE_VERSION);
        bytes.put_i64(value.committed);
        bytes.put_i32(value.leader_epoch.unwrap_or(-1));
        put_string(&mut bytes, Some(&value.metadata));
        bytes.put_i64(value.changed_at);
    }
    bytes
}

/// The format has members only for classic groups.
fn put_group(bytes: &mut Vec<u8>, value: &OffsetsValue, group: Option<StoredGroup>) {
    let classic = match &group {
        Some(StoredGroup::Classic(group)) => Some(group),
        _ => None,
    };
    let members = classic.map_or(&[][..], |group| &group.members);
    let protocol = classic.and_then(|group| group.protocol_name.as_deref());
    let has_instance_ids = members.iter().any(|member| member.instance_id.is_some());
    bytes.put_i16(if has_instance_ids { GROUP_VALUE_VERSION_WITH_INSTANCE_IDS } else { GROUP_VALUE_VERSION });
    put_string(bytes, Some(group.as_ref().map_or("", StoredGroup::protocol_type)));
    bytes.put_i32(value.committed as i32);
    put_string(bytes, protocol);
    put_string(bytes, classic.and_then(|group| group.leader.as_deref()));
    if has_instance_ids {
        bytes.put_i64(value.changed_at);
    }
    bytes.put_i32(members.len() as i32);
    for member in members {
        put_member(bytes, member, protocol, has_instance_ids);
    }
}

fn put_member(bytes: &mut Vec<u8>, member: &StoredClassicMember, protocol: Option<&str>, has_instance_ids: bool) {
    put_string(bytes, Some(&member.member_id));
    if has_instance_ids {
        put_string(bytes, member.instance_id.as_deref());
    }
    put_string(bytes, Some(&member.client_id));
    put_string(bytes, Some(&member.client_host));
    bytes.put_i32(member.rebalance_timeout_ms);
    bytes.put_i32(member.session_timeout_ms);
    let subscription = member.protocols.iter().find(|offered| Some(offered.name.as_str()) == protocol);
    for field in [subscription.map_or(&[][..], |subscription| &subscription.metadata), &member.assignment] {
        bytes.put_i32(field.len() as i32);
        bytes.put_slice(field);
    }
}

/// Truncates a text that SQL has stored and that is too long for the format.
fn put_string(bytes: &mut Vec<u8>, text: Option<&str>) {
    let text = text.map(|text| &text[..text.floor_char_boundary(i16::MAX as usize)]);
    bytes.put_i16(text.map_or(-1, |text| text.len() as i16));
    bytes.put_slice(text.unwrap_or_default().as_bytes());
}
