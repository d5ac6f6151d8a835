//! The types of groups (Kafka: `Group.GroupType`).

/// A share group's protocol type in ListGroups and in the group's row, by which SQL recognizes it.
pub const SHARE_PROTOCOL_TYPE: &str = "share";

/// Which protocol the members of a group speak.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum GroupType {
    /// JoinGroup and SyncGroup.
    Classic,
    /// ConsumerGroupHeartbeat (KIP-848). Classic members can take part during a migration.
    Consumer,
    /// ShareGroupHeartbeat (KIP-932).
    Share,
}

impl GroupType {
    /// Kafka's name, as in ListGroups.
    pub const fn name(self) -> &'static str {
        match self {
            GroupType::Classic => "classic",
            GroupType::Consumer => "consumer",
            GroupType::Share => "share",
        }
    }
}
