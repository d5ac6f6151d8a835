//! One client connection: requests in, answers out in the same order.
//!
//! Two halves run in one task, the read half always before the write half. The read half takes
//! frames from the socket, decodes them and puts one pending answer per request on a bounded queue;
//! the write half takes them from the queue, waits for each and writes it. A Produce request is
//! handed to the store while it is read (two-phase, see [`crate::api`]), so a pipelined connection
//! can fill a group commit; every other request runs when its turn to be answered has come, because
//! Apache Kafka too runs one request of a connection at a time and clients rely on it.
//!
//! When reading ends, for whatever reason (the client went away, its bytes made no sense, the
//! gateway drains), waits such as a parked Fetch are cut short, what was accepted is finished and
//! answered if the socket still takes it, and the connection closes. It closes at once while the
//! gateway is cut off from Postgres and others are not (`membership`).

mod activity;
mod answers;
mod mute;
mod pace;
mod requests;
mod span;
mod state;
#[cfg(test)]
mod tests;

use std::{future::pending, sync::Arc, time::Duration};

use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::mpsc,
    time::sleep,
};
use tokio_util::sync::CancellationToken;
use tracing::{debug, field, warn};

use self::{
    activity::Activity,
    answers::Answers,
    mute::Mute,
    requests::{End, Requests},
    state::{Connection, Pending},
};
use crate::{
    api::ApiSessions,
    authentication::Session,
    operations::{Shared, stalled_producers::ConnectionRole},
};

/// Until a client of a listener with SASL has logged in.
const LOGIN_TIME: Duration = Duration::from_secs(30);

/// Serves a client until the connection ends, over the two halves of whatever stream it came by.
pub(crate) async fn serve(
    input: impl AsyncRead + Unpin,
    output: impl AsyncWrite + Unpin,
    session: Session,
    shared: Arc<Shared>,
    sessions: Arc<ApiSessions>,
) {
    let session = Arc::new(session);
    let _open = shared.metrics.connections.open(session.clone());
    let (stop, activity, mute) = (CancellationToken::new(), Activity::new(), Mute::default());
    let connection =
        Connection { session, stop, activity, mute, role: ConnectionRole::default(), shared: shared.clone(), sessions };
    // Requests are boxed because the channel allocates 32 slots at once, also for an idle connection.
    let (queue, pending) = mpsc::channel(shared.config.limits.max_pipelined_requests as usize);
    let halves = async {
        tokio::join!(
            biased;
            read(&connection, input, queue),
            Answers::new(&connection, output, pending).write(),
        );
    };
    tokio::select! {
        () = halves => {}
        () = shared.shutdown.aborted() => {}
    }
    close_share_sessions(&connection);
}

/// Runs after the connection's last request, so that its acknowledgements precede the release of its records.
fn close_share_sessions(Connection { session, shared, sessions, .. }: &Connection) {
    for share_session in sessions.share.of_connection(session) {
        let (sessions, shutdown) = (Arc::clone(sessions), shared.shutdown.clone());
        shared.shutdown.spawn(async move {
            tokio::select! {
                () = sessions.share.close(&share_session) => {}
                () = shutdown.aborted() => {}
            }
        });
    }
}

async fn read(connection: &Connection, input: impl AsyncRead + Unpin, queue: mpsc::Sender<Box<Pending>>) {
    let shared = &connection.shared;
    let idle = Duration::from_millis(shared.config.limits.connection_idle_ms);
    let end = tokio::select! {
        end = Requests::new(connection, input).read(queue) => end,
        () = connection.activity.idle_for(idle) => End::Idle,
        () = no_login(&connection.session) => End::Refused(format!("authentication timed out after {LOGIN_TIME:?}")),
        () = shared.shutdown.draining() => End::Draining,
        () = shared.membership.rejecting_clients() => End::CutOff,
        () = shared.stalled_producers.needs_closing(&connection.role, &connection.session) => End::StalledLookup,
        () = connection.stop.cancelled() => End::Gone,
    };
    report(connection, end);
    connection.stop.cancel();
}

/// Resolves when a client should have said who it is.
async fn no_login(session: &Session) {
    if session.is_unauthenticated() {
        sleep(LOGIN_TIME).await;
    }
    if !session.is_unauthenticated() {
        pending::<()>().await;
    }
}

fn report(Connection { session, shared, .. }: &Connection, end: End) {
    let software = session.software().map(field::display);
    match end {
        End::Refused(reason) if shared.limits.log_limit.allows(session.peer.ip()) => {
            warn!(
                peer = %session.peer, software, reason,
                "closing connection (logged at most once per minute per client address)"
            );
        }
        End::Refused(reason) => debug!(peer = %session.peer, software, reason, "closing connection"),
        End::Idle => debug!(peer = %session.peer, software, "closing idle connection"),
        End::StalledLookup => {
            debug!(peer = %session.peer, software, "closing connection so that the client looks up its group coordinator again");
        }
        End::Gone | End::Draining | End::CutOff => {}
    }
}
