//! Serves one HTTP/1.1 connection.

use std::{pin::pin, time::Duration};

use axum::Router;
use hyper::server::conn::http1;
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::runtime::shutdown::Shutdown;

/// The time within which a client must send the head of its next request.
const HEAD_TIME: Duration = Duration::from_secs(30);

/// Returns when the client disconnects or violates the protocol, or after the current request if the gateway drains.
pub(crate) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    router: Router,
    shutdown: &Shutdown,
) {
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(HEAD_TIME);
    let mut connection = pin!(http.serve_connection(TokioIo::new(stream), TowerToHyperService::new(router)));
    tokio::select! {
        _ = connection.as_mut() => {}
        () = shutdown.draining() => {
            connection.as_mut().graceful_shutdown();
            let _ = connection.await;
        }
    }
}
