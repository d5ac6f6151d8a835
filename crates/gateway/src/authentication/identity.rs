use std::time::Duration;

use store::StoreError;

/// Who a client is.
#[derive(Debug, Default)]
pub(super) struct Identity {
    pub(super) user: String,
    /// The user's records are written and read as the role of this name.
    pub(super) acts_as_role: bool,
    /// For how long, if what the client has shown says so.
    pub(super) lifetime: Option<Duration>,
    /// It was shown by somebody to whom the user has given it.
    pub(super) has_delegation_token: bool,
}

impl From<&str> for Identity {
    fn from(user: &str) -> Self {
        Self { user: user.to_owned(), ..Self::default() }
    }
}

/// Why somebody is nobody.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoginError {
    /// In words for the client, which do not tell whether there is such a user.
    #[error("{0}")]
    Refused(String),
    #[error("received a SASL token without a preceding SaslHandshake request")]
    NoHandshake,
    /// Nothing is known of the client: it may try again.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The same, in words for the log.
    #[error("{0}")]
    Unavailable(String),
}
