//! Detects librdkafka producers that wait for a group coordinator that has left the cluster (storage.md section 4).
//!
//! librdkafka caches the coordinator for `send_offsets_to_transaction`, and looks it up again only when one of its
//! connections opens or closes (`rdkafka_coord.c`). Once a Metadata response omits the cached broker, the client stops
//! connecting to it, and the call blocks indefinitely. Closing any connection of that client restarts the lookup.

use std::{
    collections::HashSet,
    future::pending,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use store::Slot;
use tokio::time::{Instant, sleep, timeout};

use super::handle::Membership;

/// Must exceed the second that librdkafka keeps between two lookups: it ignores a closed connection during that time.
const STALL: Duration = Duration::from_secs(2);
/// Twice the default `topic.metadata.refresh.interval.ms`, after which an unused cache entry expires.
const CACHE_LIFETIME: Duration = Duration::from_secs(600);
const MAX_WOKEN_PRODUCERS: usize = 100_000;

/// A request after which the client needs a group's coordinator.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Lookup {
    /// FindCoordinator, and the group's slot at that time.
    Requested(Slot),
    /// AddOffsetsToTxn, after which the producer uses its cached coordinator.
    Cached { producer_id: i64, last_departure: Option<Instant> },
}

/// The producers that were disconnected, each with the departure that caused it. A producer that is merely slow to
/// commit looks stalled too, and must not be disconnected in every transaction.
#[derive(Debug, Default)]
pub(super) struct WokenProducers(Mutex<HashSet<(i64, Instant)>>);

impl WokenProducers {
    /// Returns whether the entry is new.
    fn insert(&self, producer_id: i64, departure: Instant) -> bool {
        let mut woken = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if woken.len() >= MAX_WOKEN_PRODUCERS {
            woken.clear();
        }
        woken.insert((producer_id, departure))
    }
}

impl Membership {
    /// `None` unless another gateway owns the group's slot.
    pub(crate) fn requested_lookup(&self, group_id: &str) -> Option<Lookup> {
        let slot = self.tenure.borrow().slot(group_id)?;
        slot.owner.is_some_and(|owner| owner != self.node.instance).then_some(Lookup::Requested(slot))
    }

    pub(crate) fn cached_lookup(&self, producer_id: i64) -> Lookup {
        Lookup::Cached { producer_id, last_departure: self.tenure.borrow().last_departure }
    }

    /// Resolves if the client may be waiting for a gateway that has left, so that its connection should be closed.
    pub(crate) async fn stalled(&self, lookup: Lookup) {
        sleep(STALL).await;
        match lookup {
            Lookup::Requested(slot) => {
                // A gateway that was already dead at the lookup has lost its slots by then.
                if timeout(self.lease * 2, self.taken_over(slot)).await.is_err() {
                    pending::<()>().await;
                }
            }
            Lookup::Cached { producer_id, last_departure } => {
                let recent = last_departure.filter(|departure| departure.elapsed() < CACHE_LIFETIME);
                if !recent.is_some_and(|departure| self.woken_producers.insert(producer_id, departure)) {
                    // This membership owns the sender, so the channel is never closed.
                    let _ = self.subscribe().wait_for(|tenure| tenure.last_departure != last_departure).await;
                    // The client may have just looked up the coordinator, and the slot may not have a new owner yet.
                    sleep(STALL).await;
                }
            }
        }
    }

    /// Resolves when the slot was claimed after its owner's lease expired. That raises the fencing token by one, while a
    /// release followed by a claim raises it by two, and may follow before this gateway reads the slots.
    async fn taken_over(&self, before: Slot) {
        let is_taken_over =
            |slot: &Slot| slot.slot == before.slot && slot.owner.is_some() && (slot.fencing - before.fencing) % 2 == 1;
        let mut tenure = self.subscribe();
        // This membership owns the sender, so the channel is never closed.
        let _ = tenure.wait_for(|tenure| tenure.slots.iter().flat_map(|all| &all.slots).any(is_taken_over)).await;
    }
}
