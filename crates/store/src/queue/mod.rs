//! The delivery state of share groups and SQL workers (docs/design/queues.md). Only SQL functions change it.

mod handle;
mod offsets;
mod share;

pub use handle::Queues;
pub use offsets::StartOffset;
pub use share::{
    AcknowledgeError, AcknowledgeType, Acknowledgements, AcquireRequest, AcquiredRun, Exchanged, ShareMember,
    SharePosition,
};
