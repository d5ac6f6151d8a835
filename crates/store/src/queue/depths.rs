//! The number of records in each delivery state, for metrics.

use std::time::Duration;

use sqlx::{Row, postgres::PgRow};

use super::Queues;
use crate::{
    database::{original, statements},
    error::StoreError,
};

statements! {
    pub(super) struct DepthStatements;

    /// ($1 groups) → the fields of a `QueueDepth`. Reads at most 1,000 backlog rows per partition and priority.
    depths: "SELECT consumer_group, topic AS topic_name, ready_estimate AS ready, in_flight, delayed_estimate AS delayed, \
          dead, outbox_estimate AS outbox, expired, extract(epoch FROM oldest_age)::float8 AS oldest_seconds \
        FROM {kafka_queue_depth} WHERE consumer_group = ANY ($1) ORDER BY 1, 2";
}

/// The records of one group in one topic.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct QueueDepth {
    pub group: String,
    pub topic: String,
    /// Derived from offsets, so it includes compacted, aborted and delayed records that are deep in the backlog.
    pub ready: i64,
    pub in_flight: i64,
    pub delayed: i64,
    pub dead: i64,
    /// Records of the topic that SQL has sent and that no gateway has appended yet.
    pub outbox: i64,
    /// Records that retention has removed before the group finished them. It only grows.
    pub expired: i64,
    /// The age of the oldest ready record; zero if there is none.
    pub oldest_age: Duration,
}

impl QueueDepth {
    fn read(row: &PgRow) -> Result<Self, sqlx::Error> {
        let seconds: Option<f64> = row.try_get("oldest_seconds")?;
        Ok(Self {
            group: original(row.try_get("consumer_group")?),
            topic: row.try_get("topic_name")?,
            ready: row.try_get("ready")?,
            in_flight: row.try_get("in_flight")?,
            delayed: row.try_get("delayed")?,
            dead: row.try_get("dead")?,
            outbox: row.try_get("outbox")?,
            expired: row.try_get("expired")?,
            oldest_age: seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()).unwrap_or_default(),
        })
    }
}

impl Queues {
    /// The depths of these groups' queues, sorted by group and topic. Runs no query if `groups` is empty.
    ///
    /// # Errors
    /// As every statement.
    pub async fn depths(&self, groups: &[&str]) -> Result<Vec<QueueDepth>, StoreError> {
        if groups.is_empty() {
            return Ok(Vec::new());
        }
        let mut connection = self.db.acquire_for_coordination().await?;
        let groups = self.db.encoding(&mut connection).await?.all_stored(groups.iter().copied());
        let rows = DepthStatements::new(self.db.tables()).depths().bind(groups).fetch_all(&mut *connection).await?;
        Ok(rows.iter().map(QueueDepth::read).collect::<Result<_, _>>()?)
    }
}
