//! The classic protocol's requests in a consumer group.
//!
//! A classic member's generation is its member epoch. JoinGroup reports its partitions and reconciles it, SyncGroup
//! returns its assignment, and Heartbeat makes it rejoin when there is a step to take. No member is the leader.

use std::collections::BTreeSet;

use super::{
    config::MigrationPolicy,
    group::ConsumerGroup,
    member::{ClassicState, Consumer},
};
use crate::{
    consumer_protocol::{CONSUMER_PROTOCOL_TYPE, ClassicSubscription},
    error::GroupError,
    membership::Subscription,
    reply::{JoinReply, LeaveReply, LeaveResult, SyncReply},
    request::{HeartbeatRequest, JoinRequest, LeaveRequest, LeavingMember, SyncRequest},
    stored::StoredClassicProtocol,
    time::Millis,
};

impl ConsumerGroup {
    pub(crate) fn classic_join(&mut self, now: Millis, request: &JoinRequest) -> JoinReply {
        let member_id = if request.member_id.is_empty() { request.new_member_id() } else { request.member_id.clone() };
        match self.check_join(&member_id, request) {
            Ok(subscription) => self.join_member(now, &member_id, request, subscription),
            Err(GroupError::MemberIdRequired) => JoinReply::error(&member_id, GroupError::MemberIdRequired),
            Err(error) => JoinReply::error("", error),
        }
    }

    fn check_join(&self, member_id: &str, request: &JoinRequest) -> Result<ClassicSubscription, GroupError> {
        let instance_id = request.instance_id.as_deref();
        if self.environment.config.migration_policy == MigrationPolicy::Disabled {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        self.check_capacity(member_id, instance_id)?;
        let has_common_protocol = request.protocols.iter().any(|protocol| self.is_common_protocol(&protocol.name));
        if request.protocol_type != CONSUMER_PROTOCOL_TYPE || !has_common_protocol {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        match (request.member_id.is_empty(), instance_id) {
            (true, None) if request.requires_known_member_id() => return Err(GroupError::MemberIdRequired),
            (false, Some(_)) => drop(self.identify(member_id, instance_id)?),
            _ => {}
        }
        let subscription = request.protocols.first().and_then(|first| ClassicSubscription::parse(&first.metadata));
        subscription.ok_or(GroupError::InconsistentGroupProtocol)
    }

    fn join_member(
        &mut self,
        now: Millis,
        member_id: &str,
        request: &JoinRequest,
        subscription: ClassicSubscription,
    ) -> JoinReply {
        self.restart_session(now, member_id);
        let replaced_instance = request.instance_id.as_deref().filter(|_| request.member_id.is_empty());
        let before = self.admit(member_id, replaced_instance);
        let replaces_consumer = replaced_instance.is_some() && before.instance_id.is_some() && !before.is_classic();
        let owned = self.existing_partitions(&subscription.owned);
        self.update_member(now, &before, joined(before.clone(), request, subscription));

        let downgrades = replaces_consumer && self.can_downgrade();
        if !downgrades {
            self.update_target(now);
        }
        self.reconcile(now, &before, Some(&owned));
        // The time until the member's SyncGroup is limited.
        self.members.restart_rebalance_timeout(member_id, now, request.rebalance_timeout_ms());
        let mut reply = JoinReply {
            error: None,
            generation: self.members.get(member_id).map_or(-1, |member| member.epoch),
            protocol_type: Some(CONSUMER_PROTOCOL_TYPE.to_owned()),
            protocol_name: request.protocols.first().map(|protocol| protocol.name.clone()),
            leader: String::new(),
            skip_assignment: false,
            member_id: member_id.to_owned(),
            members: Vec::new(),
        };
        if downgrades {
            let classic = self.to_classic(now, !self.is_stable());
            (reply.generation, reply.protocol_name) = (classic.generation, classic.protocol_name.clone());
            self.downgrade = Some(classic);
        }
        reply
    }

    pub(crate) fn classic_sync(&mut self, now: Millis, request: &SyncRequest) -> Result<SyncReply, GroupError> {
        let (member, classic) =
            self.identify_classic(&request.member_id, request.instance_id.as_deref(), request.generation)?;
        let protocol = classic.protocols.first().ok_or(GroupError::InconsistentGroupProtocol)?;
        if request.protocol_type.as_ref().is_some_and(|name| name != CONSUMER_PROTOCOL_TYPE)
            || request.protocol_name.as_ref().is_some_and(|name| *name != protocol.name)
        {
            return Err(GroupError::InconsistentGroupProtocol);
        }
        // A member that has to revoke partitions needs this assignment to find out which.
        if member.epoch != self.members.assignment_epoch() && !member.is_revoking() {
            return Err(self.require_rejoin(now, &request.member_id));
        }
        let assignment = self.encode_assignment(protocol, member.state.assigned.keys());
        self.restart_session(now, &request.member_id);
        self.members.cancel_rebalance_timeout(&request.member_id);
        Ok(SyncReply::assigned(&request.protocol_type, &request.protocol_name, &assignment))
    }

    pub(crate) fn classic_heartbeat(&mut self, now: Millis, request: &HeartbeatRequest) -> Result<(), GroupError> {
        let (member, _) =
            self.identify_classic(&request.member_id, request.instance_id.as_deref(), request.generation)?;
        let can_acquire_all = || !member.target.iter().any(|partition| self.has_other_owner(member, partition));
        let must_rejoin = member.epoch != self.members.assignment_epoch()
            || member.is_revoking()
            || (member.state.is_waiting && can_acquire_all())
            // Without a member of the consumer protocol, only a JoinGroup computes the next target.
            || (self.members.is_assigning() && self.members.iter().all(Consumer::is_classic));
        self.restart_session(now, &request.member_id);
        if must_rejoin { Err(self.require_rejoin(now, &request.member_id)) } else { Ok(()) }
    }

    /// Administrators use LeaveGroup to remove members of either protocol.
    pub(crate) fn classic_leave(&mut self, now: Millis, request: LeaveRequest) -> LeaveReply {
        let mut leaving = BTreeSet::new();
        let mut members = Vec::new();
        for LeavingMember { member_id, instance_id } in request.members {
            let by_instance = instance_id.as_deref().filter(|_| member_id.is_empty());
            let found = match by_instance {
                Some(instance_id) => self.static_member(instance_id).ok_or(GroupError::UnknownMemberId),
                None => self.identify(&member_id, instance_id.as_deref()).map_err(GroupError::from),
            };
            leaving.extend(found.map(|member| member.id.clone()));
            members.push(LeaveResult { member_id, instance_id, error: found.err() });
        }
        self.remove_members(now, &Vec::from_iter(leaving));
        LeaveReply { error: None, members }
    }

    /// Whether all classic members support the protocol.
    pub(super) fn is_common_protocol(&self, name: &str) -> bool {
        self.members.iter().filter_map(|member| member.state.classic.as_ref()).all(|classic| classic.supports(name))
    }

    fn identify_classic(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
    ) -> Result<(&Consumer, &ClassicState), GroupError> {
        let member = self.identify(member_id, instance_id)?;
        let classic = member.state.classic.as_ref().ok_or(GroupError::UnknownMemberId)?;
        if generation == member.epoch { Ok((member, classic)) } else { Err(GroupError::IllegalGeneration) }
    }

    fn require_rejoin(&mut self, now: Millis, member_id: &str) -> GroupError {
        let timeout_ms = self.members.get(member_id).map_or(0, |member| member.state.rebalance_timeout_ms);
        if !self.members.has_rebalance_deadline(member_id) {
            self.members.restart_rebalance_timeout(member_id, now, timeout_ms);
        }
        GroupError::RebalanceInProgress
    }
}

fn joined(mut member: Consumer, request: &JoinRequest, subscription: ClassicSubscription) -> Consumer {
    member.instance_id = request.instance_id.clone().or(member.instance_id);
    member.rack_id = subscription.rack_id.or(member.rack_id);
    member.client_id.clone_from(&request.client_id);
    member.client_host.clone_from(&request.client_host);
    member.subscription = Subscription::of_names(subscription.topics);
    let protocols = request.protocols.iter();
    let protocols = protocols.map(|it| StoredClassicProtocol { name: it.name.clone(), metadata: it.metadata.clone() });
    member.state.classic =
        Some(ClassicState { session_timeout_ms: request.session_timeout_ms, protocols: protocols.collect() });
    member.state.rebalance_timeout_ms = request.rebalance_timeout_ms();
    member.state.min_epoch = None;
    member
}
