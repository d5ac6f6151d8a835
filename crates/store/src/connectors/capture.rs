//! Reads staged changes and snapshot chunks, and moves them to the outbox (connectors.md sections 2 and 3).

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use sqlx::{Row, postgres::PgRow};
use uuid::Uuid;

use super::{
    handle::{Connector, ConnectorError, Connectors},
    resync::KeyChanges,
    transaction::{OutgoingRecord, Progress, only_row},
};
use crate::{
    cursor::{ChangeCursor, ReadState},
    database::{Bind, Bound},
    error::StoreError,
};

/// The limits of one read of changes, and of one chunk.
const MAX_ROWS: usize = 2_000;
const MAX_BYTES: i64 = 2 << 20;

/// An empty read that takes this long has passed many uncommitted changes.
const SLOW_READ: Duration = Duration::from_millis(10);

#[derive(Debug, Clone, Default)]
pub struct Change {
    /// 0 for a row of a chunk.
    pub id: i64,
    pub transaction_id: i64,
    pub changed_at_us: i64,
    /// `c`, `u`, `d`, `r` or `t`.
    pub operation: u8,
    /// The rows are cut off or missing because of their size.
    pub is_partial: bool,
    /// A hash or JSON; see [`Connectors::resolve_layout`].
    pub layout: String,
    /// In PostgreSQL's text format of a composite value.
    pub old_row: Option<String>,
    pub new_row: Option<String>,
    pub error: Option<String>,
}

#[derive(Debug, Default)]
pub struct Changes {
    pub changes: Vec<Change>,
    /// The last ID, if later changes may have been left out.
    pub cut_at: Option<i64>,
    state: ReadState,
}

/// Consecutive rows of a table, by primary key.
#[derive(Debug)]
pub struct Chunk {
    pub layout: String,
    /// Without their layout.
    pub rows: Vec<Change>,
    pub progress: SnapshotProgress,
}

#[derive(Debug, Clone)]
pub struct SnapshotProgress {
    /// `None` after the last chunk.
    pub next_position: Option<Value>,
    rows: i64,
}

/// The outcome of one read, which commits atomically.
#[derive(Debug, Default)]
pub struct Publication {
    pub topic_id: i64,
    pub records: Vec<OutgoingRecord>,
    /// The IDs of the changes to delete.
    pub published: Vec<i64>,
    /// The IDs and errors of the changes that cannot be published.
    pub failed: Vec<(i64, String)>,
    /// The rows of the chunk that cannot be published, with their layout and error.
    pub failed_rows: Vec<Change>,
    pub snapshot: Option<SnapshotProgress>,
    pub warning: Option<String>,
    pub resync_keys: KeyChanges,
    pub repair: Option<Repair>,
}

/// The end of a resync, which has published every missing row.
#[derive(Debug, Clone, Copy)]
pub struct Repair {
    /// The sum of the log start offsets when it began.
    pub start: i64,
    /// The topic may have lacked the keys of deleted rows.
    pub may_lack_deletes: bool,
}

impl Changes {
    /// No change had a higher ID during the read.
    pub fn last_id(&self) -> i64 {
        self.state.last_drawn
    }
}

impl Connector {
    /// The highest ID that a change from before the running snapshot can have.
    pub fn last_change_before_snapshot(&self) -> i64 {
        self.snapshot_position.as_ref().and_then(|position| position["last_earlier_change"].as_i64()).unwrap_or(0)
    }
}

impl SnapshotProgress {
    pub fn is_finished(&self) -> bool {
        self.next_position.is_none()
    }
}

impl Change {
    fn read(row: &PgRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            id: row.try_get("id")?,
            transaction_id: row.try_get("transaction_id")?,
            changed_at_us: row.try_get("changed_at_us")?,
            operation: row.try_get::<i8, _>("operation")?.cast_unsigned(),
            is_partial: row.try_get("is_partial")?,
            layout: row.try_get::<Option<_>, _>("layout")?.unwrap_or_default(),
            old_row: row.try_get("old_row")?,
            new_row: row.try_get("new_row")?,
            error: row.try_get("error")?,
        })
    }
}

impl Connectors {
    /// Stores the table's current OID and name. A dump changes the first and a rename the second.
    ///
    /// # Errors
    /// If the statement fails.
    pub async fn track_table(&self, connector: &Connector) -> Result<(), StoreError> {
        let statement = self.statements.track_table().bind(connector.id);
        statement.execute(&mut *self.db.acquire_for_coordination().await?).await?;
        Ok(())
    }

    /// The next committed changes. Rows above `max_row_bytes` are partial.
    ///
    /// # Errors
    /// [`ConnectorError::Changed`], or if the query fails.
    pub async fn read_changes(
        &self,
        connector: &Connector,
        cursor: &mut ChangeCursor,
        max_row_bytes: i64,
    ) -> Result<Changes, ConnectorError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let statement = self.statements.read_changes().bind(connector.id).bind(cursor.after_id);
        let statement = statement.bind(Vec::from_iter(cursor.open.keys())).bind(Vec::from_iter(cursor.open.values()));
        let statement = statement.bind(MAX_ROWS as i64).bind(MAX_BYTES).bind(max_row_bytes);
        let started = Instant::now();
        let rows = statement.fetch_all(&mut *connection).await?;
        let (first, rows) = rows.split_first().ok_or(sqlx::Error::RowNotFound)?;
        self.recovery.verify(connector.recovery_epoch, Some(first)).map_err(|_| ConnectorError::Changed)?;
        if first.try_get::<Option<Uuid>, _>("version")? != Some(connector.version) {
            return Err(ConnectorError::Changed);
        }
        let state = ReadState::new(first.try_get("snapshot")?, first.try_get("last_drawn")?);
        let state =
            state.ok_or_else(|| StoreError::Corrupt("cannot parse the result of pg_current_snapshot".into()))?;
        if rows.is_empty() && started.elapsed() > SLOW_READ {
            let row = self.statements.new_transaction_id().fetch_one(&mut *connection).await?;
            cursor.advance(&state, None, row.try_get("transaction_id")?);
        } else if rows.is_empty() {
            cursor.remove_ended(&state);
        }
        let bytes = rows.iter().map(|row| row.try_get::<i64, _>("bytes")).sum::<Result<i64, _>>()?;
        let changes = rows.iter().map(Change::read).collect::<Result<Vec<_>, _>>()?;
        let cut_at = changes.last().map(|last| last.id).filter(|_| changes.len() == MAX_ROWS || bytes >= MAX_BYTES);
        Ok(Changes { changes, cut_at, state })
    }

    /// The hash and the JSON of a change's layout. A new layout is stored, so that sinks find it by its hash.
    ///
    /// # Errors
    /// If the layout of a hash was deleted, or a statement fails.
    pub async fn resolve_layout(
        &self,
        connector: &Connector,
        staged: &str,
    ) -> Result<(String, String), ConnectorError> {
        if !staged.starts_with('{') {
            let missing = || ConnectorError::Failed(format!("layout {staged} was deleted from kafka_table_layout"));
            return Ok((staged.to_owned(), self.find_layout(staged).await?.ok_or_else(missing)?));
        }
        let mut connection = self.db.acquire_for_coordination().await?;
        let row = self.statements.store_layout().bind(staged).bind(connector.id).fetch_one(&mut *connection).await?;
        Ok((row.try_get("hash")?, row.try_get("layout")?))
    }

    /// The next chunk of the snapshot, or `None` if there is none to read.
    ///
    /// # Errors
    /// If the connector's role cannot read the table now.
    pub async fn read_chunk(&self, connector: &Connector, max_row_bytes: i64) -> Result<Option<Chunk>, ConnectorError> {
        match &connector.snapshot_position {
            Some(position) => self.read_chunk_at(connector, position, max_row_bytes).await,
            None => Ok(None),
        }
    }

    /// A chunk of the connector's table, or `None` if the table does not exist. An empty object is the first position.
    ///
    /// # Errors
    /// If the connector's role cannot read the table now.
    pub async fn read_chunk_at(
        &self,
        connector: &Connector,
        position: &Value,
        max_row_bytes: i64,
    ) -> Result<Option<Chunk>, ConnectorError> {
        let Some(table) = connector.table_id else { return Ok(None) };
        let request = json!({
            "table": table, "position": position, "max_rows": MAX_ROWS, "max_bytes": MAX_BYTES, "max_row_bytes": max_row_bytes,
        });
        let mut texts = self.read_as_creator(connector.id, request.to_string().as_bytes()).await?.into_iter();
        let layout = texts.next().flatten().unwrap_or_default();
        let next_position = texts.next().flatten().map(|text| serde_json::from_str(&text)).transpose();
        let next_position = next_position.map_err(|error| StoreError::Corrupt(error.to_string()))?;
        let rows = Vec::from_iter(texts.flatten().map(|mut text| {
            let is_partial = text.starts_with('!');
            text.drain(..usize::from(is_partial));
            Change { operation: b'r', is_partial, new_row: Some(text), ..Change::default() }
        }));
        Ok(Some(Chunk { layout, progress: SnapshotProgress { next_position, rows: rows.len() as i64 }, rows }))
    }

    /// Commits the outcome of `read`, and advances the cursor past it.
    ///
    /// # Errors
    /// [`StoreError::Contended`] if the connector has changed. After any error, load it again and use a new cursor.
    pub async fn publish(
        &self,
        connector: &mut Connector,
        cursor: &mut ChangeCursor,
        read: &Changes,
        publication: Publication,
    ) -> Result<(), StoreError> {
        let _permit = self.capture_permits.acquire().await;
        let transaction_id = self.commit_publication(connector, publication).await?;
        cursor.advance(&read.state, read.cut_at, transaction_id);
        Ok(())
    }

    /// Moves published records from the outbox to the log. The outbox task retries and reports a failure.
    pub async fn append_published(&self) {
        let _permit = self.append_permit.acquire().await;
        if let Ok(partitions) = self.log.append_sent().await {
            let _ = self.log.settled(&partitions).await;
        }
    }

    /// Returns the ID of the transaction.
    async fn commit_publication(&self, connector: &mut Connector, publication: Publication) -> Result<i64, StoreError> {
        let Publication { topic_id, records, published, failed, failed_rows, snapshot, warning, resync_keys, repair } =
            publication;
        let count = records.len();
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let mut transaction = self.db.begin_pipelined(&mut connection).await?;
        let progress = Progress { records: records.len(), dead_letters: 0, warning: warning.as_deref() };
        // The first records are counted in the row itself, where SQL checks whether there are any.
        let is_plain = connector.records > 0
            && (connector.notes == connector.stored_notes && connector.notes.resync_position.is_none())
            && (failed.is_empty() && failed_rows.is_empty() && warning.is_none() && repair.is_none())
            && (snapshot.is_none() && connector.snapshot_position.is_none());
        let (advance, version) = if is_plain {
            self.count_published(connector, count)
        } else {
            self.advance(connector, &progress, encoding)
        };
        let ticket = transaction.push(advance);
        let statement = |statement| Bound::new(statement).bind(connector.id);
        if !published.is_empty() {
            transaction.push(statement(self.statements.delete_changes()).bind(published));
        }
        if !records.is_empty() {
            transaction.push(self.send(topic_id, &records, encoding));
        }
        drop(records);
        if !failed.is_empty() {
            let errors = encoding.all_stored(failed.iter().map(|(_, error)| error.as_str()));
            let ids = Vec::from_iter(failed.iter().map(|(id, _)| *id));
            transaction.push(statement(self.statements.hold_changes()).bind(ids).bind(errors));
        }
        if let Some(first) = failed_rows.first() {
            let hold = statement(self.statements.hold_rows())
                .bind(&first.layout)
                .bind(Vec::from_iter(failed_rows.iter().map(|row| row.new_row.as_deref())))
                .bind(Vec::from_iter(failed_rows.iter().map(|row| row.is_partial)))
                .bind(encoding.all_stored(failed_rows.iter().map(|row| row.error.as_deref().unwrap_or_default())));
            transaction.push(hold);
        }
        if let Some(SnapshotProgress { next_position, rows }) = &snapshot {
            let position = next_position.as_ref().map(Value::to_string);
            transaction.push(statement(self.statements.advance_snapshot()).bind(position).bind(rows));
        }
        self.push_key_changes(&mut transaction, connector.id, &resync_keys);
        if let Some(Repair { start, may_lack_deletes }) = repair {
            transaction.push(statement(self.statements.complete_sinks()).bind(start).bind(may_lack_deletes));
        }
        let results = transaction.commit().await?;
        connector.set_committed(version, count);
        connector.warning = warning.or(connector.warning.take());
        if let Some(SnapshotProgress { next_position, rows }) = snapshot {
            connector.snapshot_rows = next_position.as_ref().and(connector.snapshot_rows).map(|before| before + rows);
            connector.snapshot_position = next_position;
        }
        Ok(only_row(&results, ticket)?.try_get("transaction_id")?)
    }

    /// Deletes a removed capture, unless it still has changes.
    /// Returns false while DDL is suspended.
    ///
    /// # Errors
    /// If the statement fails.
    pub async fn finish_removal(&self, connector: &Connector) -> Result<bool, StoreError> {
        let statement = self.statements.finish_removal().bind(connector.id).bind(connector.version);
        let row = statement.fetch_one(&mut *self.db.acquire_for_coordination().await?).await?;
        Ok(!row.try_get::<bool, _>("is_suspended")?)
    }
}
