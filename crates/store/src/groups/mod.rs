//! What consumer groups leave in the tables: committed offsets, the stored groups, leases on partitions
//! and registrations.

mod directory;
mod handle;
mod leases;
mod members;
mod offsets;
mod offsets_topic;
mod queue_use;
mod registrations;
mod rows;
mod statements;

pub use directory::GroupEntry;
pub use handle::Groups;
pub use leases::PartitionHold;
pub use members::{GroupRevision, GroupUpdate, StoredMembers, UpdateConflict};
pub use offsets::{Committed, Lag, LiveGroup, NewOffset, OffsetCommit, OffsetQuery, StoredOffset, StuckAhead};
pub use offsets_topic::{OffsetsRecord, OffsetsTopic, OffsetsValue};
pub use queue_use::GroupUse;
pub use registrations::{RegisteredConsumer, Registration};
pub use rows::{DeletedGroup, StoredGroup};
