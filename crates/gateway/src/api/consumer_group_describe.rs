//! ConsumerGroupDescribe: the epochs, members and assignments of consumer protocol groups (KIP-848).
//!
//! A classic group gets `GROUP_ID_NOT_FOUND`, on which clients fall back to DescribeGroups. Version 1 adds each
//! member's protocol (KIP-1099).

use futures::FutureExt;
use groups::{DescribedConsumer, DescribedConsumerGroup, Rejection};
use kafka_protocol::{
    messages::{
        ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, GroupId, TopicName,
        consumer_group_describe_response::{Assignment, DescribedGroup, Member, TopicPartitions},
    },
    protocol::StrBytes,
};
use uuid::Uuid;
use wire::ErrorCode;

use super::{
    group_fields::{error_message, text},
    side_by_side::side_by_side,
};
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::{ApiError, group_error_code},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &ConsumerGroupDescribeRequest,
) -> Result<ConsumerGroupDescribeResponse, ApiError> {
    let mut groups = Vec::with_capacity(request.group_ids.len());
    for group_id in &request.group_ids {
        groups.push(describe(ctx, group_id, request.include_authorized_operations).boxed());
    }
    Ok(ConsumerGroupDescribeResponse::default().with_groups(side_by_side(groups).await))
}

pub(super) fn error_response(
    _version: i16,
    request: &ConsumerGroupDescribeRequest,
    code: ErrorCode,
) -> ConsumerGroupDescribeResponse {
    let groups = request.group_ids.iter().map(|group_id| failed(group_id, code));
    ConsumerGroupDescribeResponse::default().with_groups(groups.collect())
}

async fn describe(ctx: &RequestContext, group_id: &GroupId, with_operations: bool) -> DescribedGroup {
    let client = ctx.client();
    if let Err(code) = client.authorize(Operation::Describe, Resource::Group(group_id)) {
        return failed(group_id, code);
    }
    if group_id.is_empty() {
        return failed(group_id, ErrorCode::InvalidGroupId);
    }
    let group = match ctx.shared.coordinator.describe_consumer_group(group_id).await {
        Ok(Ok(group)) => group,
        Ok(Err(Rejection { error, message })) => {
            return failed(group_id, group_error_code(error)).with_error_message(Some(error_message(message)));
        }
        Err(error) => return failed(group_id, ctx.code(&error)),
    };
    let mut topics = group.members.iter().flat_map(|member| member.assignment.iter().chain(&member.target));
    if let Err(code) = topics.try_for_each(|(_, name, _)| client.authorize_topic(Operation::Describe, name)) {
        let message = StrBytes::from_static_str("The group consumes topics that the client may not describe.");
        return failed(group_id, code).with_error_message(Some(message));
    }
    let operations = client.authorized_operations(Resource::Group(group_id), with_operations);
    described(group).with_group_id(group_id.clone()).with_authorized_operations(operations)
}

fn failed(group_id: &GroupId, code: ErrorCode) -> DescribedGroup {
    DescribedGroup::default().with_group_id(group_id.clone()).with_error_code(code.code())
}

fn described(group: DescribedConsumerGroup) -> DescribedGroup {
    DescribedGroup::default()
        .with_group_state(StrBytes::from_static_str(group.state.name()))
        .with_group_epoch(group.group_epoch)
        .with_assignment_epoch(group.assignment_epoch)
        .with_assignor_name(StrBytes::from_static_str(group.assignor.name()))
        .with_members(group.members.into_iter().map(member).collect())
}

fn member(member: DescribedConsumer) -> Member {
    Member::default()
        .with_member_id(text(member.member_id))
        .with_instance_id(member.instance_id.map(text))
        .with_rack_id(member.rack_id.map(text))
        .with_member_epoch(member.member_epoch)
        .with_client_id(text(member.client_id))
        .with_client_host(text(member.client_host))
        .with_subscribed_topic_names(member.topic_names.into_iter().map(|name| TopicName(text(name))).collect())
        .with_subscribed_topic_regex(Some(text(member.topic_regex)))
        .with_assignment(assignment(member.assignment))
        .with_target_assignment(assignment(member.target))
        .with_member_type(i8::from(!member.is_classic))
}

fn assignment(topics: Vec<(Uuid, String, Vec<i32>)>) -> Assignment {
    let topics = topics.into_iter().map(|(id, name, partitions)| {
        TopicPartitions::default().with_topic_id(id).with_topic_name(TopicName(text(name))).with_partitions(partitions)
    });
    Assignment::default().with_topic_partitions(topics.collect())
}
