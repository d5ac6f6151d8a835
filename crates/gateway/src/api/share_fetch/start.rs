//! Applies `share.auto.offset.reset` when a group first reads a topic.

use std::time::{SystemTime, UNIX_EPOCH};

use store::{Offset, PartitionKey, SharePosition, StoreError, Topic, TopicRef};
use wire::ErrorCode;

use crate::{
    api::{RequestContext, share_request::Failure},
    config::ShareOffsetReset,
};

/// Gives the group a position in the topic if it has none. The inner error says why it cannot have one.
pub(super) async fn start(
    ctx: &RequestContext,
    group_id: &str,
    topic: &Topic,
) -> Result<Result<(), Failure>, StoreError> {
    let store = &ctx.shared.store;
    match store.queues.share_position(group_id, topic.id).await? {
        SharePosition::Started => {}
        SharePosition::OtherGroupType => {
            return Ok(Err(Failure::new(ErrorCode::GroupIdNotFound, "The group is not a share group.")));
        }
        SharePosition::NoMembers => {
            // Kafka's code. Clients keep fetching after it, so an expired member recovers when it has joined again.
            let message = "The group has no offsets for the topic and no members. Join the group first.";
            return Ok(Err(Failure::new(ErrorCode::UnknownServerError, message)));
        }
        SharePosition::NotStarted => {
            // Neither may come from a cache: a partition that is left out here starts at its earliest record.
            let reset = ctx.shared.coordinator.share_delivery_config(group_id, true).await?.offset_reset;
            let by_id = [TopicRef::Id(topic.topic_id)];
            store.catalog.refresh(&by_id).await?;
            let Some(topic) = store.catalog.find(&by_id).await?.pop().flatten() else {
                return Ok(Err(ErrorCode::UnknownTopicId.into()));
            };
            store.queues.start(group_id, topic.id, &start_offsets(ctx, &topic, reset).await?).await?;
        }
    }
    Ok(Ok(()))
}

async fn start_offsets(
    ctx: &RequestContext,
    topic: &Topic,
    reset: ShareOffsetReset,
) -> Result<Vec<Offset>, StoreError> {
    let log = &ctx.shared.store.log;
    let partitions: Vec<_> = (0..topic.partition_count).map(|index| PartitionKey::new(topic.id, index)).collect();
    let ends = log.ends(&partitions).await?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let mut offsets = Vec::with_capacity(partitions.len());
    for partition in partitions {
        offsets.push(match (ends.get(&partition), reset) {
            // Not the log start, because retention keeps delayed records below it.
            (None, _) | (_, ShareOffsetReset::Earliest) => Offset::ZERO,
            (Some(end), ShareOffsetReset::Latest) => end.high,
            (Some(end), ShareOffsetReset::ByDuration(age)) => {
                let timestamp = now.saturating_sub(age).as_millis() as i64;
                log.offset_for_timestamp(partition, timestamp, *end).await?.map_or(end.high, |found| found.offset)
            }
        });
    }
    Ok(offsets)
}
