//! The group row of a group type that stores each member in a row of its own.
//!
//! The JSON is that of a classic group, with the actual state in an additional field. A gateway that does not know
//! the type, as during a rolling upgrade, therefore loads a classic group with one placeholder member. It rejects
//! joins, offset resets and deletions, expires no offsets and writes nothing (storage.md D8).

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::classic::{StoredClassicGroup, StoredClassicMember, StoredClassicProtocol, StoredClassicState, VERSION};
use crate::{consumer_protocol::CONSUMER_PROTOCOL_TYPE, group_type::GroupType, time::Millis};

/// The format version of the group row and its member rows.
const MEMBERSHIP_VERSION: u32 = 1;

/// The placeholder's member ID, client ID and only protocol. No client supports that protocol.
const PLACEHOLDER: &str = "requires-newer-gateway";

/// After a downgrade, the placeholder expires and classic members can use the group again.
const PLACEHOLDER_SESSION_MS: i32 = 30 * 60 * 1_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredMembership {
    pub group_epoch: i32,
    pub assignment_epoch: i32,
    pub member_count: usize,
    pub updated_at: Millis,
}

/// The value of the additional field.
#[derive(Serialize, Deserialize)]
pub(super) struct Actual {
    #[serde(rename = "type")]
    group_type: String,
    version: u32,
    #[serde(flatten)]
    state: serde_json::Value,
}

impl StoredMembership {
    pub(super) fn to_actual(&self, group_type: GroupType) -> serde_json::Result<Actual> {
        let state = serde_json::to_value(self)?;
        Ok(Actual { group_type: group_type.name().to_owned(), version: MEMBERSHIP_VERSION, state })
    }

    pub(super) fn placeholder(&self) -> StoredClassicGroup {
        placeholder(self.group_epoch, self.member_count > 0, self.updated_at)
    }
}

impl StoredClassicGroup {
    /// Whether this stands in for a group that only a newer gateway can coordinate.
    pub(crate) fn is_placeholder(&self) -> bool {
        self.protocol_name.as_deref() == Some(PLACEHOLDER)
    }
}

impl Actual {
    /// False if the group has another type or a newer format.
    pub(super) fn is_readable(&self, group_type: GroupType) -> bool {
        self.group_type == group_type.name() && self.version <= MEMBERSHIP_VERSION
    }

    pub(super) fn into_membership(self) -> serde_json::Result<StoredMembership> {
        serde_json::from_value(self.state)
    }
}

pub(super) fn placeholder(generation: i32, has_members: bool, since: Millis) -> StoredClassicGroup {
    let name = || has_members.then(|| PLACEHOLDER.to_owned());
    let member = name().map(|name| StoredClassicMember {
        member_id: name.clone(),
        instance_id: None,
        client_id: name.clone(),
        client_host: String::new(),
        session_timeout_ms: PLACEHOLDER_SESSION_MS,
        rebalance_timeout_ms: PLACEHOLDER_SESSION_MS,
        // An unreadable subscription counts as a subscription to every topic.
        protocols: vec![StoredClassicProtocol { name, metadata: Bytes::new() }],
        assignment: Bytes::new(),
    });
    StoredClassicGroup {
        version: VERSION,
        state: if has_members { StoredClassicState::Stable } else { StoredClassicState::Empty },
        state_since: since,
        generation,
        protocol_type: Some(CONSUMER_PROTOCOL_TYPE.to_owned()),
        protocol_name: name(),
        leader: name(),
        members: Vec::from_iter(member),
        needs_rebalance: false,
    }
}
