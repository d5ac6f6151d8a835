//! The stored definition of a connector.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sqlx::{Row, types::Json};
use tokio::sync::Semaphore;
use uuid::Uuid;

use super::{resync::ResyncProgress, statements::ConnectorStatements, triggers::TriggerStatements};
use crate::{database::Database, error::StoreError, log::Log, recovery::Recovery};

/// Reads and changes the state of captures and sinks.
pub struct Connectors {
    pub(super) db: Database,
    pub(super) log: Log,
    pub(super) recovery: Recovery,
    pub(super) statements: ConnectorStatements,
    pub(super) trigger_statements: TriggerStatements,
    /// Limit the connections that batches take from groups. Captures have their own, because a sink can wait for locks.
    pub(super) capture_permits: Semaphore,
    pub(super) creator_permits: Semaphore,
    /// PostgreSQL lets only one session drain the outbox.
    pub(super) append_permit: Semaphore,
}

/// A connector as of its last batch. Its batches fail with [`ConnectorError::Changed`] once it is out of date.
#[derive(Debug, Clone)]
pub struct Connector {
    pub id: i64,
    pub name: String,
    pub is_sink: bool,
    pub topic: String,
    pub database: String,
    /// The arguments of the SQL function.
    pub options: Value,
    pub is_paused: bool,
    pub is_removed: bool,
    /// Why the connector's role may not run it.
    pub denial: Option<String>,
    pub error: Option<String>,
    pub warning: Option<String>,
    /// The rows that a snapshot in progress has read.
    pub snapshot_rows: Option<i64>,
    /// The records that it has published or written.
    pub records: i64,
    /// The next batch stores any change.
    pub notes: Notes,
    pub(super) stored_notes: Notes,
    pub(super) snapshot_position: Option<Value>,
    pub(super) table_id: Option<i64>,
    pub(super) version: Uuid,
    pub(super) recovery_epoch: i32,
}

/// The columns in which a connector records how its copy relates to the source (connectors.md section 6).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Notes {
    pub state: Value,
    /// The reasons why the copy may differ, by their kind.
    pub differences: BTreeMap<String, String>,
    pub resync: Option<ResyncProgress>,
    /// `None` unless a resync is in progress.
    pub resync_position: Option<Value>,
}

#[derive(Debug, thiserror::Error)]
pub enum ConnectorError {
    /// A command, another gateway or a recovery has intervened. Load the connector again.
    #[error("the connector has changed")]
    Changed,
    /// The table rejects a row of the batch. `is_conflict`: because of other rows. `is_reference`: through a foreign key.
    #[error("{reason}")]
    Row { reason: String, is_conflict: bool, is_reference: bool },
    /// The connector cannot continue until the cause is removed.
    #[error("{0}")]
    Failed(String),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<sqlx::Error> for ConnectorError {
    fn from(error: sqlx::Error) -> Self {
        Self::Store(error.into())
    }
}

impl Connectors {
    pub(crate) fn new(db: Database, log: Log, recovery: Recovery) -> Self {
        let permits = || Semaphore::new((db.config().postgres.db_max_connections as usize / 8).max(1));
        let statements = ConnectorStatements::new(db.tables());
        let append_permit = Semaphore::new(1);
        Self {
            capture_permits: permits(),
            creator_permits: permits(),
            append_permit,
            statements,
            trigger_statements: TriggerStatements::new(db.tables()),
            db,
            log,
            recovery,
        }
    }

    /// The ID and the name of each capture, and of each sink that is not paused.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn active(&self) -> Result<Vec<(i64, String)>, StoreError> {
        let rows = self.statements.active().fetch_all(&mut *self.db.acquire_for_reads().await?).await?;
        rows.iter().map(|row| Ok((row.try_get("id")?, row.try_get("name")?))).collect()
    }

    /// `None` if the connector was removed.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn load(&self, id: i64) -> Result<Option<Connector>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let (recovery_epoch, rows) = self.recovery.query(&mut connection, |_| self.statements.load().bind(id)).await?;
        let Some(row) = rows.first() else { return Ok(None) };
        let snapshot_position: Option<Value> = row.try_get("snapshot_position")?;
        let Json::<Notes>(notes) = row.try_get("notes")?;
        Ok(Some(Connector {
            id,
            name: row.try_get("name")?,
            is_sink: row.try_get::<&str, _>("kind")? == "sink",
            topic: row.try_get("topic")?,
            database: row.try_get("database")?,
            options: row.try_get("options")?,
            is_paused: row.try_get("is_paused")?,
            is_removed: row.try_get("is_removed")?,
            denial: row.try_get("denial")?,
            error: row.try_get("error")?,
            warning: row.try_get("warning")?,
            snapshot_rows: row.try_get::<Option<i64>, _>("snapshot_rows")?.filter(|_| snapshot_position.is_some()),
            records: row.try_get("records")?,
            stored_notes: notes.clone(),
            notes,
            snapshot_position,
            table_id: row.try_get("table_id")?,
            version: row.try_get("version")?,
            recovery_epoch,
        }))
    }

    /// Stores why the connector does not continue, and the offsets at which partitions of a sink have stopped.
    ///
    /// # Errors
    /// If the statement fails.
    pub async fn report(
        &self,
        connector: &mut Connector,
        error: Option<String>,
        stopped_at: &BTreeMap<i32, i64>,
    ) -> Result<(), StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let statement = self.statements.report().bind(connector.id).bind(connector.version);
        let statement = statement.bind(error.as_deref().map(|error| encoding.stored(error)));
        statement.bind(serde_json::to_string(stopped_at).ok()).execute(&mut *connection).await?;
        connector.error = error;
        Ok(())
    }

    /// The JSON of the table layout with this hash.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn find_layout(&self, hash: &str) -> Result<Option<String>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let row = self.statements.find_layout().bind(hash).fetch_optional(&mut *connection).await?;
        Ok(row.map(|row| row.try_get("layout")).transpose()?)
    }
}
