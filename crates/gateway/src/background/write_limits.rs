//! Applies the gateway's lease, memory budget and disk space to the store's writes.

use std::{
    sync::{Arc, Weak},
    time::Instant,
};

use futures::future::BoxFuture;
use store::{FreeSpace, Reservation, StoreError, TableSpace, WriteLimits};

use crate::{background::until_the_end, operations::Shared, runtime::freeze::FreezeDetector};

struct GatewayLimits {
    /// Weak, because the gateway owns the store.
    shared: Weak<Shared>,
    freeze: Arc<FreezeDetector>,
}

/// Counts against the storage budget until a measurement can see its rows.
struct PendingAppend {
    shared: Arc<Shared>,
    growth: u64,
}

impl Drop for PendingAppend {
    fn drop(&mut self) {
        self.shared.limits.storage_budget.finish(self.growth);
    }
}

pub(crate) fn install(shared: &Arc<Shared>) {
    let freeze = Arc::new(FreezeDetector::new());
    shared.store.set_write_limits(GatewayLimits { shared: Arc::downgrade(shared), freeze: Arc::clone(&freeze) });
    until_the_end(shared, async move { freeze.run().await });
}

impl WriteLimits for GatewayLimits {
    fn is_fenced(&self, queued_at: Instant) -> bool {
        // A gateway that shuts down stops renewing its lease but still writes the batches it has accepted.
        let serving = self.shared.upgrade().filter(|shared| !shared.shutdown.is_ending());
        serving.is_some_and(|shared| queued_at < self.freeze.tick() || shared.membership.has_lease_expired())
    }

    fn is_memory_low(&self) -> bool {
        self.shared.upgrade().is_some_and(|shared| shared.limits.budgets.batches.is_low())
    }

    fn reserve_disk(&self, needed: TableSpace) -> Result<Reservation, StoreError> {
        let Some(shared) = self.shared.upgrade() else { return Ok(Box::new(())) };
        let growth = shared.limits.storage_budget.reserve(needed)?;
        let append = PendingAppend { shared, growth };
        append.shared.limits.disk.reserve(needed)?;
        Ok(Box::new(append))
    }

    fn is_disk_low(&self) -> bool {
        self.shared.upgrade().and_then(|shared| shared.limits.disk.volume()).is_some_and(|volume| volume.is_low())
    }

    fn free_space(&self) -> Option<FreeSpace> {
        let limits = &self.shared.upgrade()?.limits;
        let volumes = || [limits.disk.volume(), limits.storage_budget.volume()].into_iter().flatten();
        let available_bytes = volumes().map(|volume| volume.available_bytes).min()?;
        Some(FreeSpace { available_bytes, is_low: volumes().any(|volume| volume.is_low()) })
    }

    fn reserve_for_commit(&self, bytes: usize) -> BoxFuture<'_, Reservation> {
        Box::pin(async move {
            let Some(shared) = self.shared.upgrade() else { return Box::new(()) as Reservation };
            Box::new(shared.limits.budgets.batches.reserve_for_commit(bytes).await)
        })
    }
}
