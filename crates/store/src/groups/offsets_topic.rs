//! The records of `__consumer_offsets`, which are derived from the offsets and groups while a client reads them (storage.md D23).

use std::{
    collections::BTreeMap,
    sync::{
        Arc, LazyLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use sqlx::{Row, postgres::PgRow};
use tokio::{sync::Mutex, time::Instant};
use uuid::Uuid;

use crate::{
    catalog::{Topic, TopicConfig},
    database::{Database, advisory_key, original, statements},
    error::StoreError,
    offset::Offset,
    partition::PartitionKey,
};

/// The minimum time between two comparisons of the log with the tables.
const REFRESH_INTERVAL: Duration = Duration::from_millis(250);
/// The pause after a comparison is at least this multiple of its duration.
const PAUSE_FACTOR: u32 = 20;

statements! {
    struct OffsetsTopicStatements where written_ms = "floor(extract(epoch FROM written_at) * 1000)::bigint";

    /// ($1 lock key) → start_offset, end_offset.
    refresh_offsets_topic: "SELECT * FROM {kafka_refresh_offsets_topic}($1)";

    /// → has_records.
    has_offset_records: "SELECT max(log_offset) IS NOT NULL AS has_records FROM {kafka_offsets_topic}";

    /// ($1 first offset, $2 bytes) → the fields of `OffsetsRecord`.
    offset_records: "SELECT log_offset, {written_ms} AS written_ms, consumer_group, topic_name, partition_id, is_tombstone, \
          committed, leader_epoch, metadata, group_state, \
          floor(extract(epoch FROM CASE WHEN isfinite(changed_at) THEN changed_at END) * 1000)::bigint AS changed_ms \
        FROM (SELECT *, sum(octet_length(group_state)) OVER (ORDER BY log_offset ROWS UNBOUNDED PRECEDING EXCLUDE CURRENT ROW) AS bytes \
          FROM (SELECT * FROM {kafka_offsets_topic} WHERE log_offset >= $1 ORDER BY log_offset LIMIT least($2 / 32 + 1, 10000)) r) r \
        WHERE coalesce(bytes, 0) <= $2 ORDER BY log_offset";

    /// ($1 milliseconds, or null for the latest time) → log_offset and written_ms of the first record from then on.
    offset_record_at: "SELECT log_offset, {written_ms} AS written_ms FROM {kafka_offsets_topic} \
        WHERE {written_ms} >= coalesce($1, (SELECT max({written_ms}) FROM {kafka_offsets_topic})) ORDER BY log_offset LIMIT 1";
}

/// One record of the topic.
#[derive(Debug)]
pub struct OffsetsRecord {
    pub offset: Offset,
    /// Milliseconds since 1970.
    pub timestamp: i64,
    pub group: String,
    /// The topic and partition of a committed offset; `None` in the record of the group itself.
    pub partition: Option<(String, i32)>,
    /// `None` in a tombstone.
    pub value: Option<OffsetsValue>,
}

/// The value of a record. Only a group's own record has a `group_state`.
#[derive(Debug)]
pub struct OffsetsValue {
    /// The committed offset, or the group's generation.
    pub committed: i64,
    pub leader_epoch: Option<i32>,
    pub metadata: String,
    /// The time of the commit in milliseconds since 1970, or else the time at which it was noticed.
    pub changed_at: i64,
    pub group_state: Option<Vec<u8>>,
}

/// The `__consumer_offsets` topic; cheap to clone.
#[derive(Clone)]
pub struct OffsetsTopic {
    db: Database,
    state: Arc<State>,
}

struct State {
    statements: OffsetsTopicStatements,
    lock_key: i64,
    /// The log start and end offsets, and when they expire.
    bounds: Mutex<Option<((Offset, Offset), Instant)>>,
    has_records: AtomicBool,
}

impl OffsetsTopic {
    pub const NAME: &str = "__consumer_offsets";
    /// The only partition. No row of the topic table has this ID.
    pub const PARTITION: PartitionKey = PartitionKey { topic_id: -1, partition_id: 0 };

    pub(crate) fn new(db: Database) -> Self {
        let (statements, lock_key) = (OffsetsTopicStatements::new(db.tables()), advisory_key(db.tables(), Self::NAME));
        let state = State { statements, lock_key, bounds: Mutex::default(), has_records: AtomicBool::default() };
        Self { db, state: Arc::new(state) }
    }

    #[must_use]
    pub fn topic() -> Arc<Topic> {
        static TOPIC: LazyLock<Arc<Topic>> = LazyLock::new(|| {
            let configs = BTreeMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]);
            Arc::new(Topic {
                id: OffsetsTopic::PARTITION.topic_id,
                name: OffsetsTopic::NAME.to_owned(),
                topic_id: Uuid::from_bytes(*b"consumer_offsets"),
                partition_count: 1,
                config: TopicConfig::parse(&configs, &BTreeMap::new()),
                configs,
                created_at_ms: 0,
            })
        });
        Arc::clone(&TOPIC)
    }

    /// Whether a client has ever read a record. While PostgreSQL is unavailable, this is the last known result.
    pub async fn has_records(&self) -> bool {
        let query = async {
            let mut connection = self.db.acquire_for_reads().await?;
            let row = self.state.statements.has_offset_records().fetch_one(&mut *connection).await?;
            Ok::<bool, StoreError>(row.try_get("has_records")?)
        };
        if !self.state.has_records.load(Ordering::Relaxed) && query.await.unwrap_or_default() {
            self.state.has_records.store(true, Ordering::Relaxed);
        }
        self.state.has_records.load(Ordering::Relaxed)
    }

    /// Appends what has changed, and returns the log start and end offsets. A recent result is reused unless it ends before
    /// `position`, which a client can have from another gateway.
    ///
    /// # Errors
    /// If the query fails, or a recovery is due.
    pub async fn bounds(&self, position: Offset) -> Result<(Offset, Offset), StoreError> {
        let mut cached = self.state.bounds.lock().await;
        let started = Instant::now();
        if let Some((bounds, _)) = cached.filter(|((_, end), expires)| started < *expires && position <= *end) {
            return Ok(bounds);
        }
        let mut connection = self.db.acquire_for_reads().await?;
        let row =
            self.state.statements.refresh_offsets_topic().bind(self.state.lock_key).fetch_one(&mut *connection).await?;
        let (Some(start), Some(end)) = (row.try_get("start_offset")?, row.try_get("end_offset")?) else {
            return Err(StoreError::Unavailable(
                "it was restarted or restored, and the recovery has not finished".into(),
            ));
        };
        let bounds = (Offset::new(start), Offset::new(end));
        *cached = Some((bounds, Instant::now() + REFRESH_INTERVAL.max(started.elapsed() * PAUSE_FACTOR)));
        Ok(bounds)
    }

    /// The records from an offset on: at least one, and otherwise enough to fill about `max_bytes`.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn read(&self, from: Offset, max_bytes: usize) -> Result<Vec<OffsetsRecord>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let statement = self.state.statements.offset_records().bind(from.get()).bind(max_bytes as i64);
        statement.fetch_all(&mut *connection).await?.iter().map(OffsetsRecord::read).collect()
    }

    /// The offset and timestamp of the first record at or after `timestamp`, or with the largest timestamp.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn find(&self, timestamp: Option<i64>) -> Result<Option<(Offset, i64)>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let row = self.state.statements.offset_record_at().bind(timestamp).fetch_optional(&mut *connection).await?;
        row.map(|row| Ok((Offset::new(row.try_get("log_offset")?), row.try_get("written_ms")?))).transpose()
    }
}

impl OffsetsRecord {
    fn read(row: &PgRow) -> Result<Self, StoreError> {
        let (timestamp, partition): (i64, i32) = (row.try_get("written_ms")?, row.try_get("partition_id")?);
        let value = || {
            Ok::<_, StoreError>(OffsetsValue {
                committed: row.try_get("committed")?,
                leader_epoch: row.try_get("leader_epoch")?,
                metadata: original(row.try_get::<Option<String>, _>("metadata")?.unwrap_or_default()),
                changed_at: row.try_get::<Option<i64>, _>("changed_ms")?.unwrap_or(timestamp),
                group_state: row.try_get("group_state")?,
            })
        };
        Ok(Self {
            offset: Offset::new(row.try_get("log_offset")?),
            timestamp,
            group: original(row.try_get("consumer_group")?),
            partition: if partition < 0 { None } else { Some((row.try_get("topic_name")?, partition)) },
            value: if row.try_get("is_tombstone")? { None } else { Some(value()?) },
        })
    }
}
