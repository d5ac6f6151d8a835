//! Reads the facts with which a connector detects differences (connectors.md section 6).

use serde_json::{Value, json};
use sqlx::Row;

use super::handle::{Connector, ConnectorError, Connectors};
use crate::{LogEnd, PartitionKey, catalog::Topic, error::StoreError};

impl Connectors {
    /// The result of `kafka_table_state`, or `None` if the table does not exist. Updates the table's OID in `connector`.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn table_state(&self, connector: &mut Connector) -> Result<Option<Value>, StoreError> {
        let statement = self.statements.table_state().bind(connector.id);
        let state: Option<Value> =
            statement.fetch_one(&mut *self.db.acquire_for_reads().await?).await?.try_get("state")?;
        connector.table_id = state.as_ref().and_then(|state| state["id"].as_i64());
        Ok(state)
    }

    /// Whether a new or rewritten partition of the captured table has gained or lost rows without an event.
    ///
    /// # Errors
    /// If the capture's role cannot read the partition now.
    pub async fn partition_differs(&self, capture: &Connector, id: &str, is_new: bool) -> Result<bool, ConnectorError> {
        let request = json!({"partition": id, "is_new": is_new}).to_string();
        Ok(self.read_as_creator(capture.id, request.as_bytes()).await? != [Some("false".to_owned())])
    }

    /// The ends of the topic's partitions after every published record, or `None` while some are in the outbox.
    ///
    /// # Errors
    /// If a query fails.
    pub async fn ends_after_published(&self, topic: &Topic) -> Result<Option<Vec<LogEnd>>, StoreError> {
        self.append_published().await;
        let statement = self.statements.unappended().bind(topic.id);
        if statement.fetch_optional(&mut *self.db.acquire_for_reads().await?).await?.is_some() {
            return Ok(None);
        }
        let keys = Vec::from_iter((0..topic.partition_count).map(|partition| PartitionKey::new(topic.id, partition)));
        let ends = self.log.ends(&keys).await?;
        Ok(keys.iter().map(|key| ends.get(key).copied()).collect())
    }
}
