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
    net::{
        admission::{HTTP_CONNECTIONS, Places},
        http1,
    },
    operations::Shared,
};

/// Of these one address may have so many, so that it does not keep out who looks after the process.
const PER_ADDRESS: u32 = HTTP_CONNECTIONS / 2;
/// After a failed accept.
const PAUSE: Duration = Duration::from_millis(100);

/// Serves until the gateway drains.
pub(crate) async fn run(socket: TcpListener, shared: Arc<Shared>) {
    let router = router(shared.clone(), Access::new(&socket, shared.clone()));
    let (places, by_address) = (Arc::new(Semaphore::new(HTTP_CONNECTIONS as usize)), Places::new(PER_ADDRESS));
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
