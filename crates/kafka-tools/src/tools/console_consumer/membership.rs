//! Membership in a consumer group, with the classic protocol and eager rebalancing.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::{
    messages::{
        ConsumerProtocolAssignment, ConsumerProtocolSubscription, HeartbeatRequest, JoinGroupRequest,
        JoinGroupResponse, LeaveGroupRequest, OffsetCommitRequest, SyncGroupRequest, consumer_protocol_assignment,
        join_group_request::JoinGroupRequestProtocol, leave_group_request::MemberIdentity,
        sync_group_request::SyncGroupRequestAssignment,
    },
    protocol::{Encodable, StrBytes},
};
use wire::ErrorCode;

use super::assignor::Assignor;
use crate::{
    client::{
        Client, Properties,
        groups::{decode_assignment, decode_embedded},
        metadata::{TopicPartition, Topics, by_topic},
        millis,
        offsets::Offsets,
        text,
    },
    error::{Error, Result, check},
};

pub(super) struct Membership {
    pub(super) group: String,
    instance_id: Option<StrBytes>,
    assignors: Vec<Assignor>,
    session_timeout: Duration,
    rebalance_timeout: Duration,
    heartbeat_interval: Duration,
    member_id: StrBytes,
    generation: i32,
    next_heartbeat: Instant,
}

impl Membership {
    pub(super) fn new(properties: &Properties) -> Result<Membership> {
        properties.choice("group.protocol", &["classic"])?;
        Ok(Membership {
            group: properties.get("group.id").unwrap_or_default().to_owned(),
            instance_id: properties.get("group.instance.id").map(text),
            assignors: Assignor::configured(properties)?,
            session_timeout: properties.duration("session.timeout.ms", 45_000)?,
            rebalance_timeout: properties.duration("max.poll.interval.ms", 300_000)?,
            heartbeat_interval: properties.duration("heartbeat.interval.ms", 3000)?,
            member_id: StrBytes::new(),
            generation: -1,
            next_heartbeat: Instant::now(),
        })
    }

    /// Joins the next generation and returns the member's partitions, or `None` if it has to join again.
    pub(super) fn join(&mut self, client: &mut Client, topics: Vec<StrBytes>) -> Result<Option<Vec<TopicPartition>>> {
        let subscription = encode_embedded(&ConsumerProtocolSubscription::default().with_topics(topics))?;
        let protocols = self.assignors.iter().map(|assignor| {
            JoinGroupRequestProtocol::default().with_name(assignor.name().into()).with_metadata(subscription.clone())
        });
        let request = JoinGroupRequest::default()
            .with_group_id(text(&self.group))
            .with_member_id(self.member_id.clone())
            .with_group_instance_id(self.instance_id.clone())
            .with_session_timeout_ms(millis(self.session_timeout))
            .with_rebalance_timeout_ms(millis(self.rebalance_timeout))
            .with_protocol_type("consumer".into())
            .with_protocols(protocols.collect());
        let (_, coordinator) = client.coordinator(&self.group)?;
        let joined = client.call_delayed(&coordinator, &request, self.rebalance_timeout)?;
        if joined.error_code == 0 || joined.error_code == ErrorCode::MemberIdRequired.code() {
            self.member_id = joined.member_id.clone();
        }
        if !self.is_current(joined.error_code)? {
            return Ok(None);
        }
        self.generation = joined.generation_id;
        let request = SyncGroupRequest::default()
            .with_group_id(text(&self.group))
            .with_member_id(self.member_id.clone())
            .with_group_instance_id(self.instance_id.clone())
            .with_generation_id(self.generation)
            .with_protocol_type(Some("consumer".into()))
            .with_protocol_name(joined.protocol_name.clone())
            .with_assignments(self.assign(client, joined)?);
        let synced = client.call_delayed(&coordinator, &request, self.rebalance_timeout)?;
        self.next_heartbeat = Instant::now() + self.heartbeat_interval;
        self.is_current(synced.error_code)?.then(|| decode_assignment(synced.assignment)).transpose()
    }

    /// Only the leader receives the member list.
    fn assign(&self, client: &mut Client, joined: JoinGroupResponse) -> Result<Vec<SyncGroupRequestAssignment>> {
        let mut members = joined.members;
        if members.is_empty() || joined.skip_assignment {
            return Ok(Vec::new());
        }
        members.sort_by_key(|m| (m.group_instance_id.is_none(), m.group_instance_id.clone(), m.member_id.clone()));
        let mut subscriptions = Vec::new();
        for member in &members {
            let subscription: ConsumerProtocolSubscription = decode_embedded(member.metadata.clone())?;
            subscriptions.push(subscription.topics.iter().map(ToString::to_string).collect::<BTreeSet<_>>());
        }
        let topics = Vec::from_iter(subscriptions.iter().flatten().map(String::as_str).collect::<BTreeSet<_>>());
        let metadata = client.try_metadata(Topics::Named(&topics))?;
        let counts = metadata.topics.into_iter().map(|(name, topic)| (name, topic.partitions.len())).collect();
        let assignor = self.assignors.iter().find(|assignor| joined.protocol_name.as_deref() == Some(assignor.name()));
        let assignor =
            assignor.ok_or_else(|| Error::Invalid("the coordinator chose an unknown assignor".to_owned()))?;
        let assignments = members.into_iter().zip(assignor.assign(&subscriptions, &counts));
        assignments
            .map(|(member, partitions)| {
                let entry = SyncGroupRequestAssignment::default().with_member_id(member.member_id);
                Ok(entry.with_assignment(encode_assignment(&partitions)?))
            })
            .collect()
    }

    /// Sends a heartbeat if one is due. Returns `false` if the member has to join again.
    pub(super) fn heartbeat(&mut self, client: &mut Client) -> Result<bool> {
        if Instant::now() < self.next_heartbeat {
            return Ok(true);
        }
        let request = HeartbeatRequest::default()
            .with_group_id(text(&self.group))
            .with_member_id(self.member_id.clone())
            .with_group_instance_id(self.instance_id.clone())
            .with_generation_id(self.generation);
        let response = client.call_coordinator(&self.group, &request)?;
        let is_current = self.is_current(response.error_code)?;
        self.next_heartbeat = Instant::now() + self.heartbeat_interval;
        Ok(is_current)
    }

    pub(super) fn commit(&self, client: &mut Client, offsets: &Offsets) -> Result<()> {
        let request = OffsetCommitRequest::default()
            .with_group_id(text(&self.group))
            .with_member_id(self.member_id.clone())
            .with_group_instance_id(self.instance_id.clone())
            .with_generation_id_or_member_epoch(self.generation);
        client.commit_offsets(request, offsets)
    }

    /// A static member keeps its partitions until its session expires (KIP-345).
    pub(super) fn leave(&self, client: &mut Client) -> Result<()> {
        if self.member_id.is_empty() || self.instance_id.is_some() {
            return Ok(());
        }
        let member = MemberIdentity::default().with_member_id(self.member_id.clone());
        let request = LeaveGroupRequest::default().with_group_id(text(&self.group)).with_members(vec![member]);
        check(client.call_coordinator(&self.group, &request)?.error_code)
    }

    /// Returns `false` for the errors that joining again resolves.
    fn is_current(&mut self, error_code: i16) -> Result<bool> {
        match ErrorCode::from_code(error_code) {
            Some(ErrorCode::UnknownMemberId) => self.member_id = StrBytes::new(),
            Some(ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration | ErrorCode::MemberIdRequired) => {}
            _ => return check(error_code).map(|()| true).map_err(|e| e.about(&format!("group {}", self.group))),
        }
        Ok(false)
    }
}

fn encode_assignment(partitions: &[TopicPartition]) -> Result<Bytes> {
    let topics = by_topic(partitions.iter().map(|p| (p, p.partition))).into_iter().map(|(name, indexes)| {
        consumer_protocol_assignment::TopicPartition::default().with_topic(text(name)).with_partitions(indexes)
    });
    encode_embedded(&ConsumerProtocolAssignment::default().with_assigned_partitions(topics.collect()))
}

fn encode_embedded(message: &impl Encodable) -> Result<Bytes> {
    let mut bytes = BytesMut::new();
    bytes.put_i16(0);
    message.encode(&mut bytes, 0).map_err(|error| Error::Invalid(format!("cannot encode member metadata: {error}")))?;
    Ok(bytes.freeze())
}
