//! A share group and its lifecycle.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{
    consumer::Environment,
    membership::{Member, Membership},
    partition::{Partition, set_format},
    settings::Settings,
    stored::StoredMembership,
    time::Millis,
};

#[derive(Debug, Clone)]
pub struct ShareGroup {
    pub(crate) id: String,
    pub(crate) settings: Settings,
    pub(crate) environment: Environment,
    pub(crate) members: Membership<ShareState>,
}

/// The stored state of a member that is specific to share groups. The field names are part of the storage format.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ShareState {
    #[serde(with = "set_format")]
    pub(super) assigned: BTreeSet<Partition>,
    /// The member epoch at which `assigned` last changed.
    pub(super) assigned_epoch: i32,
}

pub(super) type ShareMember = Member<ShareState>;

impl ShareGroup {
    /// The epoch of a new group, as in Kafka. Its first member gets the next one.
    pub(super) const INITIAL_EPOCH: i32 = 1;

    /// The row of a group that no member has joined yet.
    pub(crate) fn new_row(now: Millis) -> StoredMembership {
        let epoch = ShareGroup::INITIAL_EPOCH;
        StoredMembership { group_epoch: epoch, assignment_epoch: epoch, member_count: 0, updated_at: now }
    }

    /// Continues with the same epochs and assignment, and restarts all sessions. A member whose row is missing or
    /// unreadable has to rejoin.
    pub(crate) fn restore(
        id: &str,
        settings: &Settings,
        environment: Environment,
        stored: &StoredMembership,
        rows: &[Vec<u8>],
        now: Millis,
    ) -> ShareGroup {
        // Rows of a group that is stored as empty were left by a write that was reverted.
        let rows = if stored.member_count == 0 { &[] } else { rows };
        let members: Vec<ShareMember> = rows.iter().filter_map(|row| serde_json::from_slice(row).ok()).collect();
        let member_ids: Vec<String> = members.iter().map(|member| member.id.clone()).collect();
        let mut members = Membership::restore(stored, members, now);
        for member_id in member_ids {
            members.restart_session(&member_id, now, environment.share_config.session_timeout_ms);
        }
        ShareGroup { id: id.to_owned(), settings: *settings, environment, members }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.members.is_empty() && self.members.is_saved()
    }

    /// Removes the members whose session has expired.
    pub(crate) fn tick(&mut self, now: Millis) {
        let expired = self.members.take_expired(now);
        self.remove_members(&expired);
    }

    pub(super) fn remove_members(&mut self, member_ids: &[String]) {
        if member_ids.iter().filter_map(|member_id| self.members.remove(member_id)).count() > 0 {
            self.members.bump_epoch();
        }
    }
}
