//! Charges decompressed batches, and the buffers derived from them, to `--produce-memory-bytes`.
//!
//! A request already holds its own bytes when it needs more for decompression, so waiting for the shared budget alone
//! could deadlock. Batches wait for a share instead, which only batches that need no further memory can hold. Small and
//! large batches have separate shares, so that a queue of large batches does not delay ordinary producers.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Batches that need more than this fraction of the budget are large.
const LARGE_DIVISOR: usize = 48;

#[derive(Debug, Clone)]
pub(crate) struct BatchMemory {
    /// Shared with the bytes of requests.
    budget: Share,
    small: Share,
    large: Share,
    commits: Share,
    /// Lets one large batch proceed when requests have filled the budget.
    overdraft: Share,
}

#[derive(Debug, Clone)]
struct Share {
    total: usize,
    free: Arc<Semaphore>,
}

/// Memory that is released on drop.
#[derive(Debug, Default)]
pub(crate) struct BatchReservation {
    share: Option<OwnedSemaphorePermit>,
    budget: Option<OwnedSemaphorePermit>,
    _overdraft: Option<OwnedSemaphorePermit>,
}

impl Share {
    fn new(total: usize) -> Self {
        Self { total, free: Arc::new(Semaphore::new(total)) }
    }

    /// A request for more than the total waits for all of it.
    async fn acquire(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        self.free.clone().acquire_many_owned(permits(bytes.min(self.total))).await.ok()
    }

    fn acquire_available(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        self.free.clone().try_acquire_many_owned(permits(bytes.min(self.free.available_permits()))).ok()
    }

    fn is_low(&self) -> bool {
        self.free.available_permits() < self.total / 4
    }
}

fn permits(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}

impl BatchMemory {
    /// `budget` must be unused.
    pub(super) fn new(budget: Arc<Semaphore>) -> Self {
        let total = budget.available_permits();
        Self {
            budget: Share { total, free: budget },
            small: Share::new(total / 4),
            large: Share::new(total / 2),
            commits: Share::new(total / 4),
            overdraft: Share::new(1),
        }
    }

    /// Waits for `bytes`. The caller must not hold a reservation for a batch that it has yet to queue.
    pub(crate) async fn reserve(&self, bytes: usize) -> BatchReservation {
        if bytes == 0 {
            return BatchReservation::default();
        }
        if bytes <= self.budget.total / LARGE_DIVISOR {
            let share = self.small.acquire(bytes).await;
            return BatchReservation { share, budget: self.budget.acquire_available(bytes), _overdraft: None };
        }
        let share = self.large.acquire(bytes).await;
        // Even the largest batch leaves space to read the requests of other producers.
        let bytes = bytes.min(self.budget.total - self.small.total);
        let (budget, overdraft) = tokio::select! {
            biased;
            budget = self.budget.acquire(bytes) => (budget, None),
            overdraft = self.overdraft.acquire(1) => (None, overdraft),
        };
        BatchReservation {
            share,
            budget: budget.or_else(|| self.budget.acquire_available(bytes)),
            _overdraft: overdraft,
        }
    }

    /// Waits only for other commits: the caller holds locks that queued batches may need.
    pub(crate) async fn reserve_for_commit(&self, bytes: usize) -> BatchReservation {
        let share = self.commits.acquire(bytes).await;
        BatchReservation { share, budget: self.budget.acquire_available(bytes), _overdraft: None }
    }

    /// Whether producers wait for memory, or soon will.
    pub(crate) fn is_low(&self) -> bool {
        self.budget.is_low() || self.small.is_low() || self.large.is_low()
    }
}

impl BatchReservation {
    /// Releases all but `bytes`.
    pub(crate) fn shrink_to(&mut self, bytes: usize) {
        for permit in [&mut self.share, &mut self.budget].into_iter().flatten() {
            drop(permit.split(permit.num_permits().saturating_sub(bytes)));
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn large_batches_are_charged_and_do_not_delay_small_batches() {
        let budget = Arc::new(Semaphore::new(1_000));
        let memory = BatchMemory::new(budget.clone());
        let mut first = memory.reserve(400).await;
        assert_eq!(budget.available_permits(), 600);
        let mut second = Box::pin(memory.reserve(400));
        assert!((&mut second).now_or_never().is_none());
        assert!(memory.reserve(10).now_or_never().is_some());
        first.shrink_to(50);
        assert!(second.now_or_never().is_some());
        drop(first);
        assert_eq!(budget.available_permits(), 1_000);
    }

    #[tokio::test]
    async fn batches_proceed_when_their_requests_fill_the_budget() {
        let budget = Arc::new(Semaphore::new(1_000));
        let memory = BatchMemory::new(budget.clone());
        let _requests = budget.acquire_many(1_000).await.unwrap();
        let first = memory.reserve(100).now_or_never().unwrap();
        assert!(memory.reserve(100).now_or_never().is_none(), "only one large batch exceeds the budget");
        assert!(memory.reserve(10).now_or_never().is_some());
        assert!(memory.reserve_for_commit(5_000).now_or_never().is_some());
        drop(first);
        assert!(memory.reserve(5_000).now_or_never().is_some());
    }
}
