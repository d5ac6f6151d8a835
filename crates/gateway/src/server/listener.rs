//! Accepts connections and gives each a task of its own. Nothing here waits for a request.

use std::{
    io,
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use tokio::{
    net::{TcpListener, TcpSocket, TcpStream},
    time::sleep,
};
use tracing::{debug, warn};

use super::connection;
use crate::{
    api::ApiSessions,
    authentication::{Listener, Session},
    config::SecurityProtocol,
    net::keep_alive,
    operations::Shared,
};

/// Pause after a failed accept (no free file descriptor, mostly): long enough not to spin, short
/// enough not to be noticed.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// How often trouble with new connections is reported while it lasts.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// Connections that may wait to be accepted: after a restart all clients come back at once, and one
/// that finds no place tries again only a second later.
const BACKLOG: u32 = 4096;

pub(crate) fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    // On Unix only: elsewhere it lets another process take the port.
    #[cfg(unix)]
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Runs until the gateway drains. The socket closes with it, so that clients are refused at once
/// and look for another broker.
pub(crate) async fn run(socket: TcpListener, listener: Arc<Listener>, shared: Arc<Shared>, sessions: Arc<ApiSessions>) {
    let mut accepting = Accepting { listener, shared, sessions, last_report: None, refused: 0 };
    let shutdown = accepting.shared.shutdown.clone();
    loop {
        let accepted = tokio::select! {
            accepted = socket.accept() => accepted,
            () = shutdown.draining() => return,
        };
        match accepted {
            Ok((stream, _)) => {
                accepting.take(stream);
                let Shared { limits, config, .. } = &*accepting.shared;
                let pause = limits.quotas.pace_connections(config.limits.max_connection_creation_rate);
                if !pause.is_zero() {
                    sleep(pause).await;
                }
            }
            Err(error) => {
                if accepting.may_report() {
                    warn!(%error, "cannot accept connections; retrying");
                }
                sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

struct Accepting {
    listener: Arc<Listener>,
    shared: Arc<Shared>,
    sessions: Arc<ApiSessions>,
    last_report: Option<Instant>,
    /// Since the last report.
    refused: u64,
}

impl Accepting {
    fn take(&mut self, stream: TcpStream) {
        if self.shared.membership.is_rejecting_clients() {
            return; // closed, so that the client looks for another gateway
        }
        let Ok(peer) = stream.peer_addr() else {
            return; // gone already
        };
        // A listener of IPv6 has the clients of IPv4, too: they keep their address.
        let peer = SocketAddr::new(peer.ip().to_canonical(), peer.port());
        let asks = self.listener.protocol != SecurityProtocol::Plaintext;
        let (admitted, newcomer) = match self.shared.limits.admission.admit(peer.ip(), &self.listener.places, asks) {
            Ok(admitted) => admitted,
            Err(limit) => return self.refuse(peer, limit),
        };
        if let Err(delay) = self.shared.limits.quotas.charge_connection(peer.ip()) {
            // As in Kafka, the delay slows down a client that reconnects immediately.
            tokio::spawn(async move {
                sleep(delay).await;
                drop((stream, admitted));
            });
            return self.refuse(peer, "the connection_creation_rate quota");
        }
        // Answers are small and awaited: they must not wait for the next one to fill a segment.
        if stream.set_nodelay(true).and_then(|()| keep_alive::set(&stream)).is_err() {
            return; // gone by now
        }
        debug!(%peer, listener = self.listener.name, "connected");
        let (session, shared) = (Session::new(peer, self.listener.clone(), newcomer), self.shared.clone());
        let sessions = self.sessions.clone();
        self.shared.shutdown.spawn(async move {
            Box::pin(serve(stream, session, shared, sessions)).await;
            drop(admitted);
            debug!(%peer, "disconnected");
        });
    }

    /// The stream is dropped by the caller: the client sees a closed connection and tries again
    /// with its usual back-off, as with Apache Kafka's `max.connections`.
    fn refuse(&mut self, peer: SocketAddr, limit: &str) {
        self.refused += 1;
        if !self.may_report() {
            return;
        }
        warn!(
            %peer, limit, refused = self.refused,
            "connection limit reached; rejecting new connections (close unused connections or raise {limit})"
        );
        self.refused = 0;
    }

    fn may_report(&mut self) -> bool {
        let due = self.last_report.is_none_or(|at| at.elapsed() >= REPORT_INTERVAL);
        if due {
            self.last_report = Some(Instant::now());
        }
        due
    }
}

/// Makes the connection safe, where the listener does that, and serves the client.
async fn serve(stream: TcpStream, session: Session, shared: Arc<Shared>, sessions: Arc<ApiSessions>) {
    let protocol = session.listener.protocol;
    let tls = shared.endpoints.tls.of_listener(&session.listener.name, protocol.has_sasl());
    let Some((tls, requests_certificate)) = tls.filter(|_| protocol.has_tls()) else {
        let (input, output) = stream.into_split();
        return Box::pin(connection::serve(input, output, session, shared, sessions)).await;
    };
    // A handshake needs far more memory than the connection after it.
    let accepted = tokio::select! {
        accepted = Box::pin(tls.accept(stream, requests_certificate)) => accepted,
        () = shared.shutdown.draining() => return,
    };
    match accepted {
        Ok((stream, user)) => {
            if !protocol.has_sasl() {
                session.set_user_of_certificate(user);
            }
            let (input, output) = tokio::io::split(stream);
            Box::pin(connection::serve(input, output, session, shared, sessions)).await;
        }
        Err(reason) => {
            let peer = session.peer;
            if shared.limits.log_limit.allows(peer.ip()) {
                warn!(
                    %peer, listener = session.listener.name, reason,
                    "closing connection (logged at most once per minute per client address)"
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    /// Nobody accepts here, as when the gateway is busy; the system makes the connections all the same.
    #[tokio::test]
    async fn many_connections_may_wait() {
        let listener = listen("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = listener.local_addr().unwrap();
        let mut waiting = Vec::new();
        for number in 0..400 {
            let connected = timeout(Duration::from_secs(60), TcpStream::connect(address)).await;
            waiting.push(connected.unwrap_or_else(|_| panic!("connection {number} found no place")).unwrap());
        }
    }
}
