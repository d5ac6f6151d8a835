//! The requests of share groups, and the change of group type that they cause.

use super::Group;
use crate::{
    consumer::Environment,
    error::{GroupError, Rejection},
    group_type::GroupType,
    membership::{MemberChanges, Unsaved},
    outcome::{Outcome, Undo},
    share::{DescribedShareGroup, ShareGroup, ShareHeartbeatReply, ShareHeartbeatRequest},
    stored::StoredGroup,
    time::Millis,
};

impl Group {
    /// Replaces an idle group of another type with an empty share group. The caller decides whether the group ID is
    /// free, because that depends on its offsets.
    ///
    /// # Errors
    /// The group has members of another type, or was closed.
    pub fn convert_to_share(&mut self, now: Millis) -> Result<Outcome, Rejection> {
        let (id, settings) = match self {
            Group::Classic(group) => (group.id().to_owned(), *group.settings()),
            Group::Consumer(group) => (group.id().to_owned(), *group.settings()),
            Group::Share(_) => return Ok(Outcome::default()),
        };
        if self.is_dead() {
            return Err(Rejection::new(GroupError::CoordinatorNotAvailable, "The group was deleted or has moved."));
        }
        if !self.is_idle() {
            return Err(Rejection::wrong_group_type(&id, GroupType::Share));
        }
        let row = StoredGroup::Share(ShareGroup::new_row(now));
        let before = std::mem::replace(self, Group::restore(&id, &settings, row.clone(), now));
        Ok(Outcome {
            save: Some(row),
            members: MemberChanges { replace_all: true, ..MemberChanges::default() },
            undo: Some(Undo::Replace(Box::new(before))),
            ..Outcome::default()
        })
    }

    /// ShareGroupHeartbeat. The reply is valid only once the outcome is saved.
    ///
    /// # Errors
    /// The request was rejected and has changed nothing.
    pub fn share_heartbeat(
        &mut self,
        now: Millis,
        environment: Environment,
        request: &ShareHeartbeatRequest,
    ) -> Result<(ShareHeartbeatReply, Outcome), Rejection> {
        match self {
            Group::Share(group) => {
                group.environment = environment;
                Ok((group.heartbeat(now, request)?, finish(group, now)))
            }
            Group::Classic(group) => Err(Rejection::wrong_group_type(group.id(), GroupType::Share)),
            Group::Consumer(group) => Err(Rejection::wrong_group_type(group.id(), GroupType::Share)),
        }
    }

    /// ShareGroupDescribe; `None` if the group has another type.
    pub fn describe_share_group(&self) -> Option<DescribedShareGroup> {
        match self {
            Group::Share(group) => Some(group.describe()),
            Group::Classic(_) | Group::Consumer(_) => None,
        }
    }
}

/// Collects the changes of an event.
pub(super) fn finish(group: &mut ShareGroup, now: Millis) -> Outcome {
    let Some(Unsaved { group, members, rebalance, journal }) = group.members.finish(now) else {
        return Outcome::default();
    };
    Outcome {
        save: group.map(StoredGroup::Share),
        members,
        rebalance,
        undo: Some(Undo::Share(journal)),
        ..Outcome::default()
    }
}
