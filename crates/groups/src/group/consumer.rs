//! The requests of the consumer protocol, and the changes of group type that they cause.

use super::Group;
use crate::{
    classic::ClassicGroup,
    consumer::{
        ConsumerGroup, ConsumerHeartbeatReply, ConsumerHeartbeatRequest, ConsumerOutcome, DescribedConsumerGroup,
        Environment,
    },
    error::{GroupError, Rejection},
    group_type::GroupType,
    membership::{MemberChanges, Unsaved},
    outcome::{Outcome, Undo},
    owned_partition::OwnedPartition,
    rebalance::RebalanceReason,
    stored::StoredGroup,
    time::Millis,
};

impl Group {
    /// Sets the topics and configuration for the following events. A classic group needs neither.
    pub fn set_environment(&mut self, environment: impl FnOnce() -> Environment) {
        match self {
            Group::Classic(_) => {}
            Group::Consumer(group) => group.set_environment(environment()),
            Group::Share(group) => group.environment = environment(),
        }
    }

    /// ConsumerGroupHeartbeat. A member that joins a classic group converts it. The reply is valid only once the outcome
    /// is saved.
    ///
    /// # Errors
    /// The request was rejected and has changed nothing.
    pub fn consumer_heartbeat(
        &mut self,
        now: Millis,
        environment: Environment,
        request: &ConsumerHeartbeatRequest,
    ) -> Result<(ConsumerHeartbeatReply, Outcome), Rejection> {
        let classic = match self {
            Group::Consumer(group) => {
                group.set_environment(environment);
                return Ok((group.heartbeat(now, request)?, self.finish_consumer_event(now)));
            }
            Group::Classic(group) => group,
            Group::Share(group) => return Err(Rejection::wrong_group_type(&group.id, GroupType::Consumer)),
        };
        if classic.is_dead() {
            return Err(Rejection::new(GroupError::CoordinatorNotAvailable, "The group was deleted or has moved."));
        }
        if request.member_epoch != ConsumerHeartbeatRequest::JOIN {
            return Err(Rejection::wrong_group_type(classic.id(), GroupType::Consumer));
        }
        let (id, settings) = (classic.id(), classic.settings());
        let mut group = ConsumerGroup::from_classic(id, settings, environment, classic.stored(), now)?;
        let reply = group.heartbeat(now, request)?;
        let undo = Some(Undo::Upgrade(Box::new(classic.clone())));
        let has_members = !classic.is_empty();
        let replies = classic.close(GroupError::RebalanceInProgress);
        *self = Group::Consumer(group);
        let mut outcome = Outcome { replies, undo, ..self.finish_consumer_event(now) };
        if let Some(rebalance) = outcome.rebalance.as_mut().filter(|_| has_members) {
            rebalance.cause = RebalanceReason::ProtocolChanged.of_member(&request.member_id);
        }
        Ok((reply, outcome))
    }

    /// ConsumerGroupDescribe; `None` if the group has another type.
    pub fn describe_consumer_group(&self) -> Option<DescribedConsumerGroup> {
        match self {
            Group::Classic(_) | Group::Share(_) => None,
            Group::Consumer(group) => Some(group.describe()),
        }
    }

    /// OffsetFetch, which names a member from version 9 on.
    pub fn check_fetch(&self, member_id: Option<&str>, member_epoch: i32) -> Result<(), GroupError> {
        match self {
            Group::Classic(_) | Group::Share(_) => Ok(()),
            Group::Consumer(group) => group.check_fetch(member_id, member_epoch),
        }
    }

    /// The partitions whose leases must be renewed. `saved` is the group's row.
    pub fn owned_partitions(&self, saved: &StoredGroup) -> Vec<OwnedPartition> {
        match self {
            Group::Classic(_) => saved.owned_partitions(),
            Group::Consumer(group) => group.owned_partitions(),
            Group::Share(_) => Vec::new(),
        }
    }

    /// Collects a consumer group's changes, and replaces it if the event turned it into a classic group.
    pub(super) fn finish_consumer_event(&mut self, now: Millis) -> Outcome {
        let Group::Consumer(group) = self else { return Outcome::default() };
        let Some(ConsumerOutcome { unsaved, acquired, downgrade }) = group.finish(now) else {
            return Outcome::default();
        };
        let Unsaved { group: stored, members, rebalance, journal } = unsaved;
        let Some(stored_classic) = downgrade else {
            let (save, undo) = (stored.map(StoredGroup::Consumer), Some(Undo::Consumer(journal)));
            return Outcome { replies: Vec::new(), save, members, acquired, rebalance, undo };
        };
        let classic = ClassicGroup::restore(group.id(), group.settings(), stored_classic.clone(), now);
        let undo = Some(Undo::Downgrade(Box::new(group.clone()), journal));
        *self = Group::Classic(classic);
        let members = MemberChanges { replace_all: true, ..MemberChanges::default() };
        // The classic group reports the rebalance when its members have rejoined.
        let save = Some(StoredGroup::Classic(stored_classic));
        Outcome { replies: Vec::new(), save, members, acquired, rebalance: None, undo }
    }
}
