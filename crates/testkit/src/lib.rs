//! What tests of several crates need. A helper that cannot do its work fails the test.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod aged;
mod client;
mod database;
mod gateway;
mod port;
mod registry;
mod wait;

pub use aged::Age;
pub use client::{Client, Sent, frame};
pub use database::TestDatabase;
pub use gateway::TestGateway;
pub use port::free_port;
pub use registry::{RegistryClient, with_registry};
pub use wait::{
    LONG_WAIT, LONG_WAIT_MS, PATIENCE, Wait, extend_timeouts, wait_for_lock_waiters, wait_for_sql, wait_until,
    wait_until_blocking,
};
