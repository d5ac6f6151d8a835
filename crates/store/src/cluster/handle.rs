use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicI32},
    },
    time::Duration,
};

use tokio::sync::OnceCell;

use super::{channel::Channel, leadership::LastSeen, statements::ClusterStatements};
use crate::{database::Database, recovery::Recovery};

/// Gateways, their leadership and coordinator slots; cheap to clone.
#[derive(Clone)]
pub struct Cluster {
    pub(super) db: Database,
    pub(super) recovery: Recovery,
    pub(super) state: Arc<State>,
}

pub(super) struct State {
    pub(super) last_seen: LastSeen,
    /// The recovery epoch of this process's last heartbeat; -1 before the first.
    pub(super) heartbeat_epoch: AtomicI32,
    pub(super) has_connectors: AtomicBool,
    pub(super) channel: Channel,
    pub(super) cluster_id: OnceCell<String>,
    pub(super) statements: ClusterStatements,
}

impl Cluster {
    pub(crate) fn new(db: Database, recovery: Recovery) -> Cluster {
        let channel = Channel::new(db.tables());
        let state = State {
            last_seen: LastSeen::default(),
            heartbeat_epoch: AtomicI32::new(-1),
            has_connectors: AtomicBool::new(false),
            channel,
            cluster_id: OnceCell::new(),
            statements: ClusterStatements::new(db.tables()),
        };
        Cluster { db, recovery, state: Arc::new(state) }
    }

    /// A function that applies the leader epoch of a recovery without waiting for the next heartbeat.
    pub(crate) fn epoch_listener(&self) -> impl Fn(i32) + Send + Sync + use<> {
        let state = Arc::clone(&self.state);
        move |epoch| {
            state.last_seen.raise_epoch(epoch);
            state.channel.note_nodes_changed();
        }
    }

    /// Whether most hosts in the database URL are standbys that have replayed nothing for `period`. No gateway has written
    /// to their primary in that time.
    #[must_use]
    pub fn is_replication_stalled(&self, period: Duration) -> bool {
        self.db.is_replication_stalled(period)
    }

    /// The channel on which gateways send each other hints.
    pub(crate) fn channel(&self) -> &Channel {
        &self.state.channel
    }
}
