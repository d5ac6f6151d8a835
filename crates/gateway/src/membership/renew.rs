//! The sign of life that keeps the slots.

use std::{collections::BTreeMap, sync::Arc};

use store::{Heartbeat, Node, StoreError};
use tokio::time::Instant;
use tracing::{info, warn};

use super::{handle::Membership, tenure::Tenure};

impl Membership {
    /// Says that this gateway lives and renews its slots, as quickly as that can be told to other
    /// gateways: it waits for nothing but Postgres.
    pub(crate) async fn renew(&self) -> Result<(), StoreError> {
        let was_cut_off = self.fence_if_due();
        if was_cut_off {
            // What was sent before and comes late must not count, also where no other gateway took the slots.
            self.cluster.release_slots(self.node.instance, None).await?;
        }
        let lease_end = Instant::now() + self.lease;
        let (nodes, in_conflict) = match self.cluster.heartbeat_node(&self.node, self.lease).await? {
            Heartbeat::Live(nodes) => (nodes, false),
            Heartbeat::Conflict(other) => {
                if !self.is_in_conflict() {
                    self.tell_conflict(&other);
                }
                (self.cluster.live_nodes(self.lease).await?, true)
            }
        };
        let slots = self.cluster.keep_slots(self.node.instance, self.lease).await?;
        self.tell_other_listeners(&nodes);
        let is_alone = nodes.iter().all(|node| node.instance == self.node.instance);
        if Instant::now() >= lease_end || !was_cut_off && self.fence_if_due() {
            return Err(StoreError::Unavailable("the coordinator lease expired before it could be renewed".to_owned()));
        }
        let owned: BTreeMap<_, _> = slots.of(self.node.instance).map(|lease| (lease.slot, lease)).collect();
        let has_claimed = owned.keys().any(|slot| !self.tenure.borrow().owned.contains_key(slot));
        let lease_end = (!is_alone).then_some(lease_end);
        self.tenure.send_modify(|tenure| {
            let rejoin_end = if was_cut_off { Some(Instant::now() + self.lease) } else { tenure.rejoin_end };
            let slots = Some(Arc::new(slots));
            *tenure = Tenure { slots, owned, nodes, in_conflict, lease_end, rejoin_end };
            if self.cut_off.send_if_modified(std::mem::take) {
                info!("coordinator lease renewed");
            }
        });
        if has_claimed && !is_alone {
            self.cluster.announce_slots().await;
        }
        Ok(())
    }

    /// Once for each gateway that has come.
    fn tell_other_listeners(&self, nodes: &[Node]) {
        let tenure = self.tenure.borrow();
        let is_new = |node: &&Node| tenure.nodes.iter().all(|known| known.instance != node.instance);
        // A gateway of a version that had one listener tells none.
        let has_others =
            |node: &&Node| !node.listeners.is_empty() && node.listeners.keys().ne(self.node.listeners.keys());
        for node in nodes.iter().filter(is_new).filter(has_others) {
            let (theirs, ours) = (&node.listeners, &self.node.listeners);
            warn!(
                node_id = node.node_id,
                ?theirs,
                ?ours,
                "another gateway has different listener names, and clients discover only gateways that have the \
                 listener they connected to; use the same names in --listen on every gateway"
            );
        }
    }

    fn tell_conflict(&self, other: &Node) {
        if (&other.host, other.port) == (&self.node.host, self.node.port) {
            let lease_ms = self.lease.as_millis() as u64;
            return info!(
                lease_ms,
                "a previous process with this node ID and address did not shut down cleanly; its consumer groups are \
                 unavailable until its coordinator lease expires"
            );
        }
        warn!(
            node_id = other.node_id,
            host = other.host,
            port = other.port,
            "another gateway is using this node ID; give each gateway a unique --node-id"
        );
    }
}
