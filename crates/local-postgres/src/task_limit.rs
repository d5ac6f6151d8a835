//! The limit on threads and processes, such as Docker's `--pids-limit`.

use std::fs;

use nix::sys::resource::{Resource, getrlimit};

/// How many threads one pool may have, so that enough remain for other pools and for PostgreSQL's processes.
#[must_use]
pub fn thread_allowance() -> usize {
    let of_cgroup = ["/sys/fs/cgroup/pids.max", "/sys/fs/cgroup/pids/pids.max"].into_iter();
    let of_cgroup = of_cgroup.filter_map(|path| fs::read_to_string(path).ok()?.trim().parse().ok());
    let limit = of_cgroup.chain(getrlimit(Resource::RLIMIT_NPROC).map(|(soft, _)| soft)).min().unwrap_or(u64::MAX);
    usize::try_from(limit / 8).unwrap_or(usize::MAX).max(2)
}
