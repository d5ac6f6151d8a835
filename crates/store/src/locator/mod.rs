//! Finds the time partitions that hold a log's rows, so that a query need not search all of them (storage.md D15).

mod end_search;
mod handle;
mod horizon;
mod layout;
mod log_rows;
mod log_samples;
mod statements;
mod time_bounds;

pub(crate) use end_search::StartCheck;
pub(crate) use handle::Locator;
pub(crate) use layout::{Layout, Verifier};
pub(crate) use log_rows::LogBounds;
pub(crate) use log_samples::{LOGS, NEWEST_ROWS};
pub(crate) use statements::{BACKDATE_VERSION, MESSAGE_TABLES};
pub(crate) use time_bounds::{BindBounds, FIRST_RECORD_AT, IN_BOUNDS, IN_ROW_BOUNDS, TimeBounds};
