//! Requests that the relay responds to itself, because a round trip to the server would change nothing.

/// Makes sqlx treat the connection as being in a transaction, and roll it back if the caller is canceled. The real BEGIN
/// is the first statement of the next pipeline.
pub(crate) const PIPELINED_BEGIN: &str = "BEGIN /* pipelined */";

const READY_IDLE: &[u8] = b"Z\0\0\0\x05I";
const READY_IN_TRANSACTION: &[u8] = b"Z\0\0\0\x05T";

/// The response to a message that is a whole request, on a connection with no open transaction and no pending response.
pub(super) fn local_reply(tag: u8, body: &[u8]) -> Option<&'static [u8]> {
    match (tag, body) {
        // sqlx pings every connection that returns to a pool.
        (b'S', _) | (b'Q', b"COMMIT\0" | b"ROLLBACK\0") => Some(READY_IDLE),
        (b'Q', [sql @ .., 0]) if sql == PIPELINED_BEGIN.as_bytes() => Some(READY_IN_TRANSACTION),
        _ => None,
    }
}
