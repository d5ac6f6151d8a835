//! Topics as they are made and listed.

use std::{sync::Arc, time::Instant};

use sqlx::{Connection, PgConnection, Row, types::Json};

use super::{
    columns::{Columns, without_columns},
    config::TopicConfig,
    handle::Catalog,
    topic::{MAX_PARTITIONS, NewTopic, Topic, TopicRef, read_configs},
};
use crate::{
    database::retry::while_contended,
    error::StoreError,
    record::{STORAGE_FORMAT, StorageFormat},
};

impl Catalog {
    /// All, by name; always asked for.
    ///
    /// # Errors
    /// As every statement.
    pub async fn all_topics(&self) -> Result<Vec<Arc<Topic>>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let at = Instant::now();
        let rows = self.statements.all_topics().fetch_all(&mut *connection).await?;
        let topics = rows.iter().map(|row| Ok(self.cache.remember(Topic::read(row)?, at)));
        let topics = topics.collect::<Result<Vec<_>, StoreError>>()?;
        self.cache.forget_others(&topics, at);
        Ok(topics)
    }

    /// # Errors
    /// [`StoreError::AlreadyExists`]; [`StoreError::Collides`]; [`StoreError::InvalidConfig`] for a partition count out of
    /// range.
    pub async fn create_topic(&self, new: &NewTopic) -> Result<Arc<Topic>, StoreError> {
        check_partition_count(new.partition_count)?;
        let topic = while_contended!(self.create_topic_once(new).await)?;
        Ok(self.cache_written(topic).await)
    }

    /// Gives a topic so many partitions if it has fewer; it never has fewer than before, whoever asks for what at the
    /// same time. `None` if it has as many already, or there is no such topic. Other gateways notice within
    /// [`catalog_ttl`](crate::StoreConfig::catalog_ttl).
    ///
    /// # Errors
    /// [`StoreError::InvalidConfig`] for a partition count out of range.
    pub async fn grow_topic(&self, name: &str, partition_count: i32) -> Result<Option<Arc<Topic>>, StoreError> {
        check_partition_count(partition_count)?;
        let _permit = self.db.contention().lock_waits.long_wait().await;
        let mut connection = self.db.acquire_for_coordination().await?;
        let row =
            self.statements.grow_topic().bind(name).bind(partition_count).fetch_optional(&mut *connection).await?;
        drop(connection);
        // Not what the row says: somebody else may have given it more by now, and this gateway knows already.
        self.refresh(&[TopicRef::Name(name)]).await?;
        row.map(|row| Ok(Arc::new(Topic::read(&row)?))).transpose()
    }

    /// # Errors
    /// [`StoreError::Collides`] if there is a topic whose name differs from this one only in `.` and `_` (Kafka:
    /// `Topic.hasCollision`).
    pub async fn check_collision(&self, name: &str) -> Result<(), StoreError> {
        self.check_collision_on(&mut *self.db.acquire_for_reads().await?, name).await
    }

    async fn check_collision_on(&self, connection: &mut PgConnection, name: &str) -> Result<(), StoreError> {
        if !name.contains(['.', '_']) {
            return Ok(());
        }
        let Some(row) = self.statements.colliding_topic().bind(name).fetch_optional(connection).await? else {
            return Ok(());
        };
        let other: &str = row.try_get("topic_name")?;
        Err(StoreError::Collides(format!(
            "topic {name} collides with existing topic {other}: the names differ only in '.' and '_'"
        )))
    }

    async fn create_topic_once(&self, new: &NewTopic) -> Result<Topic, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let mut transaction = connection.begin().await?;
        // Neither comes a name that collides meanwhile, nor does a default change that the topic must follow.
        self.config_statements.lock_configs().execute(&mut *transaction).await?;
        self.check_collision_on(&mut transaction, &new.name).await?;
        let defaults = self.config_statements.topic_defaults().fetch_one(&mut *transaction).await?;
        let defaults = read_configs(&defaults, "configs")?;
        let mut configs = new.configs.clone();
        if !TopicConfig::parse(&configs, &defaults).compacted {
            if self.db.config().append.default_storage_format == StorageFormat::Batches {
                configs.entry(STORAGE_FORMAT.to_owned()).or_insert_with(|| StorageFormat::Batches.name().to_owned());
            }
            for (name, value) in self.db.config().new_topics.configs() {
                if !defaults.contains_key(&name) {
                    configs.entry(name).or_insert(value);
                }
            }
        }
        let columns = Columns::of(&configs, &defaults);
        let statement = self.statements.create_topic().bind(&new.name).bind(new.partition_count);
        let statement = statement
            .bind(columns.retention_max_age_seconds)
            .bind(columns.max_rows_per_topic)
            .bind(columns.max_total_payload_bytes)
            .bind(columns.aggressive_retention)
            .bind(Json(without_columns(&configs)));
        let row = statement.fetch_one(&mut *transaction).await.map_err(|error| match error.into() {
            StoreError::AlreadyExists(_) => StoreError::AlreadyExists(format!("topic {}", new.name)),
            error => error,
        })?;
        let topic = Topic::read(&row)?;
        transaction.commit().await?;
        Ok(topic)
    }
}

fn check_partition_count(count: i32) -> Result<(), StoreError> {
    match count {
        1..=MAX_PARTITIONS => Ok(()),
        _ => Err(StoreError::InvalidConfig(format!(
            "invalid partition count {count}: must be between 1 and {MAX_PARTITIONS}"
        ))),
    }
}
