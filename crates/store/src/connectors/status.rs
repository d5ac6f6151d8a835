//! Lists connectors, and pauses, resumes, resyncs and removes them.

use serde::Serialize;
use serde_json::Value;
use sqlx::{Row, postgres::PgRow, types::Json};

use super::{handle::Connectors, resync::ResyncProgress};
use crate::error::StoreError;

/// A row of the view `connectors` (docs/connectors.md).
#[derive(Debug, Clone, Default, Serialize)]
pub struct ConnectorStatus {
    pub name: String,
    /// `capture` or `sink`.
    pub kind: String,
    pub table: String,
    pub topic: String,
    /// `running`, `snapshot`, `resync`, `paused`, `failed` or `removing`.
    pub state: String,
    /// A capture's unpublished changes, counted up to a million, or a sink's lag.
    pub backlog: i64,
    /// The age of the oldest change or record in the backlog.
    pub backlog_seconds: Option<f64>,
    pub records: i64,
    pub held: i64,
    pub dead_letters: i64,
    pub snapshot_rows: Option<i64>,
    pub snapshot_estimate: Option<i64>,
    pub error: Option<String>,
    pub warning: Option<String>,
    pub role: Option<String>,
    pub options: Value,
    pub resync: Option<ResyncProgress>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectorCommand {
    Pause,
    Resume { skip_failed: bool },
    Resync { dry_run: bool },
    Remove { discard_backlog: bool },
}

impl ConnectorStatus {
    fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self {
            name: row.try_get("name")?,
            kind: row.try_get("kind")?,
            table: row.try_get("table")?,
            topic: row.try_get("topic")?,
            state: row.try_get("state")?,
            backlog: row.try_get("backlog")?,
            backlog_seconds: row.try_get("backlog_seconds")?,
            records: row.try_get("records")?,
            held: row.try_get("held")?,
            dead_letters: row.try_get("dead_letters")?,
            snapshot_rows: row.try_get("snapshot_rows")?,
            snapshot_estimate: row.try_get("snapshot_estimate")?,
            error: row.try_get("error")?,
            warning: row.try_get("warning")?,
            role: row.try_get("role")?,
            options: row.try_get("options")?,
            resync: row.try_get::<Option<Json<_>>, _>("resync")?.map(|json| json.0),
        })
    }
}

impl Connectors {
    /// Sorted by name.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn statuses(&self) -> Result<Vec<ConnectorStatus>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        // The view names every time partition, which is costly to plan and to lock.
        if self.statements.any().fetch_optional(&mut *connection).await?.is_none() {
            return Ok(Vec::new());
        }
        self.statements.statuses().fetch_all(&mut *connection).await?.iter().map(ConnectorStatus::read).collect()
    }

    /// Returns the result of the command's SQL function, or `None` if the connector does not exist.
    ///
    /// # Errors
    /// [`StoreError::Contended`] if a capture's table stays locked, which keeps its triggers from being dropped.
    pub async fn command(&self, name: &str, command: ConnectorCommand) -> Result<Option<bool>, StoreError> {
        let (verb, flag) = match command {
            ConnectorCommand::Pause => ("pause", false),
            ConnectorCommand::Resume { skip_failed } => ("resume", skip_failed),
            ConnectorCommand::Resync { dry_run } => ("resync", dry_run),
            ConnectorCommand::Remove { discard_backlog } => ("remove", discard_backlog),
        };
        let mut connection = self.db.acquire_for_coordination().await?;
        let name = self.db.encoding(&mut connection).await?.stored(name);
        let row = self.statements.command().bind(name).bind(verb).bind(flag).fetch_optional(&mut *connection).await?;
        Ok(row.map(|row| row.try_get("result")).transpose()?)
    }
}
