//! Coming and going.

use std::{sync::Arc, time::Duration};

use store::StoreError;
use tokio::time::{sleep, timeout};

use super::handle::Membership;

/// How often a gateway that has resigned reads the new owners of the slots.
const SUCCESSOR_POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Membership {
    /// True until [`Membership::known_to_others`] has returned.
    pub(crate) fn is_joining(&self) -> bool {
        *self.is_joining.borrow()
    }

    /// Resolves when this gateway's broker list no longer contradicts the lists of the other gateways.
    pub(crate) async fn joined(&self) {
        // This membership owns the sender, so the channel is never closed.
        let _ = self.is_joining.subscribe().wait_for(|is_joining| !is_joining).await;
    }

    /// Returns when the other gateways know of this one, or are not likely to live. In a conflict they
    /// know the node by the process before.
    pub(crate) async fn known_to_others(&self) -> Result<(), StoreError> {
        let mut seen = Ok(());
        if !self.is_loading() && !self.is_in_conflict() {
            // A gateway that lives has looked by then.
            let waiting = timeout(self.lease / 2, self.cluster.seen_by_others(self.node.instance, self.lease));
            seen = waiting.await.unwrap_or(Ok(()));
        }
        self.is_joining.send_replace(false);
        seen
    }

    /// Lets other gateways have these slots, which nothing here serves any more; answers how many they
    /// were.
    pub(crate) async fn release(&self, slots: &[i32]) -> Result<u64, StoreError> {
        let released = self.cluster.release_slots(self.node.instance, Some(slots)).await?;
        self.tenure.send_modify(|tenure| tenure.release(slots));
        self.cluster.announce_slots().await;
        Ok(released)
    }

    /// Whether there are other gateways to go on with what this one leaves, by the last renewal.
    pub(crate) fn has_others(&self) -> bool {
        !self.is_cut_off() && self.tenure.borrow().lease_end.is_some()
    }

    /// At the end of the process: other gateways, and the next process of this one, need not wait.
    pub(crate) async fn resign(&self) -> Result<(), StoreError> {
        self.tenure.send_modify(|tenure| {
            tenure.release(&tenure.owned.keys().copied().collect::<Vec<_>>());
            tenure.lease_end = None;
        });
        self.cluster.release_slots(self.node.instance, None).await?;
        self.cluster.remove_node(self.node.node_id, self.node.instance).await?;
        Ok(())
    }

    /// After [`Membership::resign`], keeps FindCoordinator responses current for the remaining clients. Never returns.
    pub(crate) async fn follow_successors(&self) {
        loop {
            // After an error, clients find their coordinator through another gateway.
            if let Ok(slots) = self.cluster.slots(self.lease).await {
                self.tenure.send_modify(|tenure| tenure.slots = Some(Arc::new(slots)));
            }
            sleep(if self.are_slots_settled() { self.lease / 4 } else { SUCCESSOR_POLL_INTERVAL }).await;
        }
    }
}
