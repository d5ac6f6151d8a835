use std::collections::BTreeMap;

use sqlx::{Row, postgres::PgRow, types::Json};
use uuid::Uuid;

use super::{columns::Columns, config::TopicConfig};
use crate::error::StoreError;

/// pgQueue's upper bound (a check of the topic table).
pub const MAX_PARTITIONS: i32 = 4096;

/// A topic as it stands in Postgres.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Topic {
    /// Never given to another topic, not even to one of the same name.
    pub id: i64,
    pub name: String,
    /// Kafka's topic id (KIP-516).
    pub topic_id: Uuid,
    /// 1..=[`MAX_PARTITIONS`]; only ever grows.
    pub partition_count: i32,
    /// What is set for it, under the names of Kafka's topic configurations; pgQueue's own settings as `pgqueue.*`.
    pub configs: BTreeMap<String, String>,
    /// What writing and reading go by.
    pub config: TopicConfig,
    /// Milliseconds since 1970.
    pub created_at_ms: i64,
}

/// How a topic is asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum TopicRef<'a> {
    Name(&'a str),
    /// Kafka's topic id.
    Id(Uuid),
}

/// A topic to be made.
#[derive(Debug, Clone)]
pub struct NewTopic {
    /// A legal Kafka name: the caller has checked that.
    pub name: String,
    /// 1..=[`MAX_PARTITIONS`]
    pub partition_count: i32,
    pub configs: BTreeMap<String, String>,
}

impl Topic {
    /// The partitions of a key among `partition_count`, by CRC-32 and by murmur2 (docs/sql.md#partitioning).
    #[must_use]
    pub fn key_partitions(key: &[u8], partition_count: i32) -> [i32; 2] {
        let hashes = [crc32fast::hash(key), murmur2::murmur2(key, murmur2::KAFKA_SEED) & 0x7fff_ffff];
        hashes.map(|hash| (hash % partition_count.unsigned_abs()) as i32)
    }

    /// `pgqueue.partitioner` is murmur2 instead of CRC-32.
    #[must_use]
    pub fn uses_murmur2(&self) -> bool {
        self.configs.get("pgqueue.partitioner").is_some_and(|name| name == "murmur2")
    }

    /// The partition in which SQL, connectors and the console put a key.
    #[must_use]
    pub fn partition_of(&self, key: &[u8]) -> i32 {
        Self::key_partitions(key, self.partition_count)[usize::from(self.uses_murmur2())]
    }

    /// From a row of the topic table, with `created_at_ms` and `kafka_defaults`.
    pub(super) fn read(row: &PgRow) -> Result<Topic, StoreError> {
        let defaults = read_configs(row, "kafka_defaults")?;
        let mut configs = read_configs(row, "kafka_config")?;
        Columns::read(row)?.tell(&mut configs, &defaults);
        Ok(Topic {
            config: TopicConfig::parse(&configs, &defaults),
            id: row.try_get("id")?,
            name: row.try_get("topic_name")?,
            topic_id: row.try_get("kafka_topic_id")?,
            partition_count: row.try_get("partition_count")?,
            configs,
            created_at_ms: row.try_get("created_at_ms")?,
        })
    }
}

/// From a column of JSON that can be edited by hand: what is not an object is no configuration.
pub(super) fn read_configs(row: &PgRow, column: &str) -> Result<BTreeMap<String, String>, StoreError> {
    let Json(configs): Json<serde_json::Value> = row.try_get(column)?;
    Ok(as_configs(&configs))
}

/// People write numbers and booleans without quotes.
fn as_configs(configs: &serde_json::Value) -> BTreeMap<String, String> {
    let entries = configs.as_object().into_iter().flatten();
    entries
        .filter_map(|(name, value)| match value {
            serde_json::Value::String(text) => Some((name.clone(), text.clone())),
            serde_json::Value::Number(number) => Some((name.clone(), number.to_string())),
            serde_json::Value::Bool(flag) => Some((name.clone(), flag.to_string())),
            _ => None,
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn configs_that_were_edited_by_hand_are_read_as_far_as_they_make_sense() {
        let value = serde_json::json!({"a": "x", "b": 5, "c": true, "d": null, "e": [1]});
        let expected = [("a", "x"), ("b", "5"), ("c", "true")];
        let configs = as_configs(&value);
        assert!(configs.iter().map(|(name, value)| (name.as_str(), value.as_str())).eq(expected));
        assert!(as_configs(&serde_json::json!([1])).is_empty());
    }
}
