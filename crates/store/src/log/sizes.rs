use std::collections::HashMap;

use sqlx::Row;

use crate::{error::StoreError, log::Log, partition::PartitionKey};

/// Partitions that one statement looks at.
const CHUNK: usize = 1_000;

impl Log {
    /// Bytes that the records of each partition take in the table of messages, without indexes; an estimate.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub async fn sizes(&self, partitions: &[PartitionKey]) -> Result<HashMap<PartitionKey, i64>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let mut sizes = HashMap::with_capacity(partitions.len());
        for chunk in partitions.chunks(CHUNK) {
            let statement = self.locator.bind_logs(&mut connection, self.state.statements.sizes(), chunk).await?;
            let rows = statement.fetch_all(&mut *connection).await?;
            for row in rows {
                let partition = PartitionKey::read(&row)?;
                sizes.insert(partition, row.try_get("bytes")?);
            }
        }
        Ok(sizes)
    }
}
