use std::time::Duration;

use sqlx::{Row, postgres::PgRow};

use crate::{
    database::original,
    error::StoreError,
    groups::Groups,
    offset::{Offset, Seq},
    partition::PartitionKey,
};

/// How far a group is in a partition, and how far the partition is.
#[derive(Debug, Clone, PartialEq)]
pub struct Lag {
    pub group: String,
    pub topic: String,
    pub partition: PartitionKey,
    /// The next offset to read; 0 where a Kafka client committed a negative one.
    pub committed: Offset,
    pub log_start: Offset,
    /// The high watermark.
    pub log_end: Offset,
    /// The last stable offset: readers of committed records get no further while a transaction is open.
    pub stable_end: Offset,
    /// Age of the first record that the group has not done; `None` if there is none.
    pub unread_for: Option<Duration>,
    /// It is one of pgQueue's workers, who see rows only, and the topic has record batches that are stored whole.
    pub skips_batches: bool,
    /// The unfinished records, if the group uses the partition as a queue and so finishes records out of order.
    pub queue_lag: Option<i64>,
}

impl Lag {
    /// Records that can be read, as far as transactions have ended, and are not done.
    #[must_use]
    pub fn records(&self) -> i64 {
        let behind = (self.stable_end.get() - self.committed.max(self.log_start).get()).max(0);
        self.queue_lag.map_or(behind, |unfinished| unfinished.min(behind))
    }

    /// How far the group is past the end of the log (STUCK_AHEAD); mostly 0.
    #[must_use]
    pub fn ahead_by(&self) -> i64 {
        (self.committed.get() - self.log_end.get()).max(0)
    }

    fn read(row: &PgRow) -> Result<Lag, StoreError> {
        let seq = |name: &str| Ok::<Seq, StoreError>(Seq::new(row.try_get(name)?));
        let unread_seconds: Option<f64> = row.try_get("unread_seconds")?;
        let queue_lag: Option<i64> = row.try_get("queue_lag")?;
        // A queue's committed offset is published with a delay.
        let unread_seconds = unread_seconds.filter(|_| queue_lag != Some(0));
        Ok(Lag {
            group: original(row.try_get("consumer_group")?),
            topic: row.try_get("topic_name")?,
            partition: PartitionKey::read(row)?,
            committed: Offset::new(row.try_get("offset_value")?),
            log_start: seq("log_start_seq")?.offset(),
            log_end: seq("next_seq")?.offset(),
            stable_end: seq("stable_seq")?.offset(),
            unread_for: unread_seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()),
            skips_batches: row.try_get("skips_batches")?,
            queue_lag,
        })
    }
}

impl Groups {
    /// The lag of some groups, or of all that have committed anything, pgQueue's included; by group, topic and
    /// partition. An index look-up or two for each of their partitions.
    ///
    /// # Errors
    /// As every statement.
    pub async fn lag(&self, groups: Option<&[&str]>) -> Result<Vec<Lag>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let groups = groups.map(|groups| encoding.all_stored(groups.iter().copied()));
        let rows = self.statements.offsets.lag().bind(groups).fetch_all(&mut *connection).await?;
        rows.iter().map(Lag::read).collect()
    }
}
