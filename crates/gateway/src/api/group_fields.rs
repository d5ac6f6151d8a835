//! Texts of the group APIs, to and fro.

use kafka_protocol::protocol::StrBytes;

pub(super) fn text(text: String) -> StrBytes {
    StrBytes::from_string(text)
}

/// An error message can quote request fields, and clients reject strings of more than 32,767 bytes.
pub(super) fn error_message(mut message: String) -> StrBytes {
    message.truncate(message.floor_char_boundary(i16::MAX as usize));
    text(message)
}

pub(super) fn optional(text: &Option<StrBytes>) -> Option<String> {
    text.as_ref().map(ToString::to_string)
}
