//! The form of a group that survives: JSON that names the type of the group and the version of that type's form.
//! `testdata/stored/` holds a file of every form that a gateway has ever written.

mod classic;
mod membership;

use serde::{Deserialize, Serialize};
use thiserror::Error;

pub(crate) use self::classic::VERSION as CLASSIC_VERSION;
pub use self::{
    classic::{StoredClassicGroup, StoredClassicMember, StoredClassicProtocol, StoredClassicState},
    membership::StoredMembership,
};
use crate::{
    consumer_protocol::CONSUMER_PROTOCOL_TYPE,
    group_type::{GroupType, SHARE_PROTOCOL_TYPE},
    owned_partition::OwnedPartition,
    time::Millis,
};

/// The state in a group's row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoredGroup {
    Classic(StoredClassicGroup),
    /// The members are stored in rows of their own.
    Consumer(StoredMembership),
    /// Stored like a consumer group.
    Share(StoredMembership),
}

#[derive(Serialize)]
#[serde(tag = "type", rename = "classic")]
struct ClassicRow<'a> {
    #[serde(flatten)]
    group: &'a StoredClassicGroup,
    /// Set if `group` is only a placeholder for a group of another type.
    #[serde(skip_serializing_if = "Option::is_none")]
    actual: Option<membership::Actual>,
}

#[derive(Debug, Error)]
pub enum StoredError {
    #[error("the stored group state is malformed: {0}")]
    Malformed(#[from] serde_json::Error),
    #[error("the stored group state has unsupported type {0}; a newer gateway may have written it")]
    UnknownType(String),
    #[error("the stored group state has unsupported version {0}; a newer gateway may have written it")]
    TooNew(u32),
}

/// Read before the rest, which need not have the fields of any form that is known here.
#[derive(Deserialize)]
struct Head {
    /// Absent in what the first gateways wrote, which knew classic groups only.
    #[serde(rename = "type")]
    group_type: Option<String>,
    version: u32,
    actual: Option<membership::Actual>,
}

impl StoredGroup {
    /// # Errors
    /// As `serde_json`, to which these types give no reason.
    pub fn to_json(&self) -> Result<String, StoredError> {
        let row = match self {
            StoredGroup::Classic(group) => ClassicRow { group, actual: None },
            StoredGroup::Consumer(group) | StoredGroup::Share(group) => {
                ClassicRow { group: &group.placeholder(), actual: Some(group.to_actual(self.group_type())?) }
            }
        };
        Ok(serde_json::to_string(&row)?)
    }

    /// # Errors
    /// When this is no group, or one that only a newer gateway knows how to read.
    pub fn from_json(json: &str) -> Result<StoredGroup, StoredError> {
        let head: Head = serde_json::from_str(json)?;
        let group_type = head.group_type.unwrap_or_else(|| GroupType::Classic.name().to_owned());
        if group_type != GroupType::Classic.name() {
            return Err(StoredError::UnknownType(group_type));
        }
        if head.version > CLASSIC_VERSION {
            return Err(StoredError::TooNew(head.version));
        }
        Ok(match head.actual {
            Some(actual) if actual.is_readable(GroupType::Consumer) => StoredGroup::Consumer(actual.into_membership()?),
            Some(actual) if actual.is_readable(GroupType::Share) => StoredGroup::Share(actual.into_membership()?),
            _ => StoredGroup::Classic(serde_json::from_str(json)?),
        })
    }

    /// Stands in for a group that a newer gateway wrote, and protects it from changes while it has members.
    pub fn placeholder(generation: i32, has_members: bool, now: Millis) -> StoredGroup {
        StoredGroup::Classic(membership::placeholder(generation, has_members, now))
    }

    pub fn group_type(&self) -> GroupType {
        match self {
            StoredGroup::Classic(_) => GroupType::Classic,
            StoredGroup::Consumer(_) => GroupType::Consumer,
            StoredGroup::Share(_) => GroupType::Share,
        }
    }

    pub fn generation(&self) -> i32 {
        match self {
            StoredGroup::Classic(group) => group.generation,
            StoredGroup::Consumer(group) | StoredGroup::Share(group) => group.group_epoch,
        }
    }

    /// "" when no member ever joined.
    pub fn protocol_type(&self) -> &str {
        match self {
            StoredGroup::Classic(group) => group.protocol_type.as_deref().unwrap_or_default(),
            StoredGroup::Consumer(_) => CONSUMER_PROTOCOL_TYPE,
            StoredGroup::Share(_) => SHARE_PROTOCOL_TYPE,
        }
    }

    pub fn has_members(&self) -> bool {
        match self {
            StoredGroup::Classic(group) => !group.members.is_empty(),
            StoredGroup::Consumer(group) | StoredGroup::Share(group) => group.member_count > 0,
        }
    }

    /// When the state was entered; the retention of the offsets of an empty group counts from it.
    pub fn state_since(&self) -> Millis {
        match self {
            StoredGroup::Classic(group) => group.state_since,
            StoredGroup::Consumer(group) | StoredGroup::Share(group) => group.updated_at,
        }
    }

    /// The row has the members' partitions.
    pub fn is_assigned(&self) -> bool {
        match self {
            StoredGroup::Classic(group) => group.state == StoredClassicState::Stable,
            StoredGroup::Consumer(_) | StoredGroup::Share(_) => false,
        }
    }

    /// Empty unless the row has the members' partitions.
    pub fn owned_partitions(&self) -> Vec<OwnedPartition> {
        match self {
            StoredGroup::Classic(group) => group.owned_partitions(),
            StoredGroup::Consumer(_) | StoredGroup::Share(_) => Vec::new(),
        }
    }
}
