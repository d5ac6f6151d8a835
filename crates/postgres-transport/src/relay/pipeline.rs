//! Sends several statements to the server without waiting for their results (storage.md D16).
//!
//! sqlx cannot pipeline. A caller therefore registers its statements here under a random key, and executes a placeholder
//! statement with the key as its parameter. The relay sends the registered statements in place of the placeholder, and
//! sqlx decodes their results.

use std::{
    io,
    sync::{
        Arc, LazyLock, Mutex, OnceLock, PoisonError,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use dashmap::DashMap;
use postgres_protocol::message::frontend;
use sqlx::SqlStr;
use tokio::{
    io::{AsyncWrite, AsyncWriteExt},
    sync::mpsc,
};
use uuid::Uuid;

use super::prepared::PreparedStatements;
use crate::message::Message;

/// In a Bind message: one format code, which is binary.
const BINARY: &[u8] = &[0, 1, 0, 1];
/// In a Bind message: one parameter of 16 bytes.
const ONE_UUID: &[u8] = &[0, 1, 0, 0, 0, 16];

static REGISTERED: LazyLock<DashMap<Uuid, Job>> = LazyLock::new(DashMap::new);

/// One statement of a pipeline.
pub(crate) struct Step {
    pub(crate) sql: SqlStr,
    /// The type OID of each parameter.
    pub(crate) types: Vec<u32>,
    /// The parameters in binary format, each preceded by its length.
    pub(crate) parameters: Vec<u8>,
    /// The input of a `COPY FROM STDIN`. `None` ends it; closing the channel before that aborts the statement. Only for
    /// a transaction block, in which an earlier error makes the COPY and the later statements fail.
    pub(crate) copy_data: Option<mpsc::Receiver<Option<Bytes>>>,
}

pub(super) struct Job {
    steps: Vec<Step>,
    added_statements: Arc<OnceLock<usize>>,
}

/// Statements that the relay may send until this is dropped.
pub(crate) struct Registration {
    key: Uuid,
    added_statements: Arc<OnceLock<usize>>,
}

impl Registration {
    pub(crate) fn new(steps: Vec<Step>) -> Registration {
        let (key, added_statements) = (Uuid::from_u128(rand::random()), Arc::default());
        REGISTERED.insert(key, Job { steps, added_statements: Arc::clone(&added_statements) });
        Registration { key, added_statements }
    }

    /// The only parameter of the placeholder statement.
    pub(crate) fn key(&self) -> Uuid {
        self.key
    }

    /// The number of statements that the relay ran first; `None` if it has not sent the pipeline.
    pub(crate) fn added_statements(&self) -> Option<usize> {
        self.added_statements.get().copied()
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        REGISTERED.remove(&self.key);
    }
}

impl Job {
    /// The pipeline that the body of a Bind message stands for, if any.
    pub(super) fn for_bind(body: &[u8]) -> Option<Job> {
        let (before, key) = body.strip_suffix(BINARY)?.split_last_chunk()?;
        before.ends_with(ONE_UUID).then(|| REGISTERED.remove(&Uuid::from_bytes(*key)))?.map(|(_, job)| job)
    }

    /// Prepares a leading BEGIN. This must precede the transaction's settings, because Pgpool-II ends an implicit
    /// transaction at a Parse message.
    pub(super) fn prepare_begin(&self, prepared: &mut PreparedStatements, output: &mut BytesMut) -> io::Result<()> {
        match self.steps.first() {
            Some(first) if first.sql.as_str() == "BEGIN" => prepared.name(&first.sql, &[], output).map(drop),
            _ => Ok(()),
        }
    }

    /// Appends the statements to `output`, which already has `added_statements` others. Writes `output` to the server
    /// only to stream COPY data; the caller sends the rest together with the driver's Sync. Adds the number of ReadyForQuery
    /// messages that the driver does not expect to `extra_ready`.
    pub(super) async fn send(
        self,
        output: &mut BytesMut,
        added_statements: usize,
        server: &mut (impl AsyncWrite + Unpin),
        prepared: &Mutex<PreparedStatements>,
        extra_ready: &AtomicUsize,
    ) -> io::Result<()> {
        self.added_statements.get_or_init(|| added_statements);
        for step in self.steps {
            let Some(data) = step.copy_data else {
                step.encode(&mut prepared.lock().unwrap_or_else(PoisonError::into_inner), output)?;
                continue;
            };
            // A simple query, because Pgpool-II hangs on a COPY in the extended protocol.
            frontend::sync(output);
            frontend::query(step.sql.as_str(), output)?;
            extra_ready.fetch_add(2, Relaxed);
            server.write_all_buf(output).await?;
            copy(data, server, output).await?;
        }
        Ok(())
    }
}

impl Step {
    fn encode(&self, prepared: &mut PreparedStatements, output: &mut BytesMut) -> io::Result<()> {
        let name = prepared.name(&self.sql, &self.types, output)?;
        let count = u16::try_from(self.types.len()).map_err(io::Error::other)?.to_be_bytes();
        // The unnamed portal.
        let body = [b"\0", name.as_bytes(), b"\0", BINARY, &count, &self.parameters, BINARY].concat();
        Message { tag: b'B', body }.encode(output);
        frontend::describe(b'P', "", output)?;
        frontend::execute("", 0, output)
    }
}

/// Does not wait for CopyInResponse: if the COPY did not start, the server discards the data.
async fn copy(
    mut data: mpsc::Receiver<Option<Bytes>>,
    server: &mut (impl AsyncWrite + Unpin),
    output: &mut BytesMut,
) -> io::Result<()> {
    loop {
        match data.recv().await {
            Some(Some(chunk)) => {
                output.put_u8(b'd');
                output.put_u32(u32::try_from(chunk.len() + 4).map_err(io::Error::other)?);
                server.write_all_buf(&mut Buf::chain(&mut *output, chunk)).await?;
            }
            Some(None) => {
                frontend::copy_done(output);
                return Ok(());
            }
            None => return frontend::copy_fail("canceled by the gateway", output),
        }
    }
}
