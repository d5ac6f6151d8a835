//! Opens a socket to the server, negotiates TLS and authenticates.

mod authentication;
mod certificates;
mod error;
mod host_name;
mod password_source;
mod scram;
mod socket;
mod startup;
#[cfg(test)]
mod tests;
mod tls;

pub(crate) use error::ConnectError;
pub use password_source::{Login, PasswordSource};
pub(crate) use startup::{connect, read_until_ready};
