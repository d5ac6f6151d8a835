//! Reads the groups of newly acquired slots.

use std::collections::HashMap;

use groups::{Group, GroupType, StoredError, StoredGroup};
use store::{StoreError, StoredMembers};
use tracing::{error, warn};

use super::{active_group::ActiveGroup, handle::Coordinator, slot::Entry};

impl Coordinator {
    pub(super) async fn load_groups(&self, slots: &[i32]) -> Result<Vec<(String, Entry)>, StoreError> {
        let rows = self.store.groups.load_groups(slots).await?;
        let groups: Vec<(String, StoredGroup)> =
            rows.into_iter().filter_map(|row| self.decode(&row).map(|stored| (row.group_id, stored))).collect();
        let with_member_rows: Vec<&str> = groups
            .iter()
            .filter(|(_, stored)| stored.has_members() && stored.group_type() != GroupType::Classic)
            .map(|(group_id, _)| group_id.as_str())
            .collect();
        let mut members = HashMap::new();
        if !with_member_rows.is_empty() {
            members = self.store.groups.load_members(&with_member_rows).await?;
            // With older topics than its previous coordinator had, a group would revoke partitions.
            self.environments.refresh(&self.store.catalog).await?;
        }
        let entry = |(group_id, stored): (String, StoredGroup)| {
            let entry = self.entry(&group_id, stored, members.remove(&group_id));
            (group_id, entry)
        };
        Ok(groups.into_iter().map(entry).collect())
    }

    fn decode(&self, row: &store::StoredGroup) -> Option<StoredGroup> {
        match StoredGroup::from_json(&String::from_utf8_lossy(&row.state)) {
            Ok(stored) => Some(stored),
            Err(error @ (StoredError::UnknownType(_) | StoredError::TooNew(_))) => {
                warn!(
                    group = row.group_id, %error,
                    "cannot coordinate the consumer group; its members are rejected until this gateway is upgraded"
                );
                Some(StoredGroup::placeholder(row.generation, row.has_members, self.clock.now()))
            }
            Err(error @ StoredError::Malformed(_)) => {
                error!(
                    group = row.group_id, %error,
                    "cannot read the consumer group's stored state; its members must rejoin, and its committed \
                     offsets are unaffected"
                );
                None
            }
        }
    }

    fn entry(&self, group_id: &str, stored: StoredGroup, members: Option<StoredMembers>) -> Entry {
        if !stored.has_members() {
            return Entry::Idle(stored);
        }
        let (revision, members) = members.map(|members| (members.revision, members.states)).unzip();
        let members = members.unwrap_or_default();
        let (environment, now) = (self.environments.get(group_id), self.clock.now());
        let group = Group::restore_with_members(group_id, &self.settings, environment, stored.clone(), &members, now);
        let consumers = group.describe_consumer_group().map(|group| group.members.len());
        let loaded = consumers.or_else(|| group.describe_share_group().map(|group| group.members.len()));
        if let (StoredGroup::Consumer(row) | StoredGroup::Share(row), Some(loaded)) = (&stored, loaded)
            && loaded != row.member_count
        {
            warn!(
                group = group_id,
                expected = row.member_count,
                loaded,
                "rows of kafka_group_member are missing or unreadable; the affected members must rejoin"
            );
        }
        Entry::Active(ActiveGroup::new(group_id, group, Some(stored), revision))
    }
}
