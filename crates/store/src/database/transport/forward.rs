//! Forwards messages between the driver and the server, and tracks where transactions start.

use std::{
    io,
    sync::atomic::{AtomicBool, AtomicIsize, Ordering::Relaxed},
};

use futures::FutureExt;
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt},
    net::UnixStream,
};

use super::{
    frames::Frames,
    message::{Stream, field},
    transaction_setup::TransactionSetup,
};

/// Shared by both directions, which run in one task.
#[derive(Default)]
struct Progress {
    /// Query and Sync messages that have no ReadyForQuery yet.
    pending: AtomicIsize,
    /// The status in the latest ReadyForQuery.
    in_transaction: AtomicBool,
}

impl Progress {
    /// A pending message may be a ROLLBACK.
    fn may_be_idle(&self) -> bool {
        !self.in_transaction.load(Relaxed) || self.pending.load(Relaxed) > 0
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
    let progress = Progress::default();
    tokio::select! {
        result = requests(from_driver, to_server, setup.as_ref(), &progress) => result,
        result = responses(from_server, to_driver, &progress) => result,
    }
}

async fn requests(
    mut driver: impl AsyncRead + Unpin,
    mut server: impl AsyncWrite + Unpin,
    setup: Option<&TransactionSetup>,
    progress: &Progress,
) -> io::Result<()> {
    let mut frames = Frames::new(b"Q");
    let (mut terminated, mut writable) = (false, true);
    while !terminated && frames.refill(&mut driver).await.unwrap_or(false) {
        while let Some(frame) = frames.next_frame()? {
            if matches!(frame.tag, b'Q' | b'S') {
                progress.pending.fetch_add(1, Relaxed);
            }
            match (frame.tag, setup) {
                (b'B', Some(setup)) if progress.may_be_idle() => frames.insert_before(frame, setup.before_bind()),
                (b'Q', Some(setup)) => {
                    if let Some(replacement) = setup.replace_begin(frames.body(&frame))? {
                        frames.replace(frame, &replacement);
                    }
                }
                (b'X', _) => terminated = true,
                _ => {}
            }
        }
        // After a failed write, `responses` delivers the server's last message, which names the cause, and then ends.
        writable = writable && server.write_all(frames.scanned()).await.is_ok();
    }
    let _ = server.shutdown().now_or_never();
    Ok(())
}

async fn responses(
    mut server: impl AsyncRead + Unpin,
    mut driver: impl AsyncWrite + Unpin,
    progress: &Progress,
) -> io::Result<()> {
    let mut frames = Frames::new(b"ZEN");
    while frames.refill(&mut server).await? {
        while let Some(frame) = frames.next_frame()? {
            match frame.tag {
                b'Z' => {
                    progress.pending.fetch_sub(1, Relaxed);
                    progress.in_transaction.store(frames.body(&frame) != b"I", Relaxed);
                }
                b'E' => log_limit(frames.body(&frame)),
                // The server goes on to report success, although no standby has the commit.
                b'N' if field(frames.body(&frame), b'R') == "SyncRepWaitForLSN" => {
                    return Err(io::Error::other(
                        "the wait for a synchronous standby was canceled; the commit is not acknowledged",
                    ));
                }
                _ => {}
            }
        }
        if driver.write_all(frames.scanned()).await.is_err() {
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
        tracing::warn!(%sqlstate, %cause, "PostgreSQL terminated a connection");
    } else if sqlstate.starts_with("53") || (sqlstate == "57014" && field(error, b'R') == "ProcessInterrupts") {
        tracing::warn!(%sqlstate, %cause, "PostgreSQL aborted a statement");
    }
}
