//! Describes a consumer group, whether it uses the classic protocol or the consumer protocol (KIP-848).

use bytes::{Buf, Bytes};
use kafka_protocol::{
    messages::{
        ConsumerGroupDescribeRequest, ConsumerProtocolAssignment, DescribeGroupsRequest,
        consumer_group_describe_response as consumer, describe_groups_response as classic,
    },
    protocol::{Decodable, Request},
};
use wire::ErrorCode;

use super::{Client, metadata::TopicPartition, text};
use crate::error::{Error, Result, check_message, single};

/// The values of `MemberType` in ConsumerGroupDescribe (KIP-1099).
const CLASSIC_MEMBER: i8 = 0;
const CONSUMER_MEMBER: i8 = 1;

/// A classic group has no epochs and no target assignment.
pub(crate) struct Group {
    pub(crate) id: String,
    pub(crate) state: String,
    pub(crate) assignor: String,
    pub(crate) epoch: Option<i32>,
    pub(crate) target_epoch: Option<i32>,
    pub(crate) members: Vec<Member>,
}

/// Both assignments are sorted.
pub(crate) struct Member {
    pub(crate) id: String,
    pub(crate) instance_id: Option<String>,
    pub(crate) client_id: String,
    pub(crate) host: String,
    pub(crate) epoch: Option<i32>,
    pub(crate) assignment: Vec<TopicPartition>,
    pub(crate) target_assignment: Vec<TopicPartition>,
    /// Whether the member uses the consumer protocol. `None` if the broker does not report this.
    pub(crate) is_upgraded: Option<bool>,
}

/// A group that only stores offsets has no protocol type. Other types belong to Kafka Connect and similar systems.
pub(crate) fn is_consumer_protocol_type(protocol_type: &str) -> bool {
    matches!(protocol_type, "" | "consumer")
}

impl Client {
    /// Tries ConsumerGroupDescribe, and then DescribeGroups (Kafka: `DescribeConsumerGroupsHandler`).
    pub(crate) fn describe_group(&mut self, id: &str) -> Result<Group> {
        self.retry(|client| match client.describe_consumer_group(id)? {
            Some(group) => Ok(group),
            None => client.describe_classic_group(id),
        })
    }

    /// `None` if the broker lacks the API or has no group of this type with the ID.
    fn describe_consumer_group(&mut self, id: &str) -> Result<Option<Group>> {
        let (_, coordinator) = self.coordinator(id)?;
        if !self.api_versions(&coordinator)?.iter().any(|api| api.api_key == ConsumerGroupDescribeRequest::KEY) {
            return Ok(None);
        }
        let request = ConsumerGroupDescribeRequest::default().with_group_ids(vec![text(id)]);
        let group = single(self.call(&coordinator, &request)?.groups)?;
        match check_message(group.error_code, &group.error_message) {
            Err(Error::Broker { code: ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion, .. }) => {
                return Ok(None);
            }
            outcome => outcome?,
        }
        Ok(Some(Group {
            id: id.to_owned(),
            state: group.group_state.to_string(),
            assignor: group.assignor_name.to_string(),
            epoch: Some(group.group_epoch),
            target_epoch: Some(group.assignment_epoch),
            members: group.members.iter().map(consumer_member).collect(),
        }))
    }

    fn describe_classic_group(&mut self, id: &str) -> Result<Group> {
        let request = DescribeGroupsRequest::default().with_groups(vec![text(id)]);
        let group = single(self.call_coordinator(id, &request)?.groups)?;
        check_message(group.error_code, &group.error_message)?;
        if !is_consumer_protocol_type(&group.protocol_type) {
            let protocol = group.protocol_type;
            return Err(Error::Invalid(format!("{id} is not a consumer group: its protocol is {protocol}")));
        }
        Ok(Group {
            id: id.to_owned(),
            state: group.group_state.to_string(),
            assignor: group.protocol_data.to_string(),
            epoch: None,
            target_epoch: None,
            members: group.members.iter().map(classic_member).collect::<Result<_>>()?,
        })
    }
}

fn consumer_member(member: &consumer::Member) -> Member {
    let partitions = |assignment: &consumer::Assignment| {
        sorted_partitions(assignment.topic_partitions.iter().map(|t| (t.topic_name.as_str(), &t.partitions)))
    };
    Member {
        id: member.member_id.to_string(),
        instance_id: member.instance_id.as_deref().map(str::to_owned),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        epoch: Some(member.member_epoch),
        assignment: partitions(&member.assignment),
        target_assignment: partitions(&member.target_assignment),
        is_upgraded: match member.member_type {
            CLASSIC_MEMBER => Some(false),
            CONSUMER_MEMBER => Some(true),
            _ => None,
        },
    }
}

fn classic_member(member: &classic::DescribedGroupMember) -> Result<Member> {
    Ok(Member {
        id: member.member_id.to_string(),
        instance_id: member.group_instance_id.as_deref().map(str::to_owned),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        epoch: None,
        assignment: decode_assignment(member.member_assignment.clone())?,
        target_assignment: Vec::new(),
        is_upgraded: None,
    })
}

/// Later versions of a classic member's assignment only append fields, so version 0 reads all of them.
fn decode_assignment(mut bytes: Bytes) -> Result<Vec<TopicPartition>> {
    if bytes.try_get_i16().is_err() {
        return Ok(Vec::new());
    }
    let topics = ConsumerProtocolAssignment::decode(&mut bytes, 0)
        .map_err(|error| Error::Invalid(format!("malformed group member metadata: {error}")))?
        .assigned_partitions;
    Ok(sorted_partitions(topics.iter().map(|t| (t.topic.as_str(), &t.partitions))))
}

fn sorted_partitions<'a>(topics: impl Iterator<Item = (&'a str, &'a Vec<i32>)>) -> Vec<TopicPartition> {
    let mut partitions: Vec<_> =
        topics.flat_map(|(topic, indexes)| indexes.iter().map(|index| TopicPartition::new(topic, *index))).collect();
    partitions.sort();
    partitions
}
