//! Why a connection could not be established.

use std::{fmt, io};

use crate::message::Message;

pub(crate) enum ConnectError {
    Io(io::Error),
    /// The TLS handshake failed.
    Handshake(String),
    /// The server's ErrorResponse.
    Server(Message),
    /// The server's ErrorResponse to a password.
    PasswordRejected(Message),
    /// The server requested a password, and none is available for this reason.
    NoPassword(String),
    /// A connection parameter cannot be honoured.
    Parameter(String),
}

impl ConnectError {
    /// The ErrorResponse that reports this error to the driver.
    pub(crate) fn into_response(self, server: &dyn fmt::Display) -> Message {
        let sqlstate = match self {
            ConnectError::Server(response) | ConnectError::PasswordRejected(response) => return response,
            // cannot_connect_now: the driver's pool retries until its deadline, which bridges a restart.
            ConnectError::Io(ref error) if error.kind() == io::ErrorKind::ConnectionRefused => "57P03",
            ConnectError::NoPassword(_) => "28P01",
            _ => "08001",
        };
        Message::fatal(sqlstate, &format!("cannot connect to {server}: {self}"))
    }
}

impl fmt::Display for ConnectError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConnectError::Io(error) => error.fmt(formatter),
            ConnectError::Handshake(reason) | ConnectError::Parameter(reason) => reason.fmt(formatter),
            ConnectError::Server(response) | ConnectError::PasswordRejected(response) => {
                response.field(b'M').fmt(formatter)
            }
            ConnectError::NoPassword(reason) => write!(
                formatter,
                "the server requires a password; add it to the URL or use --database-password-file ({reason})"
            ),
        }
    }
}

impl From<io::Error> for ConnectError {
    fn from(error: io::Error) -> ConnectError {
        ConnectError::Io(error)
    }
}

impl From<openssl::error::ErrorStack> for ConnectError {
    fn from(error: openssl::error::ErrorStack) -> ConnectError {
        ConnectError::Parameter(format!("TLS setup failed: {error}"))
    }
}
