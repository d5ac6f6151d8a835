//! Lists, cancels and reschedules unfinished jobs.

use serde::Deserialize;
use sqlx::{Connection, Row, postgres::PgRow};

use super::handle::Queues;
use crate::{database::statements, error::StoreError, offset::Offset};

const PREVIEW_BYTES: u16 = 200;

statements! {
    struct JobStatements;

    /// ($1 group, $2 topic id, $3 state, $4 row limit, $5 bytes of a key or value, $6 whether to return contents) → the
    /// fields of `Job`, in the order of the SQL function `jobs`.
    list: "SELECT j.id, j.state, j.partition, j.offset, j.priority, j.attempts, \
          CASE WHEN $6 THEN substr(j.key, 1, $5) END AS key, CASE WHEN $6 THEN substr(j.value, 1, $5) END AS value, \
          CASE WHEN $6 THEN left(j.last_error, 2000) END AS last_error, \
          floor(extract(epoch FROM j.run_at) * 1000)::bigint AS run_at_ms, \
          floor(extract(epoch FROM j.locked_until) * 1000)::bigint AS locked_until_ms \
        FROM {kafka_list_jobs}($1, $2, $3, $4) j \
        ORDER BY CASE $3 WHEN 'delayed' THEN j.run_at END, j.locked_until, j.state DESC, j.priority, j.run_at, j.offset \
        LIMIT $4";

    /// ($1 job id, $2 whether to reschedule it, $3 Unix milliseconds or NULL for now) → topic_id, or NULL if it was too
    /// late. A worker's open transaction can hold the lock of a queue indefinitely.
    change: "SELECT {kafka_move_job}($1, CASE WHEN $2 THEN coalesce(to_timestamp($3::bigint / 1000.0), now()) END) AS topic_id \
        WHERE {kafka_limit_lock_wait}(2000)";
}

/// The list to which a job belongs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum JobState {
    #[default]
    Running,
    /// Includes the jobs that wait for their key.
    Ready,
    Delayed,
    Outbox,
}

impl JobState {
    fn name(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Ready => "ready",
            Self::Delayed => "delayed",
            Self::Outbox => "outbox",
        }
    }
}

/// A row of the SQL function `jobs`, with previews of its key, value and last error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    pub id: Option<i64>,
    /// The name of a [`JobState`], or `blocked`.
    pub state: String,
    pub partition: Option<i32>,
    pub offset: Option<Offset>,
    pub key: Option<String>,
    pub value: Option<String>,
    pub priority: i32,
    pub attempts: i32,
    pub run_at_ms: Option<i64>,
    pub locked_until_ms: Option<i64>,
    pub last_error: Option<String>,
}

impl Job {
    fn read(row: &PgRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            id: row.try_get("id")?,
            state: row.try_get("state")?,
            partition: row.try_get("partition")?,
            offset: row.try_get::<Option<i64>, _>("offset")?.map(Offset::new),
            key: row.try_get::<Option<&[u8]>, _>("key")?.map(preview),
            value: row.try_get::<Option<&[u8]>, _>("value")?.map(preview),
            priority: row.try_get("priority")?,
            attempts: row.try_get("attempts")?,
            run_at_ms: row.try_get("run_at_ms")?,
            locked_until_ms: row.try_get("locked_until_ms")?,
            last_error: row.try_get("last_error")?,
        })
    }
}

fn preview(bytes: &[u8]) -> String {
    match bytes.split_at_checked(PREVIEW_BYTES.into()) {
        // The limit can split a character.
        Some((start, [_, ..])) => format!("{}…", String::from_utf8_lossy(start).trim_end_matches('\u{fffd}')),
        _ => String::from_utf8_lossy(bytes).into_owned(),
    }
}

/// A change to a job that no worker has received.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobChange {
    Cancel,
    /// `None` stands for now.
    Reschedule {
        run_at_ms: Option<i64>,
    },
}

impl Queues {
    /// The first jobs in one state. Keys, values and errors are omitted unless `with_contents` is set.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn jobs(
        &self,
        group: &str,
        topic_id: i64,
        state: JobState,
        limit: u32,
        with_contents: bool,
    ) -> Result<Vec<Job>, StoreError> {
        let statements = JobStatements::new(self.db.tables());
        let mut connection = self.db.acquire_for_coordination().await?;
        let group = self.db.encoding(&mut connection).await?.stored(group);
        let list = statements.list().bind(group).bind(topic_id).bind(state.name());
        let list =
            list.bind(i32::try_from(limit).unwrap_or(i32::MAX)).bind(i32::from(PREVIEW_BYTES) + 1).bind(with_contents);
        Ok(list.fetch_all(&mut *connection).await?.iter().map(Job::read).collect::<Result<_, _>>()?)
    }

    /// Returns false and changes nothing if the job is not in this topic, or if a worker has received it.
    ///
    /// # Errors
    /// If the statement fails; [`StoreError::Refused`] for an invalid run time.
    pub async fn change_job(&self, topic_id: i64, id: i64, change: JobChange) -> Result<bool, StoreError> {
        let run_at_ms = match change {
            JobChange::Cancel => None,
            JobChange::Reschedule { run_at_ms } => run_at_ms,
        };
        let statements = JobStatements::new(self.db.tables());
        let mut connection = self.db.acquire_for_coordination().await?;
        let mut transaction = connection.begin().await?;
        let statement = statements.change().bind(id).bind(change != JobChange::Cancel).bind(run_at_ms);
        let found_in: Option<i64> = statement.fetch_one(&mut *transaction).await?.try_get("topic_id")?;
        let is_in_topic = found_in == Some(topic_id);
        match is_in_topic {
            true => transaction.commit().await?,
            false => transaction.rollback().await?,
        }
        Ok(is_in_topic)
    }
}
