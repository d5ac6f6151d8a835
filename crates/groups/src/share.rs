//! The membership of share groups (KIP-932).
//!
//! Members share partitions, so they receive their target assignment without revoking anything first. The state of the
//! records is not part of the group (queues.md).

mod config;
mod describe;
mod group;
mod heartbeat;
mod request;

pub(crate) use self::group::ShareState;
pub use self::{
    config::ShareConfig,
    describe::{DescribedShareGroup, DescribedShareMember},
    group::ShareGroup,
    request::{ShareHeartbeatReply, ShareHeartbeatRequest},
};

/// The protocol type in ListGroups and in the group's row, by which SQL recognizes a share group.
pub const SHARE_PROTOCOL_TYPE: &str = "share";
