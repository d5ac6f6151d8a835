//! ShareGroupHeartbeat: joining, staying in and leaving a group.

use std::collections::BTreeSet;

use super::{
    group::{ShareGroup, ShareMember},
    request::{ShareHeartbeatReply as Reply, ShareHeartbeatRequest as Request},
};
use crate::{
    assignor::simple,
    error::{GroupError, Rejection},
    time::Millis,
};

impl ShareGroup {
    /// Handles a validated request. A rejected request changes nothing.
    pub(crate) fn heartbeat(&mut self, now: Millis, request: &Request) -> Result<Reply, Rejection> {
        let (member_id, config) = (request.member_id.as_str(), self.environment.share_config);
        if request.member_epoch == Request::LEAVE {
            self.remove_members(&[self.identify(member_id)?.id.clone()]);
            return Ok(Reply { member_epoch: Request::LEAVE, heartbeat_interval_ms: 0, assignment: None });
        }
        let before = self.admit(request)?;
        // Before any change, so that a failed write does not revert it.
        self.members.restart_session(member_id, now, config.session_timeout_ms);
        let member = updated(before.clone(), request);
        let is_resubscribed = member.subscription != before.subscription;
        self.members.put(member);
        self.members.restart_session(member_id, now, config.session_timeout_ms);
        if is_resubscribed {
            self.members.bump_epoch();
        }
        self.members.resolve_shared_subscriptions(&*self.environment.topics, member_id);
        if self.members.is_assignment_due(now, config.assignment_interval_ms) {
            self.members.assign(now, simple::assign);
        }
        self.reconcile(member_id);

        let ShareMember { epoch, state, .. } = self.identify(member_id)?;
        // Unlike Kafka, this also repeats an assignment whose response was lost.
        let sends_assignment = request.topic_names.is_some()
            || state.assigned != before.state.assigned
            || request.member_epoch < state.assigned_epoch;
        // A member learns of its partitions only in a heartbeat response, so a waiting member polls more often.
        let is_waiting = self.members.is_assigning() && state.assigned.is_empty();
        Ok(Reply {
            member_epoch: *epoch,
            heartbeat_interval_ms: if is_waiting {
                config.waiting_heartbeat_interval_ms
            } else {
                config.heartbeat_interval_ms
            },
            assignment: sends_assignment.then(|| state.assigned.clone()),
        })
    }

    fn identify(&self, member_id: &str) -> Result<&ShareMember, Rejection> {
        self.members.get(member_id).ok_or_else(|| {
            Rejection::new(GroupError::UnknownMemberId, format!("Group {} has no member {member_id}.", self.id))
        })
    }

    /// Returns the sender's state before the request.
    fn admit(&self, request: &Request) -> Result<ShareMember, Rejection> {
        let (known, max_size) = (self.members.get(&request.member_id), self.environment.share_config.max_size);
        if known.is_none() && self.members.len() >= max_size {
            let message = format!("Group {} already has the maximum of {max_size} members.", self.id);
            return Err(Rejection::new(GroupError::GroupMaxSizeReached, message));
        }
        if request.member_epoch == Request::JOIN {
            let joining = || ShareMember { id: request.member_id.clone(), ..ShareMember::default() };
            return Ok(known.cloned().unwrap_or_else(joining));
        }
        let (member, epoch) = (self.identify(&request.member_id)?, request.member_epoch);
        if epoch == member.epoch || epoch == member.previous_epoch {
            return Ok(member.clone());
        }
        let message = format!(
            "The request has member epoch {epoch}, but the member is at epoch {}. It must rejoin.",
            member.epoch
        );
        Err(Rejection::new(GroupError::FencedMemberEpoch, message))
    }

    /// Gives the member its target, except for topics to which it no longer subscribes.
    fn reconcile(&mut self, member_id: &str) {
        let Some(mut member) = self.members.get(member_id).cloned() else { return };
        if member.epoch != self.members.assignment_epoch() {
            member.previous_epoch = std::mem::replace(&mut member.epoch, self.members.assignment_epoch());
        }
        let target = member.target.iter().filter(|partition| self.members.is_subscribed(member_id, partition.topic_id));
        let assigned: BTreeSet<_> = target.copied().collect();
        if assigned != member.state.assigned {
            (member.state.assigned, member.state.assigned_epoch) = (assigned, member.epoch);
        }
        self.members.put(member);
    }
}

fn updated(mut member: ShareMember, request: &Request) -> ShareMember {
    member.rack_id = request.rack_id.clone().or(member.rack_id);
    member.client_id.clone_from(&request.client_id);
    member.client_host.clone_from(&request.client_host);
    if let Some(names) = &request.topic_names {
        member.subscription.names.clone_from(names);
    }
    member
}
