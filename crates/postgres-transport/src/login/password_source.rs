//! Passwords that the caller supplies for each new connection.

use futures::future::BoxFuture;

/// The server, role and database of a connection.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Login {
    pub host: String,
    pub port: u16,
    pub user: String,
    pub database: String,
}

/// Takes precedence over `PGPASSWORD`, the service file and the password file.
pub trait PasswordSource: Send + Sync {
    /// Called before each connection attempt. `None` selects the other sources.
    ///
    /// # Errors
    /// The reason becomes part of the connection's error, so it must not contain a secret.
    fn password(&self, login: Login) -> BoxFuture<'_, Result<Option<String>, String>>;
}
