//! The gateways on one database: who lives, who leads partitions, who coordinates groups, and the ids
//! that are given out once for all of them.

mod channel;
mod handle;
mod leadership;
mod nodes;
mod producers;
mod slots;
mod stalled_sessions;
mod statements;

pub(crate) use channel::Channel;
pub use handle::Cluster;
pub use leadership::{Leadership, Node};
pub use nodes::Heartbeat;
pub use slots::{Slot, SlotLease, Slots};
pub use stalled_sessions::StalledSessions;
pub(crate) use statements::FENCE;
