//! Commits the rows of a sink together with its offsets (connectors.md section 4).

use std::{collections::BTreeMap, ops::Range, time::Duration};

use serde_json::Value;
use sqlx::Row;
use uuid::Uuid;

use super::{
    handle::{Connector, ConnectorError, Connectors},
    transaction::{OutgoingRecord, Progress, creator_result},
};
use crate::{
    catalog::Topic,
    database::{Bind, Bound},
    error::StoreError,
};

/// The next offset to read, by partition.
pub type SinkOffsets = BTreeMap<i32, i64>;

#[derive(Debug, Default)]
pub struct SinkBatch {
    pub topic_id: i64,
    /// The committed offset and the new one, by partition.
    pub offsets: BTreeMap<i32, Range<i64>>,
    /// The JSON for `kafka_write_rows`, if the batch changes the table.
    pub request: Option<Vec<u8>>,
    pub records: usize,
    pub dead_letter_topic_id: i64,
    pub dead_letters: Vec<OutgoingRecord>,
}

#[derive(Debug)]
pub struct SinkTable {
    /// As JSON.
    pub layout: String,
    /// It has triggers or foreign keys.
    pub has_triggers: bool,
    pub references_itself: bool,
    /// The key columns in which different texts can be equal, such as `citext`.
    pub spelled_key: Vec<String>,
    /// The `format`, `key`, `columns` and `barriers` of each capture of the topic.
    pub captures: Value,
}

/// Another sink of the same table counts as a parent and as a child.
#[derive(Debug, Clone, Copy)]
pub struct RelatedBacklogs {
    /// The captures of the sink's topic, and of the topics of its parents and children.
    pub captures: bool,
    /// The sinks of the tables that the sink's table references.
    pub parents: bool,
    /// The sinks of the tables that reference it.
    pub children: bool,
}

impl Connectors {
    /// Has an entry for each of the topic's partitions. A new partition starts at 0.
    ///
    /// # Errors
    /// [`ConnectorError::Failed`] if other consumers use the group or its offsets were deleted.
    pub async fn sink_offsets(&self, sink: &Connector, topic: &Topic) -> Result<SinkOffsets, ConnectorError> {
        let statement = self.statements.sink_offsets().bind(sink.id).bind(topic.id);
        let row = statement.fetch_optional(&mut *self.db.acquire_for_reads().await?).await?;
        let row = row.filter(|row| row.try_get::<Uuid, _>("version").is_ok_and(|version| version == sink.version));
        let row = row.ok_or(ConnectorError::Changed)?;
        if row.try_get("has_consumers")? {
            return Err(ConnectorError::Failed(format!(
                "other consumers use group {}; stop them to continue",
                sink.name
            )));
        }
        let known: i32 = row.try_get("known_partitions")?;
        if known < topic.partition_count {
            let statement = self.statements.create_offsets().bind(sink.id).bind(sink.version).bind(topic.id);
            let statement = statement.bind(known).bind(topic.partition_count);
            statement.execute(&mut *self.db.acquire_for_coordination().await?).await?;
            return Err(ConnectorError::Changed);
        }
        let partitions = row.try_get::<Vec<i32>, _>("partitions")?.into_iter();
        let mut offsets = SinkOffsets::from_iter(partitions.zip(row.try_get::<Vec<i64>, _>("offsets")?));
        offsets.retain(|partition, _| *partition < topic.partition_count);
        if offsets.len() < topic.partition_count as usize {
            return Err(ConnectorError::Failed(format!(
                "offsets of group {} were deleted; reset them, or resume the sink to start at the earliest records",
                sink.name
            )));
        }
        Ok(offsets)
    }

    /// `None` if the table does not exist.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn sink_table(&self, sink: &Connector) -> Result<Option<SinkTable>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let statement = self.statements.sink_table().bind(sink.id).bind(&sink.topic);
        let Some(row) = statement.fetch_optional(&mut *connection).await? else { return Ok(None) };
        Ok(Some(SinkTable {
            layout: row.try_get("layout")?,
            has_triggers: row.try_get("has_triggers")?,
            references_itself: row.try_get("references_itself")?,
            spelled_key: row.try_get("spelled_key")?,
            captures: row.try_get("captures")?,
        }))
    }

    /// The related connectors that have a change or a record older than `age` in their backlog.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn related_backlogs(&self, sink: &Connector, age: Duration) -> Result<RelatedBacklogs, StoreError> {
        let statement = self.statements.related_backlogs().bind(sink.id).bind(age.as_secs_f64());
        let row = statement.fetch_one(&mut *self.db.acquire_for_coordination().await?).await?;
        Ok(RelatedBacklogs {
            captures: row.try_get("captures")?,
            parents: row.try_get("parents")?,
            children: row.try_get("children")?,
        })
    }

    /// # Errors
    /// After [`ConnectorError::Row`] or [`StoreError::Contended`], nothing has changed. After any other error, load the sink again.
    pub async fn write_sink(&self, sink: &mut Connector, batch: SinkBatch) -> Result<(), ConnectorError> {
        let _permit = self.creator_permits.acquire().await;
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let mut transaction = self.db.begin_pipelined(&mut connection).await?;
        let SinkBatch { records, offsets, dead_letters, .. } = &batch;
        let progress = Progress { records: *records, dead_letters: dead_letters.len(), warning: None };
        let (advance, version) = self.advance(sink, &progress, encoding);
        transaction.push(advance);
        let statement = Bound::new(self.statements.move_offsets())
            .bind(&sink.name)
            .bind(batch.topic_id)
            .bind(Vec::from_iter(offsets.keys()))
            .bind(Vec::from_iter(offsets.values().map(|range| range.start)))
            .bind(Vec::from_iter(offsets.values().map(|range| range.end)));
        transaction.push(statement);
        if !dead_letters.is_empty() {
            transaction.push(self.send(batch.dead_letter_topic_id, dead_letters, encoding));
        }
        if let Some(request) = &batch.request {
            let ticket = self.push_as_creator(&mut transaction, sink.id, request);
            let outcome = transaction.flush().await.map(|results| creator_result(&results, ticket));
            match outcome {
                Ok(Ok(_)) => {}
                Ok(Err(error)) => return transaction.rollback().await.map_err(Into::into).and(Err(error)),
                Err(failure) => {
                    let _ = transaction.rollback().await;
                    // The session may not have been cleaned up.
                    if failure.statement == ticket {
                        connection.close_on_drop();
                    }
                    return Err(StoreError::from(failure).into());
                }
            }
        }
        self.commit_as_creator(transaction).await?;
        sink.set_committed(version, *records);
        Ok(())
    }
}
