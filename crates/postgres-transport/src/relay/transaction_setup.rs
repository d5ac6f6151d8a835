//! Applies [`TransactionSettings`] at the start of each transaction, in the same round trip as the driver's first message.
//!
//! Covered: a prepared statement outside a transaction block, and a simple query that starts with `BEGIN`. Other simple
//! queries (`sqlx::raw_sql`) pass unchanged, because `CREATE INDEX CONCURRENTLY` and `VACUUM` must run alone.
//! The added statements return no rows, so the driver's results do not change.

use std::io;

use bytes::BytesMut;
use postgres_protocol::message::frontend;

use crate::{
    login::{ConnectError, read_until_ready},
    message::{Message, Stream, send},
};

/// Unlike SET TRANSACTION, this logs no warning outside a transaction block.
const READ_COMMITTED: &str = "SET transaction_isolation = 'read committed'";

/// The statement that starts each transaction. It must return no rows.
pub struct TransactionSettings {
    /// For a direct connection to the server.
    pub direct: String,
    /// For a connection through a pooler, where each transaction may run in a different session.
    pub pooled: String,
}

pub(super) struct TransactionSetup {
    sql: String,
    /// Bind and Execute messages for the prepared form.
    execution: BytesMut,
    is_pooled: bool,
}

impl TransactionSetup {
    pub(super) async fn prepare(
        stream: &mut Stream,
        greeting: &[Message],
        settings: &TransactionSettings,
    ) -> Result<TransactionSetup, ConnectError> {
        let pooled = is_behind_pooler(stream, greeting).await?;
        let sql = if pooled { &settings.pooled } else { &settings.direct }.clone();
        let mut execution = BytesMut::new();
        send(stream, |output| {
            for statement in pooled.then_some(READ_COMMITTED).into_iter().chain([sql.as_str()]) {
                // A pooler's session may still contain the statements of an earlier client.
                let name = format!("pgqueue_{:016x}", rand::random::<u64>());
                frontend::parse(&name, statement, [], output)?;
                // The unnamed portal, with no parameters and no format codes.
                Message { tag: b'B', body: format!("\0{name}\0\0\0\0\0\0\0").into() }.encode(&mut execution);
                frontend::execute("", 0, &mut execution)?;
            }
            frontend::sync(output);
            Ok(())
        })
        .await?;
        read_until_ready(stream).await?;
        Ok(TransactionSetup { sql, execution, is_pooled: pooled })
    }

    /// The messages to send before a Bind that starts a transaction.
    pub(super) fn before_bind(&self) -> &[u8] {
        &self.execution
    }

    /// The number of statements in [`TransactionSetup::before_bind`].
    pub(super) fn statement_count(&self) -> usize {
        1 + usize::from(self.is_pooled)
    }

    pub(super) fn is_pooled(&self) -> bool {
        self.is_pooled
    }

    /// Returns the replacement for a Query message, if its `body` starts with `BEGIN`.
    pub(super) fn replace_begin(&self, body: &[u8]) -> io::Result<Option<BytesMut>> {
        let query = String::from_utf8_lossy(body);
        let query = query.trim_end_matches('\0').trim_start();
        let (begin, rest) = query.split_once(';').unwrap_or((query, ""));
        if !begin.starts_with("BEGIN") {
            return Ok(None);
        }
        let isolation = if begin.contains("ISOLATION") { "" } else { " ISOLATION LEVEL READ COMMITTED" };
        let mut message = BytesMut::new();
        frontend::query(&format!("{begin}{isolation}; {};{rest}", self.sql), &mut message)?;
        Ok(Some(message))
    }
}

/// A pooler routes cancel requests itself, so its BackendKeyData does not carry the backend's process ID.
async fn is_behind_pooler(stream: &mut Stream, greeting: &[Message]) -> Result<bool, ConnectError> {
    let key = greeting.iter().find(|message| message.tag == b'K').and_then(|message| message.body.first_chunk());
    let Some(pid) = key.copied().map(i32::from_be_bytes) else { return Ok(true) };
    send(stream, |output| frontend::query(&format!("SELECT 1 WHERE pg_backend_pid() <> {pid}"), output)).await?;
    Ok(read_until_ready(stream).await?.iter().any(|message| message.tag == b'D'))
}
