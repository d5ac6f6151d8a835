//! `serve`: runs until SIGTERM or SIGINT.

use std::time::Duration;

use gateway::{Gateway, Handle, StartError, config::Config};
use store::{Store, StoreError};
use tracing::{info, warn};

use crate::{
    connection_limit::{Fit, Probe, RunningGateways},
    failure::Failure,
    service_manager,
    signals::Signals,
};

/// Between attempts to read the connection limits of a server that was unavailable at the start.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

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
    let starting = async {
        let probe = Probe::new(&config).map_err(|error| failure(StartError::Database(error)))?;
        // If this fails, so does the gateway's own attempt, which reports the reason.
        let fit = probe.measure(RunningGateways::AreOthers).await.ok();
        let pending_probe = fit.is_none().then_some(probe);
        Ok::<_, Failure>((start(config.clone(), fit.unwrap_or(Fit::Fits)).await?, pending_probe))
    };
    let (mut handle, pending_probe) = tokio::select! {
        started = Box::pin(starting) => started?,
        _ = signals.next() => return Ok(()),
    };
    service_manager::notify("READY=1");
    let mut signal = tokio::select! {
        biased;
        () = started(&handle) => None,
        signal = signals.next() => Some(signal),
    };
    if let (None, Some(probe)) = (&signal, pending_probe) {
        tokio::select! {
            received = signals.next() => signal = Some(received),
            fit = Box::pin(measure_when_available(probe, handle.store().clone())) => if fit != Fit::Fits {
                // The size of a pool is fixed when it is created.
                handle.shutdown().await;
                handle = tokio::select! {
                    started = Box::pin(start(config.clone(), fit)) => started?,
                    _ = signals.next() => return Ok(()),
                };
            },
        }
    }
    let signal = match signal {
        Some(signal) => signal,
        None => signals.next().await,
    };
    service_manager::notify("STOPPING=1");
    info!(signal, "shutting down; waiting for in-flight requests");
    tokio::select! {
        _ = handle.shutdown() => Ok(()),
        signal = signals.next() => Err(Failure::failed(format!("graceful shutdown interrupted by {signal}"))),
    }
}

async fn start(mut config: Config, fit: Fit) -> Result<Handle, Failure> {
    match fit {
        Fit::Fits => {}
        Fit::Lowered { db_max_connections, reason } => {
            warn!("{reason}");
            let postgres = &mut config.store.postgres;
            postgres.db_max_connections = db_max_connections;
            postgres.db_min_connections = postgres.db_min_connections.min(db_max_connections);
        }
        Fit::TooFew { reason } => return Err(Failure::failed(reason)),
    }
    Gateway::start(config).await.map_err(failure)
}

async fn measure_when_available(probe: Probe, store: Store) -> Fit {
    loop {
        tokio::time::sleep(RETRY_INTERVAL).await;
        if let Ok(fit) = probe.measure_with(&store, RunningGateways::MayBeThisOne).await {
            return fit;
        }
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
