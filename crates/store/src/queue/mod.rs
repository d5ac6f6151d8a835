//! The delivery state of share groups and SQL workers (docs/design/queues.md). Only SQL functions change it.

mod handle;

pub use handle::Queues;
