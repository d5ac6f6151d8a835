//! What tests of several crates need. A helper that cannot do its work fails the test.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod aged;
mod client;
mod database;
mod gateway;
mod port;
mod registry;

pub use aged::Age;
pub use client::{Client, Sent, frame};
pub use database::TestDatabase;
pub use gateway::TestGateway;
pub use port::free_port;
pub use registry::{RegistryClient, with_registry};
