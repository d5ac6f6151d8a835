//! DeleteRecords: takes the records before an offset from partitions (KIP-107).
//!
//! With the answer the log starts at that offset, and a Fetch before it is OFFSET_OUT_OF_RANGE; at other gateways a moment
//! later. The rows go with the next maintenance, but for the highest of a partition (storage.md D17). Committed offsets of
//! Kafka's groups stay where they are; groups of pgQueue's workers go on at the new start.
//!
//! −1 is the end of the log; what is past it is OFFSET_OUT_OF_RANGE, and a topic that is only compacted is
//! POLICY_VIOLATION (Kafka: `Partition.deleteRecordsOnLeader`). Of a partition that is named twice the further offset
//! counts, where Kafka takes the last. Unlike Kafka, deletion stops at the first record of an open transaction; the
//! response has the resulting low watermark.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use kafka_protocol::messages::{
    DeleteRecordsRequest, DeleteRecordsResponse,
    delete_records_request::DeleteRecordsPartition,
    delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult},
};
use store::{LogEnd, Offset, PartitionKey, TopicRef};
use tracing::info;
use wire::{ErrorCode, is_internal_topic};

use crate::{
    acl::{Operation, Resolved},
    api::RequestContext,
    error::ApiError,
};

/// Kafka: `DeleteRecordsRequest.HIGH_WATERMARK`.
const END: i64 = -1;
/// Kafka: `DeleteRecordsResponse.INVALID_LOW_WATERMARK`.
const NO_START: i64 = -1;

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &DeleteRecordsRequest,
) -> Result<DeleteRecordsResponse, ApiError> {
    let store = &ctx.shared.store;
    ctx.refresh(request.topics.iter().map(|topic| TopicRef::Name(&topic.name))).await?;
    let names = request.topics.iter();
    let names = names.map(|t| (TopicRef::Name(&t.name), t.partitions.iter().map(|p| p.partition_index)));
    let topics = ctx.resolve_partitions(Operation::Delete, names).await?;
    let asked = || request.topics.iter().zip(&topics);
    let keys =
        asked().flat_map(|(asked, topic)| asked.partitions.iter().flat_map(|p| topic.partition(p.partition_index)));
    let ends = store.log.ends(&keys.collect::<Vec<_>>()).await?;
    let accepted: Vec<Vec<_>> = asked()
        .map(|(asked, topic)| asked.partitions.iter().map(|partition| accept(partition, topic, &ends)).collect())
        .collect();
    let mut starts: BTreeMap<PartitionKey, Offset> = BTreeMap::new();
    for (key, offset) in accepted.iter().flatten().flatten() {
        let start = starts.entry(*key).or_insert(*offset);
        *start = (*start).max(*offset);
    }
    let moved = store.delete_records(&starts).await?;
    if !moved.is_empty() {
        let (peer, principal) = (ctx.session.peer, ctx.session.principal());
        let ids: BTreeSet<_> = starts.keys().map(|key| key.topic_id).collect();
        let changed = topics.iter().flat_map(Resolved::topic).filter(|topic| ids.contains(&topic.id));
        let topics: BTreeSet<_> = changed.map(|topic| &topic.name).collect();
        info!(?topics, partitions = moved.len(), %peer, %principal, "records deleted");
    }
    let results = request.topics.iter().zip(accepted).map(|(asked, accepted)| {
        let partitions = asked.partitions.iter().zip(accepted).map(|(partition, accepted)| {
            // A topic that was deleted in this moment has no log.
            let end = accepted.and_then(|(key, _)| moved.get(&key).ok_or(ErrorCode::UnknownTopicOrPartition));
            told(partition, end.map(|end| end.start))
        });
        DeleteRecordsTopicResult::default().with_name(asked.name.clone()).with_partitions(partitions.collect())
    });
    Ok(DeleteRecordsResponse::default().with_topics(results.collect()))
}

pub(super) fn error_response(_version: i16, request: &DeleteRecordsRequest, code: ErrorCode) -> DeleteRecordsResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| told(partition, Err(code)));
        DeleteRecordsTopicResult::default().with_name(topic.name.clone()).with_partitions(partitions.collect())
    });
    DeleteRecordsResponse::default().with_topics(topics.collect())
}

/// The partition, and the offset at which its log is to start.
fn accept(
    asked: &DeleteRecordsPartition,
    topic: &Resolved,
    ends: &HashMap<PartitionKey, LogEnd>,
) -> Result<(PartitionKey, Offset), ErrorCode> {
    let key = topic.partition(asked.partition_index)?;
    let (topic, end) = (topic.topic()?, ends.get(&key).ok_or(ErrorCode::UnknownTopicOrPartition)?);
    if is_internal_topic(&topic.name) {
        return Err(ErrorCode::InvalidTopicException);
    }
    if topic.config.only_compacted {
        return Err(ErrorCode::PolicyViolation);
    }
    match asked.offset {
        END => Ok((key, end.high)),
        offset if (0..=end.high.get()).contains(&offset) => Ok((key, Offset::new(offset))),
        _ => Err(ErrorCode::OffsetOutOfRange),
    }
}

fn told(asked: &DeleteRecordsPartition, start: Result<Offset, ErrorCode>) -> DeleteRecordsPartitionResult {
    DeleteRecordsPartitionResult::default()
        .with_partition_index(asked.partition_index)
        .with_low_watermark(start.map_or(NO_START, Offset::get))
        .with_error_code(start.err().unwrap_or(ErrorCode::None).code())
}
