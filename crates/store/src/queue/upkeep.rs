//! Periodic work on scheduled jobs, counts and cached layouts (queues.md sections 7, 8 and 10).

use std::{collections::HashMap, sync::Arc};

use sqlx::Row;

use crate::{
    database::{Database, original, statements},
    error::StoreError,
    locator::Locator,
    log::Log,
};

/// Jobs or unique keys per statement. The outbox appends as many records at a time.
const BATCH: i32 = 5_000;

statements! {
    struct UpkeepStatements;

    /// ($1 jobs per topic) → jobs: how many were moved.
    send_due_jobs: "SELECT {kafka_send_due_jobs}($1) AS jobs";

    /// ($1 unique keys) → has_more.
    compact: "WITH deleted AS (DELETE FROM {kafka_unique_key} u WHERE u.ctid = ANY (ARRAY( \
            SELECT e.ctid FROM {kafka_unique_key} e WHERE e.expires_at < now() ORDER BY e.expires_at LIMIT $1 \
            FOR UPDATE SKIP LOCKED)) RETURNING 1) \
        SELECT {kafka_queue_merge_counts}() OR (SELECT count(*) FROM deleted) = $1 AS has_more";

    /// → id of each topic whose layouts need a refresh.
    stale_layouts: "SELECT id FROM {kafka_queue_stale_layouts}() id";

    /// ($1 topic, $2 backdate token, $3 horizon).
    refresh_layouts: "SELECT {kafka_queue_refresh_layouts}($1, $2, $3)";

    /// → consumer_group, topic_name, records that retention has removed before the group finished them.
    expired: "SELECT q.consumer_group, t.topic_name, sum(c.records)::bigint AS records FROM {kafka_queue_count} c \
        JOIN {kafka_queue} q ON q.id = c.owner_id JOIN {topic} t ON t.id = q.topic_id WHERE c.kind = 'expired' GROUP BY 1, 2";
}

/// Cheap to clone. Every method is safe to run on several gateways concurrently.
#[derive(Clone)]
pub struct QueueUpkeep {
    db: Database,
    log: Log,
    locator: Locator,
    statements: Arc<UpkeepStatements>,
}

impl QueueUpkeep {
    pub(crate) fn new(db: Database, log: Log, locator: Locator) -> Self {
        Self { statements: Arc::new(UpkeepStatements::new(db.tables())), db, log, locator }
    }

    /// Appends the scheduled jobs that are due to their topics.
    ///
    /// # Errors
    /// If a statement fails. Jobs that were already moved to the outbox are appended from there.
    pub async fn send_due_jobs(&self) -> Result<(), StoreError> {
        loop {
            let statement = self.statements.send_due_jobs().bind(BATCH);
            let row = statement.fetch_one(&mut *self.db.acquire_for_coordination().await?).await?;
            if row.try_get::<i64, _>("jobs")? == 0 {
                return Ok(());
            }
            match self.log.append_sent().await {
                Ok(partitions) => self.log.settled(&partitions).await?,
                // The outbox task reports it, and other topics continue.
                Err(StoreError::Refused(_)) => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Merges the rows of the record counts and deletes expired unique keys.
    ///
    /// # Errors
    /// If a statement fails.
    pub async fn compact(&self) -> Result<(), StoreError> {
        loop {
            let statement = self.statements.compact().bind(BATCH);
            let row = statement.fetch_one(&mut *self.db.acquire_for_coordination().await?).await?;
            if !row.try_get::<bool, _>("has_more")? {
                return Ok(());
            }
        }
    }

    /// Refreshes the layouts that let queue readers skip old time partitions.
    ///
    /// # Errors
    /// If a statement fails.
    pub async fn refresh_layouts(&self) -> Result<(), StoreError> {
        let stale = self.statements.stale_layouts().fetch_all(&mut *self.db.acquire_for_coordination().await?).await?;
        for topic in stale {
            let mut connection = self.db.acquire_for_coordination().await?;
            let Some(horizon) = self.locator.horizon(&mut connection).await? else { break };
            let statement = self.statements.refresh_layouts().bind(topic.try_get::<i64, _>("id")?);
            statement.bind(horizon.token).bind(horizon.recent_from).execute(&mut *connection).await?;
        }
        Ok(())
    }

    /// The number of unfinished records that retention has removed so far, by group and topic.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn expired(&self) -> Result<HashMap<(String, String), i64>, StoreError> {
        let rows = self.statements.expired().fetch_all(&mut *self.db.acquire_for_coordination().await?).await?;
        rows.iter()
            .map(|row| {
                Ok(((original(row.try_get("consumer_group")?), row.try_get("topic_name")?), row.try_get("records")?))
            })
            .collect()
    }
}
