//! The write half: waits for each answer in the order of the requests, and writes it.

use std::{future::poll_fn, pin::pin, task::Poll, time::Duration};

use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use tokio::{
    io::{AsyncWrite, AsyncWriteExt},
    sync::mpsc::{self, error::TryRecvError},
    time::timeout,
};
use tracing::{debug, error};

use super::{
    span,
    state::{Connection, Pending},
};
use crate::{api::Reply, quotas::Usage};

/// Time without progress after which a client that does not read its answers is given up.
const WRITE_STALL: Duration = Duration::from_secs(60);

pub(super) struct Answers<'c, W> {
    connection: &'c Connection,
    output: W,
    queue: mpsc::Receiver<Box<Pending>>,
}

/// Why no further answer is written.
struct Ended {
    reason: &'static str,
    /// A request that was accepted and is not answered.
    accepted: Option<BoxFuture<'static, ()>>,
}

impl From<&'static str> for Ended {
    fn from(reason: &'static str) -> Self {
        Self { reason, accepted: None }
    }
}

impl<'c, W: AsyncWrite + Unpin> Answers<'c, W> {
    pub(super) fn new(connection: &'c Connection, output: W, queue: mpsc::Receiver<Box<Pending>>) -> Self {
        Self { connection, output, queue }
    }

    /// Writes until nothing more is read, or the client takes no more.
    pub(super) async fn write(mut self) {
        let ended = self.write_in_order().await;
        self.connection.stop.cancel();
        let _ = timeout(WRITE_STALL, self.output.shutdown()).await;
        drop(self.output);
        // Nobody is left to be answered, but an accepted Produce request keeps its bytes until it
        // is stored, and so must keep its part of the budget.
        if let Err(Ended { reason, accepted }) = ended {
            debug!(peer = %self.connection.session.peer, reason, "closing connection");
            if let Some(accepted) = accepted {
                accepted.await;
            }
        }
        while let Some(pending) = self.queue.recv().await {
            if pending.api.is_two_phase() {
                pending.reply.await;
            }
        }
    }

    async fn write_in_order(&mut self) -> Result<(), Ended> {
        // One for the connection: every request waits for it.
        let mut cut_off = pin!(self.connection.shared.membership.rejecting_clients());
        let counts = &self.connection.shared.metrics.requests;
        while let Some(pending) = next(&mut self.queue).await {
            let Pending { api, version, correlation_id, arrived, mut reply, mut usage, memory, span, answered } =
                *pending;
            let mut reply = tokio::select! {
                biased;
                reply = Usage::of(&mut usage, &mut reply) => reply,
                () = &mut cut_off => {
                    let accepted = async move {
                        reply.await;
                        drop(memory);
                    };
                    let accepted = api.is_two_phase().then(|| accepted.boxed());
                    return Err(Ended { reason: "the coordinator lease expired", accepted });
                }
            };
            let error = reply.error();
            counts.answered(api, version, error, arrived.elapsed());
            span::answered(&span, error);
            if let Some(usage) = usage {
                self.connection.charge(api, &usage, &mut reply);
            }
            let response = match reply {
                Reply::Respond(response) => response,
                Reply::Token(token) => {
                    self.write_frame(length_and(&token)).await?;
                    drop((memory, span, answered));
                    continue;
                }
                Reply::Silent => continue,
                Reply::Disconnect(reason) => return Err(reason.into()),
            };
            let frame = wire::encode_response(api.key, version, correlation_id, &response).map_err(|error| {
                error!(
                    api = api.name, version, %error,
                    "cannot encode the response in the requested API version; \
                     closing the connection (this is a bug in the gateway)"
                );
                "response could not be encoded"
            })?;
            drop(response);
            counts.sent(api, frame.len());
            self.write_frame(frame).await?;
            // The read half goes on when `answered` is dropped.
            if self.connection.session.login.is_refused() {
                return Err("authentication failed".into());
            }
            drop((memory, span, answered));
        }
        Ok(())
    }

    async fn write_frame(&mut self, mut frame: Bytes) -> Result<(), &'static str> {
        while !frame.is_empty() {
            match timeout(WRITE_STALL, self.output.write_buf(&mut frame)).await {
                Ok(Ok(written)) if written > 0 => self.connection.activity.touch(),
                Ok(_) => return Err("the client disconnected"),
                Err(_) => return Err("timed out waiting for the client to read a response"),
            }
        }
        // TLS keeps back what the socket did not take.
        match timeout(WRITE_STALL, self.output.flush()).await {
            Ok(flushed) => flushed.map_err(|_| "the client disconnected"),
            Err(_) => Err("timed out waiting for the client to read a response"),
        }
    }
}

fn length_and(token: &Bytes) -> Bytes {
    [&(token.len() as u32).to_be_bytes(), &token[..]].concat().into()
}

/// The next of the queue, without asking to be woken for it: whatever the read half puts there, it
/// does just before this is polled. To wake a task that is running costs it a second turn, and
/// another thread is woken to look for work.
fn next(queue: &mut mpsc::Receiver<Box<Pending>>) -> impl Future<Output = Option<Box<Pending>>> {
    poll_fn(|_| match queue.try_recv() {
        Ok(pending) => Poll::Ready(Some(pending)),
        Err(TryRecvError::Empty) => Poll::Pending,
        Err(TryRecvError::Disconnected) => Poll::Ready(None),
    })
}
