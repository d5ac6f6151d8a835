//! Errors, classified by whether a retry can help and by how the tools report them.

use kafka_protocol::protocol::StrBytes;
use wire::ErrorCode;

pub(crate) type Result<T> = std::result::Result<T, Error>;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Error {
    /// The options do not form a valid command.
    #[error("{0}")]
    Usage(String),
    /// A property, file, input line or response cannot be used.
    #[error("{0}")]
    Invalid(String),
    /// The broker is unreachable or not ready.
    #[error("{0}")]
    Unavailable(String),
    /// The TLS handshake failed.
    #[error("{0}")]
    Tls(String),
    #[error("{message}")]
    Broker { code: ErrorCode, message: String },
    #[error("{0}")]
    Timeout(String),
    #[error("interrupted by a signal")]
    Interrupted,
}

impl Error {
    pub(crate) fn code(&self) -> Option<ErrorCode> {
        match self {
            Error::Broker { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// An unknown topic is final for administrative requests. Producers and consumers wait for it explicitly.
    pub(crate) fn is_retriable(&self) -> bool {
        match self {
            Error::Unavailable(_) => true,
            Error::Broker { code, .. } => code.is_retriable() && *code != ErrorCode::UnknownTopicOrPartition,
            _ => false,
        }
    }

    /// Prefixes a broker's error message with the object that it concerns.
    pub(crate) fn about(self, object: &str) -> Error {
        match self {
            Error::Broker { code, message } => Error::Broker { code, message: format!("{object}: {message}") },
            other => other,
        }
    }

    /// The message, preceded by the name of the Java client's exception. Scripts and tutorials search for these names.
    pub(crate) fn with_class(&self) -> String {
        let class = match self {
            Error::Broker { code, .. } => exception_name(*code),
            Error::Timeout(_) => "Timeout".to_owned(),
            Error::Tls(_) => "SslAuthentication".to_owned(),
            _ => return self.to_string(),
        };
        format!("org.apache.kafka.common.errors.{class}Exception: {self}")
    }
}

/// Kafka: `Errors.java`.
fn exception_name(code: ErrorCode) -> String {
    let name = match code {
        ErrorCode::InvalidConfig => "InvalidConfiguration",
        ErrorCode::MessageTooLarge => "RecordTooLarge",
        ErrorCode::NonEmptyGroup => "GroupNotEmpty",
        ErrorCode::RequestTimedOut => "Timeout",
        ErrorCode::TopicAlreadyExists => "TopicExists",
        ErrorCode::UnknownServerError => "UnknownServer",
        _ => return format!("{code:?}").trim_end_matches("Failed").trim_end_matches("Exception").to_owned(),
    };
    name.to_owned()
}

/// Converts the error code of a response.
pub(crate) fn check(code: i16) -> Result<()> {
    check_message(code, &None)
}

/// Converts the error code and error message of a response.
pub(crate) fn check_message(code: i16, message: &Option<StrBytes>) -> Result<()> {
    let code = match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => return Ok(()),
        known => known.unwrap_or(ErrorCode::UnknownServerError),
    };
    let message = message.as_deref().filter(|message| !message.is_empty()).unwrap_or(code.message());
    Err(Error::Broker { code, message: message.to_owned() })
}

/// The result in the response to a request for one item.
pub(crate) fn single<T>(results: Vec<T>) -> Result<T> {
    results.into_iter().next().ok_or_else(|| Error::Invalid("the broker's response contains no result".to_owned()))
}
