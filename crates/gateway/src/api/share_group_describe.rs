//! ShareGroupDescribe: the epochs, members and assignments of share groups (KIP-932).
//!
//! A group that only SQL workers have used is described as an empty share group.

use futures::FutureExt;
use groups::{DescribedShareGroup, DescribedShareMember, Rejection};
use kafka_protocol::{
    messages::{
        GroupId, ShareGroupDescribeRequest, ShareGroupDescribeResponse, TopicName,
        share_group_describe_response::{Assignment, DescribedGroup, Member, TopicPartitions},
    },
    protocol::StrBytes,
};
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
    request: &ShareGroupDescribeRequest,
) -> Result<ShareGroupDescribeResponse, ApiError> {
    let mut groups = Vec::with_capacity(request.group_ids.len());
    for group_id in &request.group_ids {
        groups.push(describe(ctx, group_id, request.include_authorized_operations).boxed());
    }
    Ok(ShareGroupDescribeResponse::default().with_groups(side_by_side(groups).await))
}

pub(super) fn error_response(
    _version: i16,
    request: &ShareGroupDescribeRequest,
    code: ErrorCode,
) -> ShareGroupDescribeResponse {
    let groups = request.group_ids.iter().map(|group_id| failed(group_id, code));
    ShareGroupDescribeResponse::default().with_groups(groups.collect())
}

async fn describe(ctx: &RequestContext, group_id: &GroupId, with_operations: bool) -> DescribedGroup {
    let client = ctx.client();
    if let Err(code) = client.authorize(Operation::Describe, Resource::Group(group_id)) {
        return failed(group_id, code);
    }
    if group_id.is_empty() {
        return failed(group_id, ErrorCode::InvalidGroupId);
    }
    let group = match ctx.shared.coordinator.describe_share_group(group_id).await {
        Ok(Ok(group)) => group,
        Ok(Err(Rejection { error, message })) => {
            return failed(group_id, group_error_code(error)).with_error_message(Some(error_message(message)));
        }
        Err(error) => return failed(group_id, ctx.code(&error)),
    };
    let mut topics = group.members.iter().flat_map(|member| &member.assignment);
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

fn described(group: DescribedShareGroup) -> DescribedGroup {
    DescribedGroup::default()
        .with_group_state(StrBytes::from_static_str(group.state))
        .with_group_epoch(group.group_epoch)
        .with_assignment_epoch(group.assignment_epoch)
        .with_assignor_name(StrBytes::from_static_str(group.assignor))
        .with_members(group.members.into_iter().map(member).collect())
}

fn member(member: DescribedShareMember) -> Member {
    let topics = member.assignment.into_iter().map(|(id, name, partitions)| {
        TopicPartitions::default().with_topic_id(id).with_topic_name(TopicName(text(name))).with_partitions(partitions)
    });
    Member::default()
        .with_member_id(text(member.member_id))
        .with_rack_id(member.rack_id.map(text))
        .with_member_epoch(member.member_epoch)
        .with_client_id(text(member.client_id))
        .with_client_host(text(member.client_host))
        .with_subscribed_topic_names(member.topic_names.into_iter().map(|name| TopicName(text(name))).collect())
        .with_assignment(Assignment::default().with_topic_partitions(topics.collect()))
}
