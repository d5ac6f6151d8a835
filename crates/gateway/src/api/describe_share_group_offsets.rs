//! DescribeShareGroupOffsets: the start offsets of share groups (KIP-932) and, from version 1 on, their lag (KIP-1226).
//!
//! Any gateway serves any group, including one that only SQL workers use. As in Kafka, an unknown group, topic or
//! partition has the start offset -1 and no error.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    iter,
};

use futures::FutureExt;
use kafka_protocol::{
    messages::{GroupId, TopicName},
    protocol::StrBytes,
};
use store::{Groups, PartitionKey, StartOffset, TopicRef};
use wire::{
    ErrorCode,
    messages::{
        DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
        describe_share_group_offsets_request::{
            DescribeShareGroupOffsetsRequestGroup as RequestGroup,
            DescribeShareGroupOffsetsRequestTopic as RequestTopic,
        },
        describe_share_group_offsets_response::{
            DescribeShareGroupOffsetsResponseGroup as ResponseGroup,
            DescribeShareGroupOffsetsResponsePartition as ResponsePartition,
            DescribeShareGroupOffsetsResponseTopic as ResponseTopic,
        },
    },
};

use super::{group_fields::text, leader_epoch, side_by_side::side_by_side};
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &DescribeShareGroupOffsetsRequest,
) -> Result<DescribeShareGroupOffsetsResponse, ApiError> {
    let mut groups = Vec::with_capacity(request.groups.len());
    for group in &request.groups {
        let described = describe(ctx, group).map(|topics| match topics {
            Ok(topics) => ResponseGroup::default().with_group_id(group.group_id.clone()).with_topics(topics),
            Err(error) => failed(&group.group_id, ctx.code(&error)),
        });
        groups.push(described.boxed());
    }
    Ok(DescribeShareGroupOffsetsResponse::default().with_groups(side_by_side(groups).await))
}

pub(super) fn error_response(
    _version: i16,
    request: &DescribeShareGroupOffsetsRequest,
    code: ErrorCode,
) -> DescribeShareGroupOffsetsResponse {
    let groups = request.groups.iter().map(|group| failed(&group.group_id, code));
    DescribeShareGroupOffsetsResponse::default().with_groups(groups.collect())
}

fn failed(group_id: &GroupId, code: ErrorCode) -> ResponseGroup {
    ResponseGroup::default().with_group_id(group_id.clone()).with_error_code(code.code())
}

async fn describe(ctx: &RequestContext, group: &RequestGroup) -> Result<Vec<ResponseTopic>, ApiError> {
    ctx.client().authorize(Operation::Describe, Resource::Group(&group.group_id))?;
    let offsets = start_offsets(ctx, &group.group_id).await?;
    let all = if group.topics.is_none() { all_partitions(ctx, &group.group_id, &offsets).await } else { Vec::new() };
    let requested = group.topics.as_ref().unwrap_or(&all);
    let topics = ctx.resolve(Operation::Describe, requested.iter().map(|it| TopicRef::Name(&it.topic_name))).await?;
    let leader_epoch = leader_epoch::present(ctx, iter::empty()).await?;
    let offsets: HashMap<PartitionKey, &StartOffset> = offsets.iter().map(|it| (it.partition, it)).collect();

    let mut responses = Vec::with_capacity(requested.len());
    for (requested, topic) in requested.iter().zip(topics.iter().map(|resolved| resolved.topic())) {
        if group.topics.is_none() && topic.is_err() {
            continue;
        }
        let partition = |index: &i32| {
            let response = ResponsePartition::default().with_partition_index(*index).with_start_offset(-1);
            match topic.map(|topic| offsets.get(&PartitionKey::new(topic.id, *index))) {
                Ok(Some(start)) => {
                    response.with_start_offset(start.offset).with_leader_epoch(leader_epoch).with_lag(start.lag)
                }
                Ok(None) | Err(ErrorCode::UnknownTopicOrPartition) => response,
                Err(code) => response
                    .with_error_code(code.code())
                    .with_error_message(Some(StrBytes::from_static_str(code.message()))),
            }
        };
        let response = ResponseTopic::default()
            .with_topic_name(requested.topic_name.clone())
            .with_topic_id(topic.map(|topic| topic.topic_id).unwrap_or_default());
        responses.push(response.with_partitions(requested.partitions.iter().map(partition).collect()));
    }
    Ok(responses)
}

async fn start_offsets(ctx: &RequestContext, group_id: &str) -> Result<Vec<StartOffset>, ApiError> {
    if !Groups::can_hold(group_id) {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    Ok(ctx.shared.store.queues.start_offsets(group_id).await?)
}

/// The partitions that have a start offset. The coordinator adds those that are assigned but were never fetched.
async fn all_partitions(ctx: &RequestContext, group_id: &str, offsets: &[StartOffset]) -> Vec<RequestTopic> {
    let mut topics: BTreeMap<String, BTreeSet<i32>> = BTreeMap::new();
    for offset in offsets {
        topics.entry(offset.topic.clone()).or_default().insert(offset.partition.partition_id);
    }
    let coordinator = &ctx.shared.coordinator;
    if coordinator.is_share_group(group_id)
        && let Ok(Ok(group)) = coordinator.describe_share_group(group_id).await
    {
        for (_, name, indexes) in group.members.into_iter().flat_map(|member| member.assignment) {
            topics.entry(name).or_default().extend(indexes);
        }
    }
    let request = |(name, indexes)| {
        RequestTopic::default().with_topic_name(TopicName(text(name))).with_partitions(Vec::from_iter(indexes))
    };
    topics.into_iter().map(request).collect()
}
