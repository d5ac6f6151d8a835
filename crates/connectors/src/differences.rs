//! The warnings and the resync state that captures and sinks have in common (connectors.md section 6).

use std::time::Duration;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use store::{Connector, ConnectorError, ResyncPhase, ResyncProgress};
use tokio::time::Instant;
use tracing::{info, warn};

use crate::workers::Result;

/// The header of the records with which a resync removes a key that no longer identifies its row.
pub(crate) const RESYNC_HEADER: &[u8] = b"pgqueue.resync";
/// The row continues under another key or in another partition.
pub(crate) const MOVED: &[u8] = b"moved";
/// The key may have the columns of a former primary key.
pub(crate) const FORMER_KEY: &[u8] = b"former-key";

const SHORTEST_INSPECTION_INTERVAL: Duration = Duration::from_secs(1);
const LONGEST_INSPECTION_INTERVAL: Duration = Duration::from_secs(10);
const IDLE_TIME_PER_INSPECTION: u32 = 100;

/// The log end offsets when a topic's keys moved. A sink writes all earlier records before any later one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Barrier {
    pub(crate) topic_id: i64,
    pub(crate) ends: Vec<i64>,
}

/// Inspects a table with many partitions less often.
#[derive(Default)]
pub(crate) struct InspectionTimer {
    due: Option<Instant>,
    fastest: Option<Duration>,
}

/// A resync in progress.
pub(crate) struct Resync {
    pub(crate) progress: ResyncProgress,
    pub(crate) position: Position,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Position {
    pub(crate) capture: i64,
    /// Of the next chunk; `None` before the first.
    pub(crate) chunk: Option<Value>,
    /// The rows of the captured table.
    pub(crate) rows: i64,
    /// The rows that a sink's table has rejected.
    pub(crate) rejected: i64,
    /// The capture's record counter. An earlier release would advance it without settling the keys.
    pub(crate) records: Option<i64>,
    /// Every change that was committed before the start has been published.
    pub(crate) is_drained: bool,
    /// The unread offsets of each partition.
    pub(crate) unread: Vec<(i64, i64)>,
    /// The sum of the log start offsets.
    pub(crate) start: i64,
    /// The last key of the previous page, in hexadecimal.
    pub(crate) after: Option<(String, i64)>,
    /// The position of the first chunk with a difference.
    pub(crate) first_difference: Option<Value>,
    /// The rows that differ and are not published yet.
    pub(crate) unpublished: i64,
    pub(crate) has_moved_keys: bool,
    /// Deletes of former keys may have removed current rows from the copies.
    pub(crate) publishes_all: bool,
}

pub(crate) fn parse<T: DeserializeOwned>(stored: &Value, name: &str) -> Result<T> {
    T::deserialize(stored).map_err(|error| ConnectorError::Failed(format!("invalid {name}: {error}")))
}

/// The next batch stores the warning. A running resync may have passed the affected rows, so it starts again.
pub(crate) fn add_difference(connector: &mut Connector, kind: &str, reason: String) {
    warn!(connector = connector.name, "{reason}");
    connector.notes.differences.insert(kind.to_owned(), reason);
    if let Some(resync) = Resync::of(connector) {
        resync.restarted().store(connector);
    }
}

impl Barrier {
    pub(crate) fn end(&self, partition: i32) -> i64 {
        self.ends.get(partition as usize).copied().unwrap_or_default()
    }
}

impl InspectionTimer {
    pub(crate) fn is_due(&self) -> bool {
        self.due.is_none_or(|due| Instant::now() >= due)
    }

    pub(crate) fn expire(&mut self) {
        self.due = None;
    }

    /// The first inspection includes planning, so it does not set the interval.
    pub(crate) fn finish(&mut self, started: Instant) {
        let fastest = self.fastest.unwrap_or(Duration::MAX).min(started.elapsed());
        let cost = self.fastest.replace(fastest).map_or(Duration::ZERO, |_| fastest);
        let interval =
            (cost * IDLE_TIME_PER_INSPECTION).clamp(SHORTEST_INSPECTION_INTERVAL, LONGEST_INSPECTION_INTERVAL);
        self.due = Some(Instant::now() + interval);
    }
}

impl Resync {
    pub(crate) fn of(connector: &Connector) -> Option<Self> {
        let position = Position::deserialize(connector.notes.resync_position.as_ref()?).ok()?;
        Some(Self { progress: connector.notes.resync.clone()?, position })
    }

    pub(crate) fn restarted(self) -> Self {
        let ResyncProgress { dry_run, started_at, .. } = self.progress;
        Self {
            progress: ResyncProgress { dry_run, started_at, ..ResyncProgress::default() },
            position: Position { capture: self.position.capture, ..Position::default() },
        }
    }

    pub(crate) fn chunk_position(&self) -> Value {
        self.position.chunk.clone().unwrap_or(json!({}))
    }

    pub(crate) fn enter(&mut self, phase: ResyncPhase, total: Option<i64>) {
        (self.progress.phase, self.progress.checked, self.progress.total) = (phase, 0, total);
        (self.position.chunk, self.position.after) = (None, None);
    }

    /// Returns whether the copy is repaired.
    pub(crate) fn finish(&mut self, connector: &mut Connector) -> bool {
        let rows = self.position.rows;
        self.enter(if self.progress.error.is_some() { ResyncPhase::Failed } else { ResyncPhase::Done }, Some(rows));
        self.progress.checked = rows;
        let ResyncProgress { dry_run, missing, changed, extra, moved, ref error, .. } = self.progress;
        info!(connector = connector.name, dry_run, missing, changed, extra, moved, error, "resync finished");
        let is_repaired = !dry_run && error.is_none();
        if is_repaired {
            connector.notes.differences.clear();
        }
        is_repaired
    }

    pub(crate) fn store(self, connector: &mut Connector) {
        let is_running = !matches!(self.progress.phase, ResyncPhase::Done | ResyncPhase::Failed);
        connector.notes.resync_position = is_running.then(|| json!(self.position));
        connector.notes.resync = Some(self.progress);
    }
}
