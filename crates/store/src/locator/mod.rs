//! Caches the stored layouts of logs, with which a query need not search all time partitions (storage.md D15).

mod ends;
mod handle;
mod horizon;
mod layout;
mod log_samples;
mod statements;
mod time_bounds;

pub(crate) use ends::{LogBounds, StartCheck};
pub(crate) use handle::Locator;
pub(crate) use horizon::Horizons;
pub(crate) use layout::{Layout, Verifier};
pub(crate) use log_samples::{LOGS, NEWEST_ROWS};
pub(crate) use time_bounds::{BindBounds, FIRST_RECORD_AT, IN_BOUNDS, IN_ROW_BOUNDS, TimeBounds};
