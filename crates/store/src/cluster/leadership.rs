//! Who is there and who leads, as this gateway saw it last.

use std::{collections::BTreeMap, sync::Arc};

use sqlx::{Row, postgres::PgRow, types::Json};
use tokio::sync::watch;
use uuid::Uuid;

use crate::error::StoreError;

/// A gateway as clients are to reach it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// ≥ 0
    pub node_id: i32,
    /// Of its first listener.
    pub host: String,
    /// 1..=65535
    pub port: i32,
    /// The address of each listener, by name, as `HOST:PORT`.
    pub listeners: BTreeMap<String, String>,
    pub rack: Option<String>,
    /// Of the process: another one with each start.
    pub instance: Uuid,
    /// `None` for a gateway before 0.32, which does not register its version.
    pub version: Option<String>,
}

impl Node {
    pub(super) fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self {
            node_id: row.try_get("node_id")?,
            host: row.try_get("host")?,
            port: row.try_get("port")?,
            listeners: row.try_get::<Json<_>, _>("listeners")?.0,
            rack: row.try_get("rack")?,
            instance: row.try_get("instance")?,
            version: row.try_get("version")?,
        })
    }
}

/// Who leads partitions. The same epoch means the same node ids, whichever gateway is asked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Leadership {
    /// Leader epoch of every partition, ≥ 0. It never goes back.
    pub epoch: i32,
    /// By node id; at least one.
    pub leaders: Vec<Node>,
    /// The IDs of the leaders, and of former leaders whose slots are vacant (storage.md D12).
    pub slots: Vec<i32>,
}

/// What this gateway knows of it.
pub(super) struct LastSeen {
    leadership: watch::Sender<Option<Arc<Leadership>>>,
    /// One question at a time.
    pub(super) asking: tokio::sync::Mutex<()>,
}

impl Default for LastSeen {
    fn default() -> Self {
        Self { leadership: watch::Sender::new(None), asking: tokio::sync::Mutex::default() }
    }
}

impl LastSeen {
    pub(super) fn leadership(&self) -> Option<Arc<Leadership>> {
        self.leadership.borrow().clone()
    }

    pub(super) fn watch(&self) -> watch::Receiver<Option<Arc<Leadership>>> {
        self.leadership.subscribe()
    }

    /// −1 while it is not known.
    pub(super) fn epoch(&self) -> i32 {
        self.leadership.borrow().as_ref().map_or(-1, |leadership| leadership.epoch)
    }

    pub(super) fn raise_epoch(&self, epoch: i32) {
        self.leadership.send_modify(|known| {
            if let Some(known) = known.as_mut().filter(|known| known.epoch < epoch) {
                Arc::make_mut(known).epoch = epoch;
            }
        });
    }

    /// Without the address of a leader it is not worth telling; it is about to be replaced then.
    pub(super) fn note(&self, seen: &ClusterSnapshot) {
        if seen.leaders.is_empty() || node_ids(&seen.leaders) != seen.leader_ids {
            return;
        }
        // An older gateway changes the leaders without the slots.
        let slots = fill_slots(&seen.slots, &seen.leader_ids);
        let new = Leadership { epoch: seen.epoch, leaders: seen.leaders.clone(), slots };
        self.leadership.send_if_modified(|known| {
            let is_news = known.as_ref().is_none_or(|known| **known != new && known.epoch <= new.epoch);
            if is_news {
                *known = Some(Arc::new(new));
            }
            is_news
        });
    }
}

/// What one statement saw.
pub(super) struct ClusterSnapshot {
    pub(super) recovery_epoch: i32,
    pub(super) live: Vec<Node>,
    pub(super) epoch: i32,
    pub(super) leader_ids: Vec<i32>,
    pub(super) slots: Vec<i32>,
    /// Those leaders whose address is known.
    pub(super) leaders: Vec<Node>,
}

impl ClusterSnapshot {
    pub(super) fn read(rows: &[PgRow]) -> Result<Self, StoreError> {
        let first = rows
            .first()
            .ok_or_else(|| StoreError::Corrupt("the kafka_cluster table is empty; restore it from a backup".into()))?;
        let leader_ids: Vec<i32> = first.try_get("leaders")?;
        let mut seen = Self {
            recovery_epoch: first.try_get("recovery_epoch")?,
            epoch: first.try_get("leader_epoch")?,
            leader_ids,
            slots: first.try_get("leader_slots")?,
            live: Vec::new(),
            leaders: Vec::new(),
        };
        for row in rows {
            let Some(node_id) = row.try_get("node_id")? else { continue };
            let node = Node::read(row)?;
            if seen.leader_ids.contains(&node_id) {
                seen.leaders.push(node.clone());
            }
            if row.try_get("is_live")? {
                seen.live.push(node);
            }
        }
        Ok(seen)
    }

    /// The epoch to write, if the leaders are not as they should be. It is also raised where Postgres
    /// has lost what this gateway has told its clients (`told`), as after a failover to an asynchronous
    /// standby.
    pub(super) fn epoch_due(&self, told: i32) -> Option<i32> {
        let is_right = node_ids(&self.live) == self.leader_ids && self.epoch >= told;
        if is_right || self.live.is_empty() {
            return None;
        }
        let is_first = self.leader_ids.is_empty() && self.epoch > told;
        Some(if is_first { self.epoch } else { self.epoch.max(told).saturating_add(1) })
    }
}

pub(super) fn node_ids(nodes: &[Node]) -> Vec<i32> {
    nodes.iter().map(|node| node.node_id).collect()
}

/// Gives each leader without a slot the first vacant slot, or else a new one.
pub(super) fn fill_slots(stored: &[i32], leaders: &[i32]) -> Vec<i32> {
    let mut joining = leaders.iter().copied().filter(|id| !stored.contains(id));
    let mut slots: Vec<i32> =
        stored.iter().map(|id| if leaders.contains(id) { *id } else { joining.next().unwrap_or(*id) }).collect();
    slots.extend(joining);
    slots
}
