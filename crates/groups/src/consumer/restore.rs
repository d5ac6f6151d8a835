//! Loads a consumer group from its rows.

use super::{config::Environment, group::ConsumerGroup, member::Consumer};
use crate::{membership::Membership, settings::Settings, stored::StoredMembership, time::Millis};

impl ConsumerGroup {
    /// Continues with the same epochs and assignment, and restarts all timeouts. A member whose row is missing or
    /// unreadable has to rejoin.
    pub(crate) fn restore(
        id: &str,
        settings: &Settings,
        environment: Environment,
        stored: &StoredMembership,
        rows: &[Vec<u8>],
        now: Millis,
    ) -> ConsumerGroup {
        // Rows of a group that is stored as empty were left by a write that was reverted.
        let rows = if stored.member_count == 0 { &[] } else { rows };
        let mut members: Vec<Consumer> = rows.iter().filter_map(|row| serde_json::from_slice(row).ok()).collect();
        for member in members.iter_mut().filter(|it| it.needs_only_epoch() && it.epoch < stored.assignment_epoch) {
            // See `Membership::advance_member_epoch`.
            member.state.min_epoch.get_or_insert(member.epoch);
            member.epoch = stored.assignment_epoch;
        }
        for member in &mut members {
            // The previous coordinator's last response may have been lost.
            member.state.unacknowledged_since = Some(now);
        }
        let timeouts: Vec<(String, Option<i32>)> = members
            .iter()
            .map(|member| (member.id.clone(), member.is_revoking().then_some(member.state.rebalance_timeout_ms)))
            .collect();
        let mut group =
            ConsumerGroup::with_members(id, settings, environment, Membership::restore(stored, members, now));
        for (member_id, rebalance_timeout_ms) in timeouts {
            group.restart_session(now, &member_id);
            if let Some(timeout_ms) = rebalance_timeout_ms {
                group.members.restart_rebalance_timeout(&member_id, now, timeout_ms);
            }
        }
        group
    }
}
