//! DescribeTopicPartitions (key 75, KIP-966): topics with their partitions, in pages.
//!
//! Topics come sorted by name, all of them where none is named. An answer has at most [`MAX_PARTITIONS`] partitions, or
//! fewer if the client wants that, and says where the next one goes on. The topic of a cursor must be among those that
//! are named, and its partition must not be negative: INVALID_REQUEST.
//!
//! Nothing but a topic has a place for an error. One that is not about a topic stands at a topic without a name, where
//! Kafka answers an empty list, which would mean that there are no topics.
//!
//! Rules: `DescribeTopicPartitionsRequestHandler`, `KRaftMetadataCache.describeTopicResponse`.

use std::{collections::BTreeSet, sync::Arc};

use kafka_protocol::{
    messages::{
        DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, TopicName,
        describe_topic_partitions_response::{
            Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
        },
    },
    protocol::StrBytes,
};
use store::{Leadership, Topic, TopicRef};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resolved, Resource},
    api::{RequestContext, broker},
    error::ApiError,
    membership::leader::replicas,
};

/// Partitions in one answer (Kafka: `max.request.partition.size.limit`).
const MAX_PARTITIONS: i32 = 2_000;
/// Topics that are looked for: clients name all of theirs again for each page.
const MAX_TOPICS: usize = 2_000;

type Found = Result<Arc<Topic>, ErrorCode>;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &DescribeTopicPartitionsRequest,
) -> Result<DescribeTopicPartitionsResponse, ApiError> {
    let (first, first_partition) = match &request.cursor {
        Some(cursor) => (cursor.topic_name.as_str(), cursor.partition_index),
        None => ("", 0),
    };
    let mut named: BTreeSet<&str> = request.topics.iter().map(|topic| topic.name.as_str()).collect();
    let is_cursor_named = request.cursor.is_none() || named.is_empty() || named.contains(first);
    if !is_cursor_named || first_partition < 0 {
        return Ok(error_response(version, request, ErrorCode::InvalidRequest));
    }
    let mut later = named.split_off(&first).into_iter();
    let named: Vec<&str> = later.by_ref().take(MAX_TOPICS).collect();
    let topics = find(ctx, named, first).await?;
    let leadership = broker::leadership(ctx).ok_or(ErrorCode::LeaderNotAvailable)?;
    let mut left = request.response_partition_limit.clamp(1, MAX_PARTITIONS);
    let mut response = DescribeTopicPartitionsResponse::default();
    for (name, topic) in topics {
        if left == 0 {
            return Ok(response.with_next_cursor(Some(cursor(&name, 0))));
        }
        let start = if name == first { first_partition } else { 0 };
        match topic {
            Ok(topic) => {
                let end = topic.partition_count.min(start.saturating_add(left));
                response.topics.push(described(ctx, &leadership, &topic, start, end));
                if end < topic.partition_count {
                    return Ok(response.with_next_cursor(Some(cursor(&name, end))));
                }
                left -= (end - start).max(0);
            }
            Err(code) => {
                let operations = ctx.client().authorized_operations(Resource::Topic(&name), true);
                response
                    .topics
                    .push(failed(Some(topic_name(&name)), code).with_topic_authorized_operations(operations));
            }
        }
    }
    Ok(response.with_next_cursor(later.next().map(|name| cursor(name, 0))))
}

pub(super) fn error_response(
    _version: i16,
    request: &DescribeTopicPartitionsRequest,
    code: ErrorCode,
) -> DescribeTopicPartitionsResponse {
    let mut topics: Vec<_> = request.topics.iter().map(|topic| failed(Some(topic.name.clone()), code)).collect();
    if topics.is_empty() {
        topics.push(failed(None, code));
    }
    DescribeTopicPartitionsResponse::default().with_topics(topics)
}

/// From the topic `first` on, by name: those that are named, or all.
async fn find(ctx: &RequestContext, named: Vec<&str>, first: &str) -> Result<Vec<(String, Found)>, ApiError> {
    if named.is_empty() {
        let mut topics = ctx.shared.resolver.all_described(ctx.client()).await?;
        topics.retain(|topic| topic.name.as_str() >= first);
        // Not by the order of the database, whose collation is its own.
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        return Ok(topics.into_iter().map(|topic| (topic.name.clone(), Ok(topic))).collect());
    }
    let found = ctx.resolve(Operation::Describe, named.iter().map(|name| TopicRef::Name(name))).await?;
    let found = named.iter().zip(Resolved::with_offsets_topic(found)).map(|(name, topic)| {
        let unknown = |code| wire::TopicName::parse(name).map_or(ErrorCode::InvalidTopicException, |_| code);
        ((*name).to_owned(), topic.into_topic().map_err(unknown))
    });
    Ok(found.collect())
}

fn described(
    ctx: &RequestContext,
    leadership: &Leadership,
    topic: &Topic,
    start: i32,
    end: i32,
) -> DescribeTopicPartitionsResponseTopic {
    let partition = |index: i32| {
        let replicas = replicas(leadership, topic, index);
        DescribeTopicPartitionsResponsePartition::default()
            .with_partition_index(index)
            .with_leader_id(replicas[0])
            .with_leader_epoch(leadership.epoch)
            .with_replica_nodes(replicas.clone())
            .with_isr_nodes(replicas)
            .with_eligible_leader_replicas(Some(Vec::new()))
            .with_last_known_elr(Some(Vec::new()))
    };
    DescribeTopicPartitionsResponseTopic::default()
        .with_name(Some(topic_name(&topic.name)))
        .with_topic_id(topic.topic_id)
        .with_is_internal(wire::is_internal_topic(&topic.name))
        .with_partitions((start..end).map(partition).collect())
        .with_topic_authorized_operations(ctx.client().authorized_operations(Resource::Topic(&topic.name), true))
}

fn failed(name: Option<TopicName>, code: ErrorCode) -> DescribeTopicPartitionsResponseTopic {
    DescribeTopicPartitionsResponseTopic::default().with_name(name).with_error_code(code.code())
}

fn cursor(topic: &str, partition: i32) -> Cursor {
    Cursor::default().with_topic_name(topic_name(topic)).with_partition_index(partition)
}

fn topic_name(name: &str) -> TopicName {
    TopicName(StrBytes::from_string(name.to_owned()))
}
