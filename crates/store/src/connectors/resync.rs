//! The progress of a resync, and the keys that it has found in its topic (connectors.md section 6).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sqlx::{Row, postgres::PgRow};

use super::handle::{Connector, ConnectorError, Connectors};
use crate::{
    database::{Bind, Bound, PipelinedTransaction},
    error::StoreError,
};

/// The column `resync` of the view `connectors`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ResyncProgress {
    pub dry_run: bool,
    pub started_at: String,
    pub phase: ResyncPhase,
    /// The records, rows or keys of this phase.
    pub checked: i64,
    /// An estimate.
    pub total: Option<i64>,
    pub missing: i64,
    pub changed: i64,
    pub extra: i64,
    /// Rows that the topic has in another partition or under another form of their key.
    pub moved: i64,
    pub error: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResyncPhase {
    #[default]
    Waiting,
    ReadingTopic,
    Comparing,
    Deleting,
    Writing,
    CleaningUp,
    Done,
    Failed,
}

/// The identity of a row, and a hash of a record key with its partition.
pub type KeyId = (Vec<u8>, i64);

/// The newest record of one key in one partition.
#[derive(Debug, Clone)]
pub struct ResyncKey {
    pub status: KeyStatus,
    pub partition: i32,
    pub offset: i64,
    /// `None` for a tombstone.
    pub digest: Option<i64>,
    pub key: Vec<u8>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum KeyStatus {
    /// No row has matched the record so far.
    Unmatched = b'u',
    /// The row has another key or partition now.
    Moved = b'm',
    /// The row must be published.
    Differs = b'd',
    /// A change was published during the resync, so the topic is current.
    Settled = b's',
}

/// The changes of `kafka_resync_key` in one batch.
#[derive(Debug, Default)]
pub struct KeyChanges {
    /// `None` deletes the row.
    pub keys: BTreeMap<KeyId, Option<ResyncKey>>,
    /// Otherwise settled rows are kept.
    pub deletes_settled: bool,
}

fn read_key(row: &PgRow) -> Result<(KeyId, ResyncKey), sqlx::Error> {
    let status = row.try_get::<i8, _>("status")?.cast_unsigned();
    let statuses = [KeyStatus::Unmatched, KeyStatus::Moved, KeyStatus::Differs];
    let key = ResyncKey {
        status: statuses.into_iter().find(|known| *known as u8 == status).unwrap_or(KeyStatus::Settled),
        partition: row.try_get("partition_id")?,
        offset: row.try_get("record_offset")?,
        digest: row.try_get("digest")?,
        key: row.try_get("key")?,
    };
    Ok(((row.try_get("identity")?, row.try_get("place")?), key))
}

impl Connectors {
    /// # Errors
    /// If the query fails.
    pub async fn find_resync_keys(
        &self,
        capture: &Connector,
        identities: &[&[u8]],
    ) -> Result<BTreeMap<KeyId, ResyncKey>, StoreError> {
        let statement = self.statements.find_keys().bind(capture.id).bind(identities);
        let rows = statement.fetch_all(&mut *self.db.acquire_for_reads().await?).await?;
        Ok(rows.iter().map(read_key).collect::<Result<_, _>>()?)
    }

    /// Up to `limit` keys that follow `after`.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn list_resync_keys(
        &self,
        capture: &Connector,
        after: Option<&KeyId>,
        limit: usize,
    ) -> Result<BTreeMap<KeyId, ResyncKey>, StoreError> {
        let (identity, place) = after.map_or((&[][..], i64::MIN), |(identity, place)| (identity, *place));
        let statement = self.statements.list_keys().bind(capture.id).bind(identity).bind(place).bind(limit as i64);
        let rows = statement.fetch_all(&mut *self.db.acquire_for_reads().await?).await?;
        Ok(rows.iter().map(read_key).collect::<Result<_, _>>()?)
    }

    pub(super) fn push_key_changes(&self, transaction: &mut PipelinedTransaction<'_>, id: i64, changes: &KeyChanges) {
        let statement = |statement, ids: Vec<&KeyId>| {
            let (identities, places): (Vec<&[u8]>, Vec<i64>) = ids.into_iter().map(|id| (&id.0[..], id.1)).unzip();
            Bound::new(statement).bind(id).bind(identities).bind(places)
        };
        let (ids, keys): (Vec<_>, Vec<_>) =
            changes.keys.iter().filter_map(|(id, key)| Some((id, key.as_ref()?))).unzip();
        if !keys.is_empty() {
            let store = statement(self.statements.store_keys(), ids)
                .bind(Vec::from_iter(keys.iter().map(|key| (key.status as u8).cast_signed())))
                .bind(Vec::from_iter(keys.iter().map(|key| key.partition)))
                .bind(Vec::from_iter(keys.iter().map(|key| key.offset)))
                .bind(Vec::from_iter(keys.iter().map(|key| key.digest)))
                .bind(Vec::from_iter(keys.iter().map(|key| &key.key[..])));
            transaction.push(store);
        }
        let deleted = Vec::from_iter(changes.keys.iter().filter(|(_, key)| key.is_none()).map(|(id, _)| id));
        if !deleted.is_empty() {
            transaction.push(statement(self.statements.delete_keys(), deleted).bind(changes.deletes_settled));
        }
    }

    /// The result of `kafka_compare_rows` on the connector's table.
    ///
    /// # Errors
    /// If the connector's role cannot read the table now, or a value does not fit its column.
    pub async fn compare_rows(
        &self,
        connector: &Connector,
        rows: Value,
    ) -> Result<Vec<Option<String>>, ConnectorError> {
        let request = json!({"table": connector.table_id, "compare": rows}).to_string();
        self.read_as_creator(connector.id, request.as_bytes()).await
    }
}
