//! ConsumerGroupHeartbeat: joining, staying in and leaving a group.

use super::{
    group::ConsumerGroup,
    member::Consumer,
    request::{ConsumerHeartbeatReply as Reply, ConsumerHeartbeatRequest as Request},
};
use crate::{
    error::{GroupError, Rejection},
    time::Millis,
};

impl ConsumerGroup {
    /// Handles a validated request. A rejected request changes nothing.
    pub(crate) fn heartbeat(&mut self, now: Millis, request: &Request) -> Result<Reply, Rejection> {
        let (member_id, instance_id) = (request.member_id.as_str(), request.instance_id.as_deref());
        if request.member_epoch < Request::JOIN {
            return self.leave(now, request);
        }
        self.check_capacity(member_id, instance_id)?;
        let before = if request.member_epoch == Request::JOIN {
            self.check_instance_is_released(request)?;
            self.restart_session(now, member_id);
            self.admit(member_id, instance_id)
        } else {
            let member = self.identify(member_id, instance_id)?;
            check_epoch(member, request)?;
            if request.member_epoch == member.epoch {
                self.members.update_unsaved(member_id, |member| member.state.min_epoch = None);
            }
            self.restart_session(now, member_id);
            self.identify(member_id, instance_id)?.clone()
        };
        let mut member = updated(before.clone(), request);
        member.subscription.is_pattern_deferred = self.defers_pattern(&before, &member);
        self.update_member(now, &before, member);
        self.update_target(now);
        self.reconcile(now, &before, request.owned.as_ref());

        let sends_assignment = self.track_assignment(now, &before, request);
        let member = self.identify(member_id, None)?;
        Ok(Reply {
            member_id: member.id.clone(),
            member_epoch: member.epoch,
            heartbeat_interval_ms: self.heartbeat_interval_ms(member),
            assignment: sends_assignment.then(|| member.state.assigned.keys().copied().collect()),
        })
    }

    /// Returns whether the response must include the assignment. Unlike Kafka, this repeats an unacknowledged one:
    /// librdkafka does not send a full request after a timeout, and would never learn of a lost assignment.
    fn track_assignment(&mut self, now: Millis, before: &Consumer, request: &Request) -> bool {
        let Some(Consumer { state, .. }) = self.members.get(&before.id) else { return false };
        let is_acknowledged = request.owned.as_ref().is_some_and(|owned| owned.iter().eq(state.assigned.keys()));
        let since = state.unacknowledged_since.filter(|_| !is_acknowledged);
        let is_overdue = since.is_some_and(|since| now - since >= self.environment.config.heartbeat_interval_ms.into());
        let sends = is_overdue || request.is_full() || state.assigned != before.state.assigned;
        let since = if sends && !is_acknowledged { Some(now) } else { since };
        self.members.update_unsaved(&before.id, |member| member.state.unacknowledged_since = since);
        sends
    }

    fn leave(&mut self, now: Millis, request: &Request) -> Result<Reply, Rejection> {
        let mut member = self.identify(&request.member_id, request.instance_id.as_deref())?.clone();
        if request.member_epoch == Request::LEAVE {
            self.remove_members(now, &[member.id]);
        } else {
            member.epoch = Request::LEAVE_TEMPORARILY;
            member.state.min_epoch = None;
            member.state.revoking.clear();
            member.state.assigned.values_mut().for_each(|epoch| *epoch = 0);
            self.put(member);
            self.members.cancel_rebalance_timeout(&request.member_id);
        }
        Ok(Reply {
            member_id: request.member_id.clone(),
            member_epoch: request.member_epoch,
            heartbeat_interval_ms: 0,
            assignment: None,
        })
    }

    /// Unlike Kafka, this accepts the instance's current member ID: that client was fenced or lost its join response.
    fn check_instance_is_released(&self, request: &Request) -> Result<(), Rejection> {
        let Some(instance_id) = &request.instance_id else { return Ok(()) };
        match self.static_member(instance_id) {
            Some(owner)
                if owner.id != request.member_id
                    && owner.epoch != Request::LEAVE_TEMPORARILY
                    && !owner.is_classic() =>
            {
                let message = format!("Instance ID {instance_id} is still in use by member {}.", owner.id);
                Err(Rejection::new(GroupError::UnreleasedInstanceId, message))
            }
            _ => Ok(()),
        }
    }

    /// Kafka resolves a regular expression that is new to the group in the background, so a member that also names
    /// topics receives those first. librdkafka's tests rely on that order.
    fn defers_pattern(&self, before: &Consumer, member: &Consumer) -> bool {
        let regex = member.subscription.regex();
        member.subscription.pattern.is_some()
            && regex != before.subscription.regex()
            && !member.subscription.names.is_empty()
            && !self.members.iter().any(|other| other.subscription.regex() == regex)
    }

    /// A member learns of its partitions only in a heartbeat response, so a waiting member polls more often.
    fn heartbeat_interval_ms(&self, member: &Consumer) -> i32 {
        let config = &self.environment.config;
        let is_waiting = member.state.is_waiting || (self.members.is_assigning() && member.state.assigned.is_empty());
        if is_waiting { config.waiting_heartbeat_interval_ms } else { config.heartbeat_interval_ms }
    }
}

/// The previous epoch is accepted if the response with the current one may have been lost.
fn check_epoch(member: &Consumer, request: &Request) -> Result<(), Rejection> {
    let owns_only_assigned =
        || request.owned.as_ref().is_some_and(|owned| owned.iter().all(|it| member.state.assigned.contains_key(it)));
    let epoch = request.member_epoch;
    if member.is_at_epoch(epoch) || (epoch < member.epoch && epoch == member.previous_epoch && owns_only_assigned()) {
        return Ok(());
    }
    let message = format!(
        "The request has member epoch {epoch}, but the member is at epoch {}. It must release its partitions and rejoin.",
        member.epoch
    );
    Err(Rejection::new(GroupError::FencedMemberEpoch, message))
}

fn updated(mut member: Consumer, request: &Request) -> Consumer {
    member.instance_id = request.instance_id.clone().or(member.instance_id);
    member.rack_id = request.rack_id.clone().or(member.rack_id);
    member.client_id.clone_from(&request.client_id);
    member.client_host.clone_from(&request.client_host);
    if let Some(names) = &request.topic_names {
        member.subscription.names.clone_from(names);
    }
    if let Some(pattern) = &request.topic_pattern {
        member.subscription.pattern = Some(pattern.clone()).filter(|pattern| !pattern.regex.is_empty());
    }
    let state = &mut member.state;
    state.rebalance_timeout_ms = request.rebalance_timeout_ms.unwrap_or(state.rebalance_timeout_ms);
    state.assignor = request.assignor.as_ref().and_then(|name| name.parse().ok()).or(state.assignor);
    state.classic = None;
    member
}
