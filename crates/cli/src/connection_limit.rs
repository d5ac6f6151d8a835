//! Fits the gateway's pools into PostgreSQL's connection limits (docs/postgres.md).
//!
//! Pools that exceed a limit take each other's connections, and the requests of the pool without one stall.

use std::time::Duration;

use gateway::config::Config;
use store::{ConnectionLimit, Store, StoreConfig, StoreError};

/// For the coordinator lease, for LISTEN, and for a host monitor or a short-lived check.
const OUTSIDE_POOLS: u32 = 3;

/// A server that does not respond delays the start by this long.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Fit {
    Fits,
    /// The gateway can serve with this `--db-max-connections`.
    Lowered {
        db_max_connections: u32,
        reason: String,
    },
    TooFew {
        reason: String,
    },
}

/// Whether the connections of running gateways are available to the gateway in question.
#[derive(Debug, Clone, Copy)]
pub(crate) enum RunningGateways {
    AreOthers,
    MayBeThisOne,
}

/// Reads the limits before the gateway's pools exist. It keeps no connection open.
pub(crate) struct Probe {
    store: Store,
    /// The connections that the console may open.
    console: u32,
}

impl Probe {
    /// # Errors
    /// The options are invalid.
    pub(crate) fn new(Config { store, server }: &Config) -> Result<Probe, StoreError> {
        let mut store = store.clone();
        (store.postgres.db_min_connections, store.postgres.acquire_timeout) = (0, CONNECT_TIMEOUT);
        let console = if server.console.is_enabled() { server.console.connections() } else { 0 };
        Ok(Probe { store: Store::connect(store)?, console })
    }

    /// The most connections that the gateway opens with its configured pools.
    pub(crate) fn wanted(&self) -> u32 {
        self.store.config().postgres.db_max_connections + OUTSIDE_POOLS + self.console
    }

    /// # Errors
    /// The database cannot be queried.
    pub(crate) async fn measure(&self, running: RunningGateways) -> Result<Fit, StoreError> {
        self.measure_with(&self.store, running).await
    }

    /// Uses the store of a running gateway, which may hold every connection that the limit allows.
    ///
    /// # Errors
    /// The database cannot be queried.
    pub(crate) async fn measure_with(&self, store: &Store, running: RunningGateways) -> Result<Fit, StoreError> {
        let limits = store.schema.connection_limits(self.wanted()).await?;
        Ok(fit(self.store.config(), self.console, &limits, running))
    }
}

fn fit(config: &StoreConfig, console: u32, limits: &[ConnectionLimit], running: RunningGateways) -> Fit {
    let used = |limit: &ConnectionLimit| match running {
        RunningGateways::AreOthers => limit.used,
        RunningGateways::MayBeThisOne => limit.used - limit.used_by_gateways,
    };
    let free = |limit: &ConnectionLimit| limit.maximum.saturating_sub(used(limit));
    let Some(limit) = limits.iter().min_by_key(|limit| free(limit)) else { return Fit::Fits };
    let mut cause = format!("{} is {}", limit.name, limit.maximum);
    if used(limit) > 0 {
        cause.push_str(&format!(" and other sessions use {}", used(limit)));
    }
    let (smallest_pools, configured) = (config.fewest_connections(), config.postgres.db_max_connections);
    let fewest = smallest_pools + OUTSIDE_POOLS;
    if free(limit) < fewest {
        let reason = format!("{cause}, but each gateway needs at least {fewest} connections; raise the limit");
        return Fit::TooFew { reason };
    }
    let db_max_connections = free(limit).saturating_sub(OUTSIDE_POOLS + console).max(smallest_pools);
    if db_max_connections >= configured {
        return Fit::Fits;
    }
    let reason = format!(
        "{cause}, so the gateway lowers --db-max-connections from {configured} to {db_max_connections}; raise the limit \
         to {} for each gateway, or set the option so that all gateways fit",
        configured + OUTSIDE_POOLS + console
    );
    Fit::Lowered { db_max_connections, reason }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tightest_limit_decides() {
        let pools = |limits: &[(u32, u32, u32)], running| {
            let limit = |&(maximum, used, used_by_gateways): &(u32, u32, u32)| ConnectionLimit {
                name: String::new(),
                maximum,
                used,
                used_by_gateways,
            };
            match fit(&StoreConfig::default(), 2, &limits.iter().map(limit).collect::<Vec<_>>(), running) {
                Fit::Fits => Some(16),
                Fit::Lowered { db_max_connections, .. } => Some(db_max_connections),
                Fit::TooFew { .. } => None,
            }
        };
        for (limits, starting, checking) in [
            (&[][..], Some(16), Some(16)),
            (&[(21, 0, 0)], Some(16), Some(16)),
            (&[(100, 0, 0), (20, 0, 0)], Some(15), Some(15)),
            (&[(8, 0, 0)], Some(5), Some(5)),
            (&[(7, 0, 0)], None, None),
            (&[(100, 93, 0), (20, 0, 0)], None, None),
            (&[(12, 9, 9)], None, Some(7)),
        ] {
            assert_eq!(pools(limits, RunningGateways::AreOthers), starting, "{limits:?}");
            assert_eq!(pools(limits, RunningGateways::MayBeThisOne), checking, "{limits:?}");
        }
    }
}
