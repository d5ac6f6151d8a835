//! `serve`: runs until SIGTERM or SIGINT.

use gateway::{Gateway, Handle, StartError, config::Config};
use store::StoreError;
use tracing::info;

use crate::{failure::Failure, service_manager, signals::Signals};

pub(crate) async fn run(config: Config) -> Result<(), Failure> {
    run_with(config, &mut Signals::new()?, async |_| {}).await
}

/// Serves, and runs `started` once the gateway listens. A signal that comes before ends the start; one
/// that comes later drains the gateway; a second one ends at once.
pub(crate) async fn run_with(
    config: Config,
    signals: &mut Signals,
    started: impl AsyncFnOnce(&Handle),
) -> Result<(), Failure> {
    let handle = tokio::select! {
        started = Gateway::start(config) => started.map_err(failure)?,
        _ = signals.next() => return Ok(()),
    };
    service_manager::notify("READY=1");
    let signal = tokio::select! {
        biased;
        () = started(&handle) => signals.next().await,
        signal = signals.next() => signal,
    };
    service_manager::notify("STOPPING=1");
    info!(signal, "shutting down; waiting for in-flight requests");
    tokio::select! {
        _ = handle.shutdown() => Ok(()),
        signal = signals.next() => Err(Failure::failed(format!("graceful shutdown interrupted by {signal}"))),
    }
}

fn failure(error: StartError) -> Failure {
    match &error {
        StartError::Settings(_)
        | StartError::DeclaredTopics(_)
        | StartError::Tls(_)
        | StartError::Database(StoreError::InvalidConfig(_)) => Failure::refused(error),
        StartError::Listen { .. } | StartError::OpenFiles(_) | StartError::Database(_) => Failure::failed(error),
    }
}
