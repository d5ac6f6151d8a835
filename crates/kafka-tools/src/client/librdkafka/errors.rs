//! Classifies librdkafka's errors.

use rdkafka::error::{KafkaError, RDKafkaErrorCode as Code};
use wire::ErrorCode;

use crate::error::Error;

/// librdkafka reports a lost connection as an authentication or TLS error if it happens during the handshake.
const CONNECTION_LOST: &[&str] = &["Disconnected", "Local: ", "SSL transport error", "unexpected eof"];

/// Converts the error of a call or of a delivery report.
pub(crate) fn convert(error: &KafkaError) -> Error {
    match error.rdkafka_error_code() {
        Some(code) => {
            let known = ErrorCode::from_code(code as i16);
            classify(code, known.map_or_else(|| code.to_string(), |known| known.message().to_owned()))
        }
        None => Error::Invalid(error.to_string()),
    }
}

/// Converts the arguments of `ClientContext::error`. librdkafka itself recovers if the result is retriable.
///
/// Returns `None` for the summary that follows the errors of the individual brokers.
pub(crate) fn convert_event(error: &KafkaError, reason: &str) -> Option<Error> {
    // Without the suffix "(after 3ms in state CONNECT)", repeated warnings are equal and are printed once.
    let reason = reason.rsplit_once(" (after ").map_or(reason, |(reason, _)| reason).to_owned();
    match error.rdkafka_error_code()? {
        Code::AllBrokersDown => None,
        Code::UnknownTopicOrPartition => Some(Error::Unavailable(reason)),
        code => Some(classify(code, reason)),
    }
}

fn classify(code: Code, message: String) -> Error {
    match code {
        Code::Authentication | Code::SSL if CONNECTION_LOST.iter().any(|text| message.contains(text)) => {
            Error::Unavailable(message)
        }
        Code::Authentication => Error::Broker { code: ErrorCode::SaslAuthenticationFailed, message },
        Code::SSL => Error::Tls(message),
        Code::MessageTimedOut => Error::Timeout("not acknowledged within delivery.timeout.ms".to_owned()),
        Code::AutoOffsetReset
        | Code::BadCompression
        | Code::BadMessage
        | Code::Fatal
        | Code::InvalidArgument
        | Code::NotImplemented
        | Code::UnsupportedFeature => Error::Invalid(message),
        // librdkafka's own codes are negative, and the others are Kafka's.
        _ => match ErrorCode::from_code(code as i16) {
            Some(code) => Error::Broker { code, message },
            None => Error::Unavailable(message),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rejection_is_final_and_a_lost_connection_is_not() {
        let event = |code, reason| convert_event(&KafkaError::Global(code), reason).unwrap();
        let rejected = event(Code::Authentication, "SASL authentication error: denied (after 3ms in state AUTH_REQ)");
        assert!(rejected.with_class().ends_with("SaslAuthenticationException: SASL authentication error: denied"));
        assert!(!rejected.is_retriable());
        assert!(!event(Code::SSL, "SSL handshake failed: certificate verify failed").is_retriable());
        assert!(event(Code::Authentication, "SASL handshake failed: Local: Broker transport failure").is_retriable());
        assert!(event(Code::SSL, "SSL handshake failed: unexpected eof while reading").is_retriable());
    }
}
