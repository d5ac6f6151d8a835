//! Connections from sqlx to PostgreSQL (storage.md D16).
//!
//! sqlx cannot take over an existing socket, and has no socket options, certificate verification hook or channel
//! binding. It therefore connects to a relay in this process, which opens, secures and authenticates the real
//! connection and then forwards messages.
//!
//! 1. [`Server::parse`] reads a libpq connection string. A [`PasswordSource`] can supply passwords that change.
//! 2. [`Server::connect`] opens one connection. [`Server::relay`] starts a [`Relay`], whose options a pool can use and
//!    whose connections apply [`TransactionSettings`] in every transaction.
//! 3. On those connections, a [`Pipeline`] or a [`PipelinedTransaction`] runs several statements in one round trip.
//! 4. [`Sockets`] aborts all connections at a failover, and drains them at shutdown.
//!
//! The relay recognizes messages by the exact bytes that sqlx sends, so the workspace pins sqlx's version.
//! `relay/driver_tests.rs` lists those bytes.
//!
//! Log events name their target, which starts with `store::database`, because operators' log filters depend on it.

mod connection_string;
mod login;
mod message;
mod pipeline;
mod relay;
mod rows;
#[cfg(test)]
mod test_server;

pub use connection_string::has_password;
pub use login::{Login, PasswordSource};
pub use pipeline::{Bind, Bound, CopySink, Pipeline, PipelineError, PipelinedTransaction, Results, Statement, Ticket};
pub use relay::{Relay, Server, Sockets, TransactionSettings};
pub use rows::stream_rows;
