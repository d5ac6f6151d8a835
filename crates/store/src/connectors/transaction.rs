//! The statements that the batches of captures and sinks have in common.

use serde_json::json;
use sqlx::{Row, postgres::PgRow};
use uuid::Uuid;

use super::handle::{Connector, ConnectorError, Connectors};
use crate::{
    database::{Bind, Bound, Encoding, PipelinedTransaction, Results, Statement, Ticket},
    error::{CreatorFault, StoreError, creator_fault},
    record::encode_headers,
};

/// A record for the outbox.
#[derive(Debug, Clone, Default)]
pub struct OutgoingRecord {
    pub partition: i32,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// The counters and the warning of a batch.
#[derive(Default)]
pub(super) struct Progress<'p> {
    pub(super) records: usize,
    pub(super) dead_letters: usize,
    pub(super) warning: Option<&'p str>,
}

impl Connector {
    /// After the commit of a batch.
    pub(super) fn set_committed(&mut self, version: Uuid, records: usize) {
        self.version = version;
        self.records += records as i64;
        if self.notes != self.stored_notes {
            self.stored_notes = self.notes.clone();
        }
    }
}

impl Connectors {
    /// Commits the connector's notes if they have changed.
    ///
    /// # Errors
    /// [`StoreError::Contended`] if the connector has changed. After any error, load it again.
    pub async fn save_notes(&self, connector: &mut Connector) -> Result<(), StoreError> {
        if connector.notes == connector.stored_notes {
            return Ok(());
        }
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let mut transaction = self.db.begin_pipelined(&mut connection).await?;
        let (advance, version) = self.advance(connector, &Progress::default(), encoding);
        transaction.push(advance);
        transaction.commit().await?;
        connector.set_committed(version, 0);
        Ok(())
    }

    /// Calls the connector's own function in a transaction that is rolled back.
    pub(super) async fn read_as_creator(&self, id: i64, request: &[u8]) -> Result<Vec<Option<String>>, ConnectorError> {
        let _permit = self.creator_permits.acquire().await;
        let mut connection = self.db.acquire_for_coordination().await?;
        let mut transaction = self.db.begin_pipelined(&mut connection).await?;
        let ticket = self.push_as_creator(&mut transaction, id, request);
        let results = transaction.flush().await;
        let rolled_back = transaction.rollback().await;
        let results = results.inspect_err(|_| connection.close_on_drop()).map_err(StoreError::from)?;
        rolled_back?;
        creator_result(&results, ticket)
    }

    /// The first statement of a batch, and the connector's version if the batch commits.
    pub(super) fn advance(&self, connector: &Connector, progress: &Progress<'_>, encoding: Encoding) -> (Bound, Uuid) {
        let version = Uuid::new_v4();
        let statement = Self::fenced(self.statements.advance(), connector, progress.records)
            .bind(version)
            .bind(progress.dead_letters as i64)
            .bind(progress.warning.map(|warning| encoding.stored(warning)))
            .bind((connector.notes != connector.stored_notes).then(|| json!(connector.notes).to_string()));
        (statement, version)
    }

    /// Replaces [`Connectors::advance`] for a batch that only publishes and deletes staged changes. The deletion fences it.
    pub(super) fn count_published(&self, connector: &Connector, records: usize) -> (Bound, Uuid) {
        (Self::fenced(self.statements.count_published(), connector, records), connector.version)
    }

    fn fenced(statement: Statement<'static>, connector: &Connector, records: usize) -> Bound {
        let statement = Bound::new(statement).bind(connector.id).bind(connector.version);
        statement.bind(connector.recovery_epoch).bind(records as i64)
    }

    pub(super) fn send(&self, topic_id: i64, records: &[OutgoingRecord], encoding: Encoding) -> Bound {
        let keys = records.iter().map(|record| {
            let text = record.key.as_deref().and_then(|key| str::from_utf8(key).ok()).filter(|key| encoding.holds(key));
            (text, record.key.as_deref().filter(|_| text.is_none()))
        });
        let (text_keys, binary_keys): (Vec<_>, Vec<_>) = keys.unzip();
        let headers = records.iter().map(|OutgoingRecord { headers, .. }| {
            (!headers.is_empty()).then(|| {
                let mut json = String::new();
                encode_headers(headers.iter().map(|(key, value)| (&key[..], value.as_deref())), encoding, &mut json);
                json
            })
        });
        Bound::new(self.statements.send())
            .bind(topic_id)
            .bind(Vec::from_iter(records.iter().map(|record| record.partition)))
            .bind(text_keys)
            .bind(binary_keys)
            .bind(Vec::from_iter(records.iter().map(|record| record.value.as_deref())))
            .bind(Vec::from_iter(headers))
    }

    /// Queues a call of the connector's own function. Only [`Connectors::commit_as_creator`] or a rollback may follow it.
    pub(super) fn push_as_creator(
        &self,
        transaction: &mut PipelinedTransaction<'_>,
        id: i64,
        request: &[u8],
    ) -> Ticket {
        let ticket = transaction.push(Bound::new(self.statements.run_as_creator()).bind(id).bind(request));
        transaction.push(self.db.restore_settings());
        ticket
    }

    pub(super) async fn commit_as_creator(
        &self,
        mut transaction: PipelinedTransaction<'_>,
    ) -> Result<Results, StoreError> {
        if let Some(statement) = self.db.release_settings() {
            transaction.push(statement);
        }
        Ok(transaction.commit().await?)
    }
}

/// The result of [`Connectors::push_as_creator`].
pub(super) fn creator_result(results: &Results, ticket: Ticket) -> Result<Vec<Option<String>>, ConnectorError> {
    let row = only_row(results, ticket)?;
    let Some(code) = row.try_get::<Option<&str>, _>("error_code")? else {
        return Ok(row.try_get::<Option<_>, _>("result")?.unwrap_or_default());
    };
    let reason = format!("{} (SQLSTATE {code})", row.try_get::<&str, _>("error")?);
    Err(match creator_fault(code) {
        CreatorFault::Row => ConnectorError::Row { reason, is_conflict: false, is_reference: false },
        CreatorFault::RowConflict => {
            ConnectorError::Row { reason, is_conflict: true, is_reference: matches!(code, "23001" | "23503") }
        }
        CreatorFault::Contended => StoreError::Contended(reason).into(),
        CreatorFault::Other => ConnectorError::Failed(reason),
    })
}

pub(super) fn only_row(results: &Results, ticket: Ticket) -> Result<&PgRow, sqlx::Error> {
    results.rows(ticket).first().ok_or(sqlx::Error::RowNotFound)
}
