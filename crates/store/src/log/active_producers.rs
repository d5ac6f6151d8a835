use std::collections::HashMap;

use sqlx::Row;

use crate::{
    error::StoreError,
    log::Log,
    offset::{Offset, Seq},
    partition::{BindPartitions, PartitionKey},
};

/// An idempotent producer, by its last batch in a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActiveProducer {
    pub producer_id: i64,
    pub epoch: i16,
    /// Of the batch's last record, as its timestamp.
    pub last_sequence: i32,
    /// Milliseconds since 1970.
    pub last_timestamp: i64,
    /// Where its open transaction begins.
    pub transaction_start: Option<Offset>,
}

impl Log {
    /// Those that have written to each partition within `producer.id.expiration.ms`, by id; a partition that has none is missing.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub async fn active_producers(
        &self,
        partitions: &[PartitionKey],
    ) -> Result<HashMap<PartitionKey, Vec<ActiveProducer>>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let rows =
            self.state.statements.active_producers().bind_partitions(partitions).fetch_all(&mut *connection).await?;
        let mut producers: HashMap<PartitionKey, Vec<ActiveProducer>> = HashMap::new();
        for row in rows {
            let partition = PartitionKey::read(&row)?;
            producers.entry(partition).or_default().push(ActiveProducer {
                producer_id: row.try_get("producer_id")?,
                epoch: row.try_get("epoch")?,
                last_sequence: row.try_get("last_sequence")?,
                last_timestamp: row.try_get("last_timestamp")?,
                transaction_start: row.try_get::<Option<i64>, _>("first_open_seq")?.map(|seq| Seq::new(seq).offset()),
            });
        }
        Ok(producers)
    }
}
