//! Periodic work on scheduled jobs, counts and cached layouts (queues.md sections 7, 8 and 10).

use std::{
    collections::HashMap,
    future::pending,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use sqlx::{Row, postgres::PgRow};
use tokio::time::sleep;

use super::schedules::{ScheduleStatements, advance_schedules};
use crate::{
    cursor::{ChangeCursor, ReadState},
    database::{Database, original, statements},
    error::StoreError,
    locator::Horizons,
    log::Log,
    record::Timestamp,
};

/// Jobs or unique keys per statement. The outbox appends as many records at a time.
const BATCH: i32 = 5_000;
/// The pause before a due schedule that another transaction has locked is tried again.
const LOCKED_SCHEDULE_PAUSE: Duration = Duration::from_millis(250);
/// A scan of all jobs finds those that SQL has changed or a restore has brought back. The next follows after this many times
/// its duration.
const FULL_SCAN_SPACING: u32 = 500;
const MAX_CURSOR_AGE: Duration = Duration::from_secs(60);

statements! {
    struct UpkeepStatements;

    /// ($1 jobs per topic; $2 the cursor's time, $3 its open transactions and $4 their times, all in microseconds) → jobs: how
    /// many were moved; schedule_seconds: the time until a schedule is due, or NULL; and the state before the move, with
    /// first_due_us: the earliest due job.
    send_due_jobs: "WITH before AS MATERIALIZED (SELECT pg_current_snapshot() AS snapshot, clock_timestamp() AS at, \
          (SELECT CASE WHEN least($2, min(t.us)) < 0 THEN '-infinity' ELSE to_timestamp(0) + least($2, min(t.us)) * interval '1 microsecond' END \
            FROM unnest($3::bigint[], $4::bigint[]) t(id, us) WHERE pg_visible_in_snapshot(t.id::text::xid8, pg_current_snapshot())) AS after) \
        SELECT snapshot::text, (extract(epoch FROM at) * 1000000)::bigint AS now_us, \
          pg_snapshot_xmax(snapshot)::text::bigint + age(pg_snapshot_xmax(snapshot)::xid) AS next_xid, \
          (SELECT (extract(epoch FROM greatest(j.run_at, to_timestamp(0))) * 1000000)::bigint FROM {kafka_job} j \
            WHERE j.run_at > after AND j.run_at <= at ORDER BY j.run_at LIMIT 1) AS first_due_us, \
          {kafka_send_due_jobs}($1, after) AS jobs, \
          date_part('epoch', (SELECT min(due_at) FROM {kafka_schedule})) - date_part('epoch', clock_timestamp()) AS schedule_seconds \
        FROM before";

    /// ($1 unique keys) → has_more.
    compact: "WITH deleted AS (DELETE FROM {kafka_unique_key} u WHERE u.ctid = ANY (ARRAY( \
            SELECT e.ctid FROM {kafka_unique_key} e WHERE e.expires_at < now() ORDER BY e.expires_at LIMIT $1 \
            FOR UPDATE SKIP LOCKED)) RETURNING 1) \
        SELECT {kafka_queue_merge_counts}() OR (SELECT count(*) FROM deleted) = $1 AS has_more";

    /// ($1 whether to omit the topics without a queue) → id of each topic whose layouts need a refresh.
    stale_layouts: "SELECT s.id FROM {kafka_queue_stale_layouts}() s(id) WHERE NOT $1 OR s.id IN (SELECT topic_id FROM {kafka_queue})";

    /// ($1 null) → the columns of a sample for [`Horizons`], from a plan that depends on every time partition and reads none.
    /// `age` reads the next transaction ID without assigning one, and it must do so after the token is read.
    sample: "WITH token AS MATERIALIZED (SELECT {kafka_queue_token}() AS token) \
        SELECT t.token, statement_timestamp() AS sampled_at, pg_snapshot_xmin(s.snapshot)::text::bigint AS xmin, \
          pg_snapshot_xmax(s.snapshot)::text::bigint + age(pg_snapshot_xmax(s.snapshot)::xid) AS next_xid \
        FROM token t, (SELECT pg_current_snapshot() AS snapshot) s \
        WHERE NOT EXISTS (SELECT FROM {message} m WHERE m.enqueued_at = $1::timestamptz)";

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
    horizons: Arc<Mutex<Horizons>>,
    /// Where the search for due jobs continues, and until when.
    due_jobs: Arc<Mutex<Option<(ChangeCursor, Instant)>>>,
    statements: Arc<UpkeepStatements>,
    schedule_statements: Arc<ScheduleStatements>,
    /// From the end of the last [`Self::send_due_jobs`] until a schedule is due.
    schedule_pause: Arc<Mutex<Option<Duration>>>,
}

impl QueueUpkeep {
    pub(crate) fn new(db: Database, log: Log) -> Self {
        Self {
            statements: Arc::new(UpkeepStatements::new(db.tables())),
            schedule_statements: Arc::new(ScheduleStatements::new(db.tables())),
            schedule_pause: Arc::default(),
            db,
            log,
            horizons: Arc::default(),
            due_jobs: Arc::default(),
        }
    }

    /// Appends the scheduled jobs and the ticks of schedules that are due to their topics.
    ///
    /// # Errors
    /// If a statement fails. Jobs that were already moved to the outbox are appended from there.
    pub async fn send_due_jobs(&self) -> Result<(), StoreError> {
        loop {
            let row = self.move_due_jobs().await?;
            let seconds: Option<f64> = row.try_get("schedule_seconds")?;
            let is_due = seconds.is_some_and(|seconds| seconds <= 0.0);
            let advanced = if is_due { advance_schedules(&self.db, &self.schedule_statements).await? } else { 0 };
            if row.try_get::<i64, _>("jobs")? == 0 && advanced == 0 {
                let pause = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
                *self.schedule_pause() = if is_due { Some(LOCKED_SCHEDULE_PAUSE) } else { pause };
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

    async fn move_due_jobs(&self) -> Result<PgRow, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let started = Instant::now();
        let kept = self.due_jobs.lock().unwrap_or_else(PoisonError::into_inner).take();
        let (mut cursor, expires_at) = kept.filter(|(_, expires_at)| started < *expires_at).unzip();
        let cursor = cursor.get_or_insert_default();
        let (open, times): (Vec<i64>, Vec<i64>) = cursor.open.iter().unzip();
        let statement = self.statements.send_due_jobs().bind(BATCH).bind(cursor.after_id).bind(open).bind(times);
        let row = statement.fetch_one(&mut *connection).await?;
        if let Some(read) = ReadState::new(row.try_get("snapshot")?, row.try_get("now_us")?) {
            let first_due: Option<i64> = row.try_get("first_due_us")?;
            cursor.advance(&read, first_due.map(|due| due - 1), row.try_get("next_xid")?);
            let expires_at =
                expires_at.unwrap_or(started + (started.elapsed() * FULL_SCAN_SPACING).min(MAX_CURSOR_AGE));
            *self.due_jobs.lock().unwrap_or_else(PoisonError::into_inner) = Some((cursor.clone(), expires_at));
        }
        Ok(row)
    }

    /// Resolves when a schedule is due. Await it after [`Self::send_due_jobs`]; it never resolves if that call failed.
    pub async fn schedule_is_due(&self) {
        let pause = self.schedule_pause().take();
        match pause {
            Some(pause) => sleep(pause).await,
            None => pending().await,
        }
    }

    fn schedule_pause(&self) -> MutexGuard<'_, Option<Duration>> {
        self.schedule_pause.lock().unwrap_or_else(PoisonError::into_inner)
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

    /// Refreshes the layouts that let readers skip old time partitions.
    ///
    /// # Errors
    /// If a statement fails.
    pub async fn refresh_layouts(&self) -> Result<(), StoreError> {
        self.refresh(false).await
    }

    /// The same for the topics that have a queue.
    ///
    /// # Errors
    /// If a statement fails.
    pub async fn refresh_queue_layouts(&self) -> Result<(), StoreError> {
        self.refresh(true).await
    }

    async fn refresh(&self, only_queues: bool) -> Result<(), StoreError> {
        let stale = self.statements.stale_layouts().bind(only_queues);
        let stale = stale.fetch_all(&mut *self.db.acquire_for_coordination().await?).await?;
        for topic in stale {
            let mut connection = self.db.acquire_for_coordination().await?;
            let sample = self.statements.sample().bind(None::<Timestamp>).fetch_one(&mut *connection).await?;
            let horizon = self.horizons.lock().unwrap_or_else(PoisonError::into_inner).read(&sample)?;
            // Without a token, the layouts are deleted.
            if horizon.is_none() && sample.try_get::<Option<i64>, _>("token")?.is_some() {
                break;
            }
            let (token, recent_from) = horizon.map(|horizon| (horizon.token, horizon.recent_from)).unzip();
            let statement = self.statements.refresh_layouts().bind(topic.try_get::<i64, _>("id")?);
            statement.bind(token).bind(recent_from).execute(&mut *connection).await?;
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
