//! Lists the dead records of a queue.

use sqlx::{Row, postgres::PgRow};

use super::handle::Queues;
use crate::{
    database::statements,
    error::StoreError,
    offset::{Offset, Seq},
};

statements! {
    struct DeadRecordStatements;

    /// ($1 group, $2 topic id) → total.
    count: "SELECT count(*) AS total FROM {kafka_queue} q JOIN {kafka_queue_dead} d ON d.queue_id = q.id \
        WHERE q.consumer_group = $1 AND q.topic_id = $2";

    /// ($1 group, $2 topic id, $3 rows to skip, $4 row limit) → the fields of `DeadRecord`.
    page: "SELECT q.partition_id, d.seq, d.delivery_count, d.priority, d.reason, \
          floor(extract(epoch FROM d.dead_at) * 1000)::bigint AS dead_at_ms, t.topic_name AS dead_letter_topic \
        FROM {kafka_queue} q JOIN {kafka_queue_dead} d ON d.queue_id = q.id \
        LEFT JOIN {topic} t ON t.id = d.dead_letter_topic_id AND t.kafka_deleted_at IS NULL \
        WHERE q.consumer_group = $1 AND q.topic_id = $2 \
        ORDER BY d.dead_at DESC, q.partition_id, d.seq DESC OFFSET $3 LIMIT $4";
}

/// A record that a group rejected or that reached its delivery limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadRecord {
    pub partition: i32,
    pub offset: Offset,
    pub delivery_count: i32,
    pub priority: i16,
    pub reason: String,
    pub dead_at_ms: i64,
    pub dead_letter_topic: Option<String>,
}

impl DeadRecord {
    fn read(row: &PgRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            partition: row.try_get("partition_id")?,
            offset: Seq::new(row.try_get("seq")?).offset(),
            delivery_count: row.try_get("delivery_count")?,
            priority: row.try_get("priority")?,
            reason: row.try_get("reason")?,
            dead_at_ms: row.try_get("dead_at_ms")?,
            dead_letter_topic: row.try_get("dead_letter_topic")?,
        })
    }
}

impl Queues {
    /// Returns the total number of dead records and one page of them, newest first.
    ///
    /// # Errors
    /// As every statement.
    pub async fn dead_records(
        &self,
        group: &str,
        topic_id: i64,
        skip: u32,
        limit: u32,
    ) -> Result<(i64, Vec<DeadRecord>), StoreError> {
        let statements = DeadRecordStatements::new(self.db.tables());
        let mut connection = self.db.acquire_for_coordination().await?;
        let group = self.db.encoding(&mut connection).await?.stored(group);
        let total =
            statements.count().bind(&*group).bind(topic_id).fetch_one(&mut *connection).await?.try_get("total")?;
        let page = statements.page().bind(group).bind(topic_id).bind(i64::from(skip)).bind(i64::from(limit));
        let rows = page.fetch_all(&mut *connection).await?;
        Ok((total, rows.iter().map(DeadRecord::read).collect::<Result<_, _>>()?))
    }
}
