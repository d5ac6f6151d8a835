//! Fits the gateway and its built-in PostgreSQL server into their memory limit and volume (docs/sizing.md#memory).

use std::{path::Path, time::Duration};

use gateway::config::Config;
use tracing::warn;

const MIB: u64 = 1024 * 1024;
const VOLUME_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Of the memory limit, for each connection to the built-in server.
const BYTES_PER_CONNECTION: u64 = 32 * MIB;
/// Space for a request's own fields beside a batch of the maximum size.
const REQUEST_OVERHEAD_BYTES: u64 = 64 * 1024;

/// Lowers the options that still have their default. `is_set` takes an option's ID.
pub(crate) fn fit_memory(config: &mut Config, limit: u64, has_built_in_server: bool, is_set: impl Fn(&str) -> bool) {
    let share = if has_built_in_server { limit / 2 } else { limit };
    let (defaults, fewest_connections) = (Config::defaults(), config.store.fewest_connections());
    // A Kafka setting or one of DataHub's variables counts as a default, but changes the value.
    macro_rules! lower {
        ($($group:ident).+ => $option:ident, $value:expr) => {
            let default = defaults.$($group).+.$option;
            if config.$($group).+.$option == default && !is_set(stringify!($option)) {
                config.$($group).+.$option = default.min($value.try_into().unwrap_or(default));
            }
        };
    }
    let largest_other = u64::from(config.server.limits.max_other_request_bytes);
    let largest_batch = u64::from(config.server.topics.message_max_bytes.unsigned_abs()) + REQUEST_OVERHEAD_BYTES;
    lower!(server.limits => max_request_bytes, (share / 4).max(largest_other).max(largest_batch));
    lower!(server.limits => produce_memory_bytes, (share / 8).max(8 * MIB));
    lower!(server.limits => fetch_memory_bytes, (share / 8).max(16 * MIB));
    lower!(server.limits => other_memory_bytes, (share / 16).max(largest_other));
    lower!(store => tail_cache_bytes, share / 32);
    if has_built_in_server {
        let fewest = u64::from((fewest_connections + 2).max(config.store.postgres.db_min_connections));
        lower!(store.postgres => db_max_connections, (limit / BYTES_PER_CONNECTION).max(fewest));
    }
}

/// Runs beside the built-in server in `dir`, and never returns.
pub(crate) async fn follow_volume(dir: impl AsRef<Path>) {
    let mut has_failed = false;
    loop {
        tokio::time::sleep(VOLUME_CHECK_INTERVAL).await;
        let fitted = tokio::task::block_in_place(|| local_postgres::fit_to_volume(dir.as_ref()));
        if let Some(error) = fitted.as_ref().err().filter(|_| !has_failed) {
            warn!(%error, "cannot adapt the built-in PostgreSQL server to its free disk space; retrying");
        }
        has_failed = fitted.is_err();
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, ffi::OsString};

    use super::*;
    use crate::{
        failure::Failure,
        settings::{Command, parse},
    };

    /// The request, produce, fetch and cache limits in MiB, and the number of connections.
    fn limits(limit_mib: u64, arguments: &str) -> [u64; 5] {
        let arguments: Vec<OsString> = format!("pgqueue-gateway {arguments}").split(' ').map(OsString::from).collect();
        let cli = parse(&arguments, &BTreeMap::new(), Some(limit_mib * MIB), Failure::refused);
        let Config { server, store } = match cli.map_err(|failure| failure.message).unwrap().command {
            Command::Serve(options) => options.config,
            Command::Standalone(options) => options.config,
            other => panic!("{other:?}"),
        };
        let limits = server.limits;
        let [request, cache] = [limits.max_request_bytes, store.tail_cache_bytes].map(u64::from);
        let [request, produce, fetch, cache] =
            [request, limits.produce_memory_bytes, limits.fetch_memory_bytes, cache].map(|bytes| bytes / MIB);
        [request, produce, fetch, cache, store.postgres.db_max_connections.into()]
    }

    #[test]
    fn defaults_follow_the_memory_limit_and_settings_are_kept() {
        assert_eq!(limits(4096, "serve"), [100, 128, 128, 32, 16]);
        assert_eq!(limits(256, "serve"), [64, 32, 32, 8, 16]);
        assert_eq!(limits(256, "standalone"), [32, 16, 16, 4, 8]);
        assert_eq!(limits(256, "standalone --database-url postgres://host"), [64, 32, 32, 8, 16]);
        assert_eq!(limits(16, "standalone --append-writers 8"), [8, 8, 16, 0, 13]);
        assert_eq!(limits(256, "serve --produce-memory-bytes 134217728"), [64, 128, 32, 8, 16]);
        assert_eq!(limits(256, "standalone --override socket.request.max.bytes=209715200"), [200, 16, 16, 4, 8]);
        assert_eq!(limits(256, "standalone --override message.max.bytes=52428800"), [50, 16, 16, 4, 8]);
    }
}
