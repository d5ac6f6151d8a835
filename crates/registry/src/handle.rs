//! The state that the registry's operations share.

use store::RegistryTables;
use tokio::sync::Mutex;

use crate::{cache::Caches, error::Result, restore::KnownVersions, workers::Workers};

/// The schema registry of one database. Any number of processes can use the same tables.
pub struct Registry {
    pub(crate) tables: RegistryTables,
    pub(crate) caches: Caches,
    pub(crate) known: KnownVersions,
    pub(crate) api_workers: Workers,
    pub(crate) record_workers: Workers,
    /// By the hash of the subject. Registrations that lost a race retry one at a time.
    pub(crate) retry_locks: [Mutex<()>; 64],
}

impl std::fmt::Debug for Registry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Registry").finish_non_exhaustive()
    }
}

impl Registry {
    /// Starts no thread and opens no connection.
    pub fn new(tables: RegistryTables) -> Self {
        Self {
            tables,
            caches: Caches::new(),
            known: KnownVersions::new(),
            api_workers: Workers::for_api(),
            record_workers: Workers::for_records(),
            retry_locks: std::array::from_fn(|_| Mutex::new(())),
        }
    }

    /// Runs CPU-bound work of the REST API at a low priority.
    pub async fn run_for_api<T: Send + 'static>(&self, job: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
        self.api_workers.run(job).await
    }

    /// Runs a job that decodes records, on a thread with enough stack for any schema.
    pub async fn run_for_records<T: Send + 'static>(&self, job: impl FnOnce() -> T + Send + 'static) -> Result<T> {
        self.record_workers.run(|| Ok(job())).await
    }
}
