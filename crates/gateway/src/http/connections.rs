use std::{net::SocketAddr, sync::Arc, time::Duration};

use axum::{Extension, Router};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    time::sleep,
};
use tracing::warn;

use super::{access::Access, router};
use crate::{
    config::ServerConfig,
    net::{admission::Places, http1},
    operations::Shared,
};

/// After a failed accept.
const PAUSE: Duration = Duration::from_millis(100);

/// The maximum number of connections to the HTTP port. Monitoring needs few, but a browser keeps up to six open.
pub(crate) fn max_connections(config: &ServerConfig) -> u32 {
    if config.console.is_enabled() { 512 } else { 32 }
}

/// Serves until the gateway drains.
pub(crate) async fn run(socket: TcpListener, shared: Arc<Shared>) {
    let router = router(shared.clone(), Access::new(&socket, shared.clone()));
    let maximum = max_connections(&shared.config);
    // One address cannot take all connections and so block health checks.
    let (places, by_address) = (Arc::new(Semaphore::new(maximum as usize)), Places::new(maximum / 2));
    loop {
        let next = async { (places.clone().acquire_owned().await, socket.accept().await) };
        let (place, accepted) = tokio::select! {
            next = next => next,
            () = shared.shutdown.draining() => return,
        };
        let Ok((stream, peer)) = accepted else {
            sleep(PAUSE).await;
            continue;
        };
        let Some(own_place) = by_address.take(peer.ip()) else { continue };
        let (router, shared) = (router.clone().layer(Extension(peer)), shared.clone());
        shared.shutdown.clone().spawn(async move {
            tokio::select! {
                () = serve(stream, peer, router, &shared) => {}
                () = shared.shutdown.aborted() => {}
            }
            drop((place, own_place));
        });
    }
}

async fn serve(stream: TcpStream, peer: SocketAddr, router: Router, shared: &Shared) {
    let Some(tls) = shared.endpoints.tls.of_http().filter(|_| shared.config.http_security_protocol.has_tls()) else {
        return http1::serve(stream, router, &shared.shutdown).await;
    };
    match Box::pin(tls.accept(stream, false)).await {
        Ok((stream, _)) => http1::serve(stream, router, &shared.shutdown).await,
        Err(reason) if shared.limits.log_limit.allows(peer.ip()) => {
            warn!(%peer, reason, "closing HTTP connection (logged at most once per minute per client address)");
        }
        Err(_) => {}
    }
}
