//! The membership of share groups (KIP-932).
//!
//! Members share partitions, so they receive their target assignment without revoking anything first. The state of the
//! records is not part of the group (queues.md).

mod describe;
mod group;
mod heartbeat;
mod request;

pub(crate) use self::group::ShareState;
pub use self::{
    describe::{DescribedShareGroup, DescribedShareMember},
    group::ShareGroup,
    request::{ShareHeartbeatReply, ShareHeartbeatRequest},
};
