//! Returns dead records to their queues with the functions of `R__redrive.sql`, one transaction per batch.

use std::sync::Arc;

use sqlx::{Connection, Row, postgres::PgRow};

use crate::{
    database::{Database, Statement, original, retry::while_contended, statements},
    error::StoreError,
};

/// The cutoff travels in Unix microseconds.
const CUTOFF: &str = "timestamptz 'epoch' + $4::bigint * interval '1 microsecond'";

/// Counting takes as long as the number of dead records requires, and a batch may wait for a concurrent redrive.
const TIMEOUTS: &str = "SET LOCAL statement_timeout = '1h'; SET LOCAL lock_timeout = '1min'";

statements! {
    pub(super) struct RedriveStatements where cutoff = CUTOFF;

    /// ($1 group, $2 topic) → consumer_group, topic_id, topic_name, letter_topic_id, cutoff.
    targets: "SELECT t.*, (extract(epoch FROM now()) * 1000000)::bigint AS cutoff FROM {kafka_redrive_targets}($1, $2) t";

    /// ($1 group, $2 topic, $3 letter topic, $4 cutoff, $5 limit, $6 progress) → progress, requeued, republished.
    batch: "SELECT * FROM {kafka_redrive_batch}($1, $2, $3, {cutoff}, $5, $6)";

    /// ($1 group, $2 topic, $3 letter topic, $4 cutoff) → in_log, expired.
    count: "SELECT * FROM {kafka_redrive_count}($1, $2, $3, {cutoff})";

    /// The same parameters → copies: the expired records that have a copy in a dead letter.
    count_copies: "SELECT {kafka_redrive_count_copies}($1, $2, $3, {cutoff}) AS copies";
}

/// Selects dead records. At least one of `group` and `topic` is required.
#[derive(Debug, Clone, Copy, Default)]
pub struct RedriveRequest<'a> {
    pub group: Option<&'a str>,
    /// A source topic or a dead-letter topic.
    pub topic: Option<&'a str>,
    /// The maximum number of records to requeue or republish, in total.
    pub limit: Option<i64>,
    /// Counts the records without changing anything.
    pub is_dry_run: bool,
    /// `topic` selects only its own queue, and not the queues that have it as their dead-letter topic.
    pub only_source: bool,
}

/// The outcome for one group and source topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Redriven {
    pub group: String,
    pub topic: String,
    pub requeued: i64,
    pub republished: i64,
    /// 0 if the limit was reached.
    pub unrecoverable: i64,
}

/// A row of `kafka_redrive_targets`.
struct Target {
    stored_group: String,
    topic_id: i64,
    topic: String,
    letter_topic_id: Option<i64>,
    cutoff: i64,
}

impl Target {
    fn read(row: &PgRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            stored_group: row.try_get("consumer_group")?,
            topic_id: row.try_get("topic_id")?,
            topic: row.try_get("topic_name")?,
            letter_topic_id: row.try_get("letter_topic_id")?,
            cutoff: row.try_get("cutoff")?,
        })
    }

    fn bind<'q>(&'q self, statement: Statement<'q>) -> Statement<'q> {
        statement.bind(&self.stored_group).bind(self.topic_id).bind(self.letter_topic_id).bind(self.cutoff)
    }
}

/// Redrives dead records; cheap to clone.
#[derive(Clone)]
pub struct Redrive {
    db: Database,
    statements: Arc<RedriveStatements>,
}

impl Redrive {
    pub(crate) fn new(db: Database) -> Self {
        Self { statements: Arc::new(RedriveStatements::new(db.tables())), db }
    }

    /// Redrives the records that were dead when the call began, and returns a row for each selected group and topic.
    /// The result is empty if the request matches no queue.
    ///
    /// # Errors
    /// As every statement. Earlier batches remain committed, and another call continues the work.
    pub async fn run(&self, request: RedriveRequest<'_>) -> Result<Vec<Redriven>, StoreError> {
        let mut remaining = request.limit.unwrap_or(i64::MAX);
        let mut outcomes = Vec::new();
        let mut targets = self.targets(request).await?;
        targets.retain(|target| !request.only_source || request.topic == Some(&target.topic));
        for target in targets {
            let (requeued, republished, unrecoverable) = match request.is_dry_run {
                true => self.preview(&target, remaining).await?,
                false => self.apply(&target, remaining).await?,
            };
            remaining -= requeued + republished;
            let group = original(target.stored_group);
            outcomes.push(Redriven { group, topic: target.topic, requeued, republished, unrecoverable });
        }
        Ok(outcomes)
    }

    /// Whether the group uses any topic as a queue.
    ///
    /// # Errors
    /// As every statement.
    pub async fn has_queues(&self, group: &str) -> Result<bool, StoreError> {
        Ok(!self.targets(RedriveRequest { group: Some(group), ..RedriveRequest::default() }).await?.is_empty())
    }

    async fn targets(&self, request: RedriveRequest<'_>) -> Result<Vec<Target>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let [group, topic] = [request.group, request.topic].map(|name| name.map(|name| encoding.stored(name)));
        let rows = self.statements.targets().bind(group).bind(topic).fetch_all(&mut *connection).await?;
        Ok(rows.iter().map(Target::read).collect::<Result<_, _>>()?)
    }

    /// Returns the numbers of requeued, republished and unrecoverable records.
    async fn apply(&self, target: &Target, limit: i64) -> Result<(i64, i64, i64), StoreError> {
        let (mut requeued, mut republished) = (0, 0);
        let mut progress: Option<Vec<i64>> = None;
        while requeued + republished < limit {
            let remaining = limit - requeued - republished;
            let batch = || target.bind(self.statements.batch()).bind(remaining).bind(progress.clone());
            let row = while_contended!(self.fetch(batch()).await)?;
            requeued += row.try_get::<i64, _>("requeued")?;
            republished += row.try_get::<i64, _>("republished")?;
            progress = row.try_get("progress")?;
            if progress.is_none() && requeued + republished < limit {
                let expired = self.fetch(target.bind(self.statements.count())).await?.try_get("expired")?;
                return Ok((requeued, republished, expired));
            }
        }
        Ok((requeued, republished, 0))
    }

    /// Returns what [`Redrive::apply`] would.
    async fn preview(&self, target: &Target, limit: i64) -> Result<(i64, i64, i64), StoreError> {
        let counts = self.fetch(target.bind(self.statements.count())).await?;
        let (in_log, expired): (i64, i64) = (counts.try_get("in_log")?, counts.try_get("expired")?);
        if in_log >= limit || expired == 0 {
            return Ok((in_log.min(limit), 0, 0));
        }
        let copies: i64 = self.fetch(target.bind(self.statements.count_copies())).await?.try_get("copies")?;
        let unrecoverable = if in_log + copies < limit { (expired - copies).max(0) } else { 0 };
        Ok((in_log, copies.min(limit - in_log), unrecoverable))
    }

    /// Runs a statement in a transaction of its own.
    async fn fetch(&self, statement: Statement<'_>) -> Result<PgRow, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let mut transaction = connection.begin().await?;
        sqlx::raw_sql(TIMEOUTS).execute(&mut *transaction).await?;
        let row = statement.fetch_one(&mut *transaction).await?;
        transaction.commit().await?;
        Ok(row)
    }
}
