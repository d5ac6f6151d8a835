//! The system's limit of open files. Connections of Kafka clients leave free what the rest of the process needs:
//! without it no connection to Postgres opens, and nobody is accepted any more, not even to be told so.

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tracing::warn;

/// What is open beside the connections to Postgres and to clients: standard streams, listeners, the runtime's
/// own, a refused client until it is closed.
const OTHERS: u64 = 22;
/// The part of `OTHERS` that may be opened after the limit is computed.
const OPENED_LATER: u64 = 12;
/// A migration's, the lease's and the one that listens, beside those of `--db-max-connections`.
const MORE_POSTGRES: u64 = 4;
/// The socket to the server, and both ends of the driver's connection to the store's relay.
const FILES_PER_POSTGRES: u64 = 3;

/// The limit leaves nothing for Kafka clients.
#[derive(Debug, thiserror::Error)]
#[error(
    "the open file limit of {limit} is too low: the gateway needs {needed} file descriptors plus one per Kafka \
     connection; raise the limit (ulimit -n)"
)]
pub struct TooFewOpenFiles {
    limit: u64,
    needed: u64,
}

/// Raises the limit as far as `kafka`, `postgres` and `http` connections need and the system allows. Returns how many
/// Kafka connections fit into it, at most `kafka`; a lower number is told in a warning.
///
/// # Errors
/// [`TooFewOpenFiles`] if that is none.
pub(crate) fn kafka_connections(kafka: u32, postgres: u32, http: u32) -> Result<u32, TooFewOpenFiles> {
    // A parent process may have passed on any number of descriptors.
    let open = std::fs::read_dir("/dev/fd").map_or(0, Iterator::count) as u64;
    let others = OTHERS.max(open + OPENED_LATER);
    let needed = (u64::from(postgres) + MORE_POSTGRES) * FILES_PER_POSTGRES + u64::from(http) + others;
    let wanted = needed + u64::from(kafka);
    let limit = raised(wanted);
    let Some(left) = limit.checked_sub(needed).filter(|left| *left > 0) else {
        return Err(TooFewOpenFiles { limit, needed });
    };
    let fitting = left.min(u64::from(kafka)) as u32;
    if fitting < kafka {
        warn!(
            max_connections = kafka,
            possible = fitting,
            open_files = limit,
            "the open file limit allows fewer Kafka connections than --max-connections; raise the limit to {wanted} \
             (ulimit -n)"
        );
    }
    Ok(fitting)
}

/// The limit after an attempt to make it at least `wanted`.
fn raised(wanted: u64) -> u64 {
    let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) else { return u64::MAX };
    if soft >= wanted {
        return soft;
    }
    highest_accepted(soft, wanted.min(hard), |limit| setrlimit(Resource::RLIMIT_NOFILE, limit, hard).is_ok())
}

/// Sets the highest limit up to `wanted` that `set` accepts, and returns it.
///
/// macOS reports an unlimited hard limit but can reject values above `kern.maxfilesperproc`. Giving up after the first
/// attempt would leave its default of 256.
fn highest_accepted(mut current: u64, mut wanted: u64, mut set: impl FnMut(u64) -> bool) -> u64 {
    let mut attempt = wanted;
    while current < wanted {
        if set(attempt) {
            current = attempt;
        } else {
            wanted = attempt - 1;
        }
        attempt = current + (wanted - current).div_ceil(2);
    }
    current
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_is_raised_to_a_maximum_that_the_system_does_not_report() {
        for (maximum, expected) in [(256, 256), (257, 257), (10_240, 10_240), (49_999, 49_999), (u64::MAX, 50_000)] {
            let mut limit = 256;
            let returned = highest_accepted(limit, 50_000, |attempt| {
                if attempt <= maximum {
                    limit = attempt;
                }
                attempt <= maximum
            });
            assert_eq!((returned, limit), (expected, expected));
        }
    }

    #[test]
    fn connections_that_do_not_fit_are_cut_to_what_does() {
        assert_eq!(kafka_connections(10, 16, 32).unwrap(), 10);
        let few = kafka_connections(1, u32::MAX, 32).unwrap_err();
        assert!(few.needed >= (u64::from(u32::MAX) + MORE_POSTGRES) * FILES_PER_POSTGRES + 32 + OTHERS, "{few}");
    }
}
