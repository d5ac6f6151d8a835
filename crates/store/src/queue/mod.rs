//! The delivery state of share groups and SQL workers (docs/design/queues.md). Only SQL functions change it.

mod handle;
mod offsets;

pub use handle::Queues;
pub use offsets::StartOffset;
