//! The process's lifecycle and scheduling: readiness, shutdown, periodic tasks, disk space and log rate limits.

pub(crate) mod clock;
pub(crate) mod disk_space;
pub(crate) mod freeze;
pub(crate) mod log_limit;
pub(crate) mod periodic;
pub(crate) mod readiness;
pub(crate) mod shutdown;
