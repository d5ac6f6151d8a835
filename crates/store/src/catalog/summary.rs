//! The topic metadata and group configurations that server-side partition assignment needs.

use std::collections::{BTreeMap, HashMap};

use sqlx::Row;
use uuid::Uuid;

use super::{handle::Catalog, topic::read_configs};
use crate::{database::original, error::StoreError};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicSummary {
    pub name: String,
    pub topic_id: Uuid,
    pub partition_count: i32,
}

impl Catalog {
    /// Returns all topics and their checksum, or `None` if the checksum is still `known`.
    ///
    /// # Errors
    /// As every statement.
    pub async fn topic_summaries(&self, known: Option<i64>) -> Result<Option<(Vec<TopicSummary>, i64)>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let row = self.statements.topic_summaries().bind(known).fetch_optional(&mut *connection).await?;
        let Some(row) = row else { return Ok(None) };
        let (names, ids, counts): (Vec<String>, Vec<Uuid>, Vec<i32>) =
            (row.try_get("names")?, row.try_get("ids")?, row.try_get("partition_counts")?);
        let topics = names.into_iter().zip(ids).zip(counts);
        let topics = topics.map(|((name, topic_id), partition_count)| TopicSummary { name, topic_id, partition_count });
        Ok(Some((topics.collect(), row.try_get("checksum")?)))
    }

    /// The configuration of each group that has one, by group ID.
    ///
    /// # Errors
    /// As every statement.
    pub async fn group_configs(&self) -> Result<HashMap<String, BTreeMap<String, String>>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let rows = self.config_statements.group_configs().fetch_all(&mut *connection).await?;
        rows.iter().map(|row| Ok((original(row.try_get("resource_name")?), read_configs(row, "configs")?))).collect()
    }
}
