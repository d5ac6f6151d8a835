//! The gateways on this database, each a broker of the cluster, and which of them lead partitions
//! (storage.md D12).
//!
//! The leaders are the gateways that were alive when somebody looked last. They stand in one row
//! with their leader epoch, which rises whenever they change. Whoever finds that the live gateways
//! are others than the leaders writes them down, unless somebody else was quicker.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use sqlx::{PgConnection, Row, types::Json};
use tokio::{sync::watch, time::sleep};
use uuid::Uuid;

use super::{
    handle::Cluster,
    leadership::{ClusterSnapshot, Leadership, Node, fill_slots, node_ids},
};
use crate::error::StoreError;

/// How often one look tries to write the leaders down while others do the same. Each loser looks
/// again, so after that the next heartbeat finds little left to do.
const ROUNDS: usize = 5;

/// Between two looks whether the others know of a gateway that starts.
const SEEN_LOOK: Duration = Duration::from_millis(20);
/// Until a gateway that is slow knows what its look has found.
const SEEN_ANSWER: Duration = Duration::from_millis(200);

/// Who is there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Heartbeat {
    /// All live gateways, this one among them, by node id.
    Live(Vec<Node>),
    /// Another live process has this node id; this one is not registered. After a restart it is
    /// often the former process of the same gateway, which is gone after the lease time.
    Conflict(Node),
}

impl Cluster {
    /// Who leads, as last seen: by the last heartbeat, or since. `None`: nothing was seen yet.
    #[must_use]
    pub fn leadership(&self) -> Option<Arc<Leadership>> {
        self.state.last_seen.leadership()
    }

    /// Resolves when gateways came or went, by what another gateway says.
    pub async fn nodes_changed(&self) {
        self.state.channel.nodes_changed().await;
    }

    pub(crate) fn watch_leadership(&self) -> watch::Receiver<Option<Arc<Leadership>>> {
        self.state.last_seen.watch()
    }

    /// The leader epoch; −1 while it is not known.
    #[must_use]
    pub fn leader_epoch(&self) -> i32 {
        self.state.last_seen.epoch()
    }

    /// The leader epoch after a client has named one: a client that knows a newer one has it from
    /// another gateway, so Postgres is asked.
    ///
    /// # Errors
    /// As every statement.
    pub async fn leader_epoch_since(&self, named: i32) -> Result<i32, StoreError> {
        if named > self.leader_epoch() {
            let _asking = self.state.last_seen.asking.lock().await;
            if named > self.leader_epoch() {
                let seen = self.snapshot(Duration::ZERO).await?;
                self.publish(&seen)?;
            }
        }
        Ok(self.leader_epoch())
    }

    /// Registers the gateway or tells that it lives, in one statement. Who has not done so for
    /// `lease` is taken for dead soon after, and a node id of his can be had by another process.
    ///
    /// # Errors
    /// As every statement.
    pub async fn heartbeat_node(&self, node: &Node, lease: Duration) -> Result<Heartbeat, StoreError> {
        let mut connection = self.db.acquire_for_lease().await?;
        let heartbeat = |recovery_epoch: i32| {
            self.state
                .statements
                .heartbeat_node()
                .bind(lease.as_secs_f64())
                .bind(node.node_id)
                .bind(&node.host)
                .bind(node.port)
                .bind(&node.rack)
                .bind(node.instance)
                .bind(Json(&node.listeners))
                .bind(recovery_epoch)
                .bind(&node.version)
        };
        let (recovery_epoch, rows) = self.recovery.query(&mut connection, heartbeat).await?;
        drop(connection);
        self.recovery.acknowledge(recovery_epoch, |acknowledged| acknowledged.registration(node.instance))?;
        let mut seen = ClusterSnapshot::read(&rows)?;
        let has_connectors = rows.first().map(|row| row.try_get("has_connectors")).transpose()?;
        self.state.has_connectors.store(has_connectors == Some(true), Ordering::Relaxed);
        if (0..recovery_epoch).contains(&self.state.heartbeat_epoch.load(Ordering::Relaxed)) {
            seen = self.extend_leaders(lease).await?;
        }
        self.state.heartbeat_epoch.store(recovery_epoch, Ordering::Relaxed);
        let live = self.settle(seen, lease).await?;
        match live.iter().find(|other| other.node_id == node.node_id) {
            Some(registered) if registered.instance == node.instance => Ok(Heartbeat::Live(live)),
            Some(other) => Ok(Heartbeat::Conflict(other.clone())),
            // It was registered in the same moment and not to be seen yet.
            None => Err(StoreError::Contended(format!(
                "another gateway is registering node ID {} at the same time",
                node.node_id
            ))),
        }
    }

    /// Whether a capture or a sink existed at the last heartbeat.
    pub fn has_connectors(&self) -> bool {
        self.state.has_connectors.load(Ordering::Relaxed)
    }

    /// All gateways whose last heartbeat is younger than `lease` and a quarter of it, by node id.
    ///
    /// # Errors
    /// As every statement.
    pub async fn live_nodes(&self, lease: Duration) -> Result<Vec<Node>, StoreError> {
        let seen = self.snapshot(lease).await?;
        self.settle(seen, lease).await
    }

    /// The same gateways as [`Cluster::live_nodes`], but read-only: it neither runs a recovery nor updates the leaders.
    ///
    /// # Errors
    /// The `kafka_node` table cannot be queried.
    pub async fn running_nodes(&self, lease: Duration) -> Result<Vec<Node>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let rows = self.state.statements.running_nodes().bind(lease.as_secs_f64()).fetch_all(&mut *connection).await?;
        rows.iter().map(Node::read).collect()
    }

    /// Returns when every other live gateway has looked who is there since the last heartbeat of this
    /// one. Before that its clients would hear of more brokers here than there.
    ///
    /// # Errors
    /// As every statement.
    pub async fn seen_by_others(&self, instance: Uuid, lease: Duration) -> Result<(), StoreError> {
        // Not that of the heartbeats, which go on meanwhile.
        let mut connection = self.db.acquire_for_coordination().await?;
        let statements = &self.state.statements;
        let since: f64 = statements.clock().fetch_one(&mut *connection).await?.try_get("now")?;
        // Otherwise they would send the awaited heartbeat only at their next regular renewal.
        self.tell_others(&mut connection).await;
        let mut has_waited = false;
        loop {
            let unaware = statements.unaware_nodes().bind(instance).bind(lease.as_secs_f64()).bind(since);
            if !unaware.fetch_one(&mut *connection).await?.try_get::<bool, _>("has_unaware")? {
                // What Postgres has told them may still be on its way to them.
                if has_waited {
                    sleep(SEEN_ANSWER).await;
                }
                return Ok(());
            }
            has_waited = true;
            sleep(SEEN_LOOK).await;
        }
    }

    /// At the end of a gateway, so that the others need not wait for its lease time. The last one
    /// stays the leader, so that nothing has changed for clients when it comes back. What is known of the
    /// leaders is without it then. `false`: it was not registered, or its node id is another process's by now.
    ///
    /// # Errors
    /// As every statement.
    pub async fn remove_node(&self, node_id: i32, instance: Uuid) -> Result<bool, StoreError> {
        let mut connection = self.db.acquire_for_lease().await?;
        self.recovery.refresh(&mut connection).await?;
        let removed =
            self.state.statements.remove_node().bind(node_id).bind(instance).fetch_optional(&mut *connection).await?;
        if removed.is_some() {
            self.tell_others(&mut connection).await;
        }
        drop(connection);
        self.publish(&self.snapshot(Duration::ZERO).await?)?;
        Ok(removed.is_some())
    }

    /// Makes the other gateways renew their leases now, so that they see released or newly claimed slots.
    pub async fn announce_slots(&self) {
        // Without a connection, they see the change at their next renewal.
        if let Ok(mut connection) = self.db.acquire_for_lease().await {
            self.tell_others(&mut connection).await;
        }
    }

    /// That gateways came or went; who does not hear it sees it at its next heartbeat. Not in the transaction of the
    /// change, which would fail with it when the queue of NOTIFY is full.
    async fn tell_others(&self, connection: &mut PgConnection) {
        let channel = &self.state.channel;
        let notify = self.state.statements.notify().bind(channel.name()).bind(channel.nodes_changed_payload());
        if let Err(error) = notify.execute(connection).await {
            tracing::debug!(
                %error,
                "NOTIFY failed; other gateways will detect the membership change at their next heartbeat"
            );
        }
    }

    /// No gateway can send heartbeats while PostgreSQL restarts or fails over, so the leaders get half a lease to reconnect.
    /// Otherwise the first gateway to return would remove the others from Metadata and claim all coordinator slots.
    async fn extend_leaders(&self, lease: Duration) -> Result<ClusterSnapshot, StoreError> {
        let mut connection = self.db.acquire_for_lease().await?;
        self.state.statements.extend_leaders().bind(lease.as_secs_f64()).execute(&mut *connection).await?;
        drop(connection);
        self.snapshot(lease).await
    }

    async fn snapshot(&self, lease: Duration) -> Result<ClusterSnapshot, StoreError> {
        let mut connection = self.db.acquire_for_lease().await?;
        let nodes = |_| self.state.statements.nodes().bind(lease.as_secs_f64());
        ClusterSnapshot::read(&self.recovery.query(&mut connection, nodes).await?.1)
    }

    /// Makes a snapshot visible to clients.
    fn publish(&self, seen: &ClusterSnapshot) -> Result<(), StoreError> {
        self.recovery.acknowledge(seen.recovery_epoch, |acknowledged| {
            acknowledged.leader_epoch(seen.epoch);
            self.state.last_seen.note(seen);
        })
    }

    /// Makes the live gateways the leaders; returns them.
    async fn settle(&self, mut seen: ClusterSnapshot, lease: Duration) -> Result<Vec<Node>, StoreError> {
        for _ in 0..ROUNDS {
            self.publish(&seen)?;
            let Some(epoch) = seen.epoch_due(self.leader_epoch()) else { break };
            if self.write_leaders(&seen, epoch).await? {
                let leader_ids = node_ids(&seen.live);
                seen = ClusterSnapshot { epoch, leader_ids, leaders: seen.live.clone(), ..seen };
                self.publish(&seen)?;
                break;
            }
            seen = self.snapshot(lease).await?;
        }
        Ok(seen.live)
    }

    /// `false`: somebody else wrote since `seen`. Waits for the disk: an epoch that clients have
    /// seen must not come again with other leaders.
    async fn write_leaders(&self, seen: &ClusterSnapshot, epoch: i32) -> Result<bool, StoreError> {
        let mut connection = self.db.acquire_for_lease().await?;
        let written = self
            .state
            .statements
            .write_leaders()
            .bind(epoch)
            .bind(node_ids(&seen.live))
            .bind(seen.epoch)
            .bind(&seen.leader_ids)
            .bind(seen.recovery_epoch)
            .bind(fill_slots(&seen.slots, &node_ids(&seen.live)))
            .execute(&mut *connection)
            .await?
            .rows_affected();
        if written == 1 {
            self.tell_others(&mut connection).await;
        }
        Ok(written == 1)
    }
}
