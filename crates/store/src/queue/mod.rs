//! The delivery state of share groups and SQL workers (docs/design/queues.md). Only SQL functions change it.

mod cron;
mod dead_letters;
mod dead_records;
mod depths;
mod handle;
mod jobs;
mod offsets;
mod pauses;
mod readiness;
mod redrive;
mod schedule_list;
mod schedules;
mod share;
mod sweep;
mod upkeep;
mod wake_ups;

pub use dead_letters::PendingDeadLetters;
pub use dead_records::DeadRecord;
pub use depths::QueueDepth;
pub use handle::Queues;
pub use jobs::{Job, JobChange, JobState};
pub use offsets::StartOffset;
pub use redrive::{Redrive, RedriveRequest, Redriven};
pub use schedule_list::ListedSchedule;
pub use share::{
    AcknowledgeError, AcknowledgeType, Acknowledgements, AcquireRequest, AcquiredRun, Exchanged, ShareMember,
    SharePosition,
};
pub use sweep::QueueSweeper;
pub use upkeep::QueueUpkeep;
pub use wake_ups::WakeUps;
