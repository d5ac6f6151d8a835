//! Forwards messages between the driver and the server, and tracks where transactions start.

use std::{
    io,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicIsize, AtomicUsize, Ordering::Relaxed},
    },
};

use bytes::BytesMut;
use futures::FutureExt;
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt},
    net::{UnixStream, unix::WriteHalf},
};

use super::{
    frames::Frames, local_reply::local_reply, pipeline::Job, prepared::PreparedStatements,
    transaction_setup::TransactionSetup,
};
use crate::message::{Stream, field};

/// Shared by both directions, which run in one task.
struct Session<'a> {
    to_driver: tokio::sync::Mutex<WriteHalf<'a>>,
    /// Query and Sync messages that have no ReadyForQuery yet.
    pending: AtomicIsize,
    /// The status in the latest ReadyForQuery.
    in_transaction: AtomicBool,
    /// The responses up to the driver's next ReadyForQuery belong to a pipeline.
    in_pipeline: AtomicBool,
    /// ReadyForQuery messages that precede that one.
    extra_ready: AtomicUsize,
    prepared: Mutex<PreparedStatements>,
}

impl Session<'_> {
    /// A pending message may be a ROLLBACK.
    fn may_be_idle(&self) -> bool {
        !self.in_transaction.load(Relaxed) || self.pending.load(Relaxed) > 0
    }

    fn is_idle(&self) -> bool {
        !self.in_transaction.load(Relaxed) && self.pending.load(Relaxed) == 0
    }

    fn prepared(&self) -> MutexGuard<'_, PreparedStatements> {
        self.prepared.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns `false` if the driver has closed its connection.
    async fn respond(&self, messages: &[u8]) -> bool {
        self.to_driver.lock().await.write_all(messages).await.is_ok()
    }
}

/// Runs until either side closes.
///
/// # Errors
/// The server's side failed.
pub(super) async fn forward(
    driver: &mut UnixStream,
    server: Stream,
    setup: Option<TransactionSetup>,
) -> io::Result<()> {
    let (from_driver, to_driver) = driver.split();
    let (from_server, to_server) = tokio::io::split(server);
    let session = Session {
        to_driver: to_driver.into(),
        pending: AtomicIsize::default(),
        in_transaction: AtomicBool::default(),
        in_pipeline: AtomicBool::default(),
        extra_ready: AtomicUsize::default(),
        prepared: Mutex::default(),
    };
    tokio::select! {
        result = requests(from_driver, to_server, setup.as_ref(), &session) => result,
        result = responses(from_server, &session) => result,
    }
}

async fn requests(
    mut driver: impl AsyncRead + Unpin,
    mut server: impl AsyncWrite + Unpin,
    setup: Option<&TransactionSetup>,
    session: &Session<'_>,
) -> io::Result<()> {
    let mut frames = Frames::new(b"Q");
    // After a failed write, `responses` delivers the server's last message, which names the cause, and then ends.
    let (mut terminated, mut writable) = (false, true);
    let (mut starts_request, mut follows_placeholder) = (true, false);
    while !terminated && frames.refill(&mut driver).await.unwrap_or(false) {
        while let Some(frame) = frames.next_frame()? {
            let may_reply = starts_request && setup.is_some() && session.is_idle();
            starts_request = matches!(frame.tag, b'Q' | b'S');
            if let Some(reply) = local_reply(frame.tag, frames.body(&frame)).filter(|_| may_reply) {
                frames.replace(frame, &[]);
                session.respond(reply).await;
                continue;
            }
            if starts_request {
                session.pending.fetch_add(1, Relaxed);
            }
            match (frame.tag, setup) {
                (b'B', Some(setup)) => {
                    let setup = session.may_be_idle().then_some(setup);
                    let before_bind = setup.map_or(&[][..], TransactionSetup::before_bind);
                    let Some(job) = Job::for_bind(frames.body(&frame)) else {
                        frames.insert_before(frame, before_bind);
                        continue;
                    };
                    let mut output = BytesMut::from(frames.take_through(frame).as_slice());
                    job.prepare_begin(&mut session.prepared(), &mut output)?;
                    output.extend_from_slice(before_bind);
                    session.in_pipeline.store(true, Relaxed);
                    let added = setup.map_or(0, TransactionSetup::statement_count);
                    let Session { prepared, extra_ready, .. } = session;
                    writable =
                        writable && job.send(&mut output, added, &mut server, prepared, extra_ready).await.is_ok();
                    frames.prepend(&output);
                    follows_placeholder = true;
                }
                (b'E', _) if std::mem::take(&mut follows_placeholder) => frames.replace(frame, &[]),
                (b'Q', Some(setup)) => {
                    if let Some(replacement) = setup.replace_begin(frames.body(&frame))? {
                        frames.replace(frame, &replacement);
                    }
                }
                (b'X', _) => terminated = true,
                _ => {}
            }
        }
        writable = writable && server.write_all(frames.scanned()).await.is_ok();
    }
    let _ = server.shutdown().now_or_never();
    Ok(())
}

async fn responses(mut server: impl AsyncRead + Unpin, session: &Session<'_>) -> io::Result<()> {
    // S and A can arrive at any time, and a local reply must not be written into the middle of one.
    let mut frames = Frames::new(b"ZENGSA");
    // The SQLSTATE of the running pipeline's first error.
    let mut failure: Option<String> = None;
    while frames.refill(&mut server).await? {
        while let Some(frame) = frames.next_frame()? {
            let in_pipeline = session.in_pipeline.load(Relaxed);
            match frame.tag {
                b'Z' if session.extra_ready.load(Relaxed) > 0 => {
                    session.extra_ready.fetch_sub(1, Relaxed);
                    frames.replace(frame, &[]);
                }
                b'Z' => {
                    session.pending.fetch_sub(1, Relaxed);
                    session.in_transaction.store(frames.body(&frame) != b"I", Relaxed);
                    if session.in_pipeline.swap(false, Relaxed) {
                        session.prepared().pipeline_ended(failure.take().as_deref());
                    }
                }
                b'E' => {
                    log_limit(frames.body(&frame));
                    if failure.is_some() {
                        // The driver expects one error per request.
                        frames.replace(frame, &[]);
                    } else if in_pipeline {
                        failure = Some(field(frames.body(&frame), b'C').into_owned());
                    }
                }
                // CopyInResponse: the relay sends the data, not the driver.
                b'G' if in_pipeline => frames.replace(frame, &[]),
                // The server goes on to report success, although no standby has the commit.
                b'N' if field(frames.body(&frame), b'R') == "SyncRepWaitForLSN" => {
                    return Err(io::Error::other(
                        "the wait for a synchronous standby was canceled; the commit is not acknowledged",
                    ));
                }
                _ => {}
            }
        }
        if !session.respond(frames.scanned()).await {
            break;
        }
    }
    Ok(())
}

/// Logs errors caused by a timeout, a resource limit or an operator. Kafka clients retry these silently, and the driver
/// may see only a closed socket.
fn log_limit(error: &[u8]) {
    let (sqlstate, cause) = (field(error, b'C'), field(error, b'M'));
    if field(error, b'V') == "FATAL" {
        tracing::warn!(
            target: "store::database::transport::forward",
            %sqlstate,
            %cause,
            "PostgreSQL terminated a connection"
        );
    } else if sqlstate.starts_with("53") || (sqlstate == "57014" && field(error, b'R') == "ProcessInterrupts") {
        tracing::warn!(
            target: "store::database::transport::forward",
            %sqlstate,
            %cause,
            "PostgreSQL aborted a statement"
        );
    }
}
