use std::time::Duration;

use sqlx::{Row, postgres::PgRow};

use super::handle::Catalog;
use crate::{database::original, error::StoreError, partition::PartitionKey};

/// What a topic holds, and who reads it.
#[derive(Debug, Clone, PartialEq)]
pub struct TopicSize {
    pub name: String,
    pub partition_count: i32,
    /// That can be read: from the start to the end of each log.
    pub records: i64,
    /// That were ever written: the ends of the logs.
    pub written: i64,
    /// Of the records' payloads as they are stored, without keys, headers and indexes. An estimate: as if all records
    /// of a partition were as long as its newest twenty.
    pub payload_bytes: i64,
    /// What pgQueue's retention goes by; `None`: records stay.
    pub retention: Option<Duration>,
    /// Age of the oldest record; `None` if there is none.
    pub oldest_for: Option<Duration>,
    /// That have committed an offset, pgQueue's included.
    pub groups: Vec<String>,
}

impl TopicSize {
    fn read(row: &PgRow) -> Result<TopicSize, StoreError> {
        let retention: i32 = row.try_get("retention_max_age_seconds")?;
        let oldest_seconds: Option<f64> = row.try_get("oldest_seconds")?;
        let groups: Vec<String> = row.try_get("consumer_groups")?;
        Ok(TopicSize {
            name: row.try_get("topic_name")?,
            partition_count: row.try_get("partition_count")?,
            records: row.try_get("records")?,
            written: row.try_get("written")?,
            payload_bytes: row.try_get("payload_bytes")?,
            retention: u64::try_from(retention).ok().filter(|seconds| *seconds > 0).map(Duration::from_secs),
            oldest_for: oldest_seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds.max(0.0)).ok()),
            groups: groups.into_iter().map(original).collect(),
        })
    }
}

impl Catalog {
    /// The sizes of all topics, by name. A few index look-ups for each partition.
    ///
    /// # Errors
    /// As every statement.
    pub async fn topic_sizes(&self) -> Result<Vec<TopicSize>, StoreError> {
        self.sizes_of(None).await
    }

    /// The same for the topics with these IDs, or for all.
    ///
    /// # Errors
    /// As every statement.
    pub async fn sizes_of(&self, ids: Option<&[i64]>) -> Result<Vec<TopicSize>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let (mut topic_ids, mut partitions) = (Vec::new(), Vec::new());
        for row in self.statements.partition_counts().bind(ids).fetch_all(&mut *connection).await? {
            let (id, partition_count): (i64, i32) = (row.try_get("id")?, row.try_get("partition_count")?);
            topic_ids.push(id);
            partitions.extend((0..partition_count).map(|index| PartitionKey::new(id, index)));
        }
        let statement = self.locator.bind_logs(&mut connection, self.statements.topic_sizes(), &partitions).await?;
        let rows = statement.bind(topic_ids).fetch_all(&mut *connection).await?;
        rows.iter().map(TopicSize::read).collect()
    }
}
