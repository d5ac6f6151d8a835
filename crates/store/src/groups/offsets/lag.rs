use std::{collections::HashMap, time::Duration};

use sqlx::{PgConnection, Row, postgres::PgRow};

use crate::{
    database::original,
    error::StoreError,
    groups::Groups,
    locator::{BindBounds, LogBounds, StartCheck},
    offset::{Offset, Seq},
    partition::{BindPartitions, PartitionKey},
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

    /// The first record that the group can read and has not finished.
    fn first_unread(&self) -> Option<Seq> {
        // A queue's committed offset is published with a delay.
        (self.records() > 0).then(|| self.committed.max(self.log_start).seq())
    }

    fn read(row: &PgRow, logs: &HashMap<PartitionKey, LogBounds>) -> Result<Lag, StoreError> {
        let partition = PartitionKey::read(row)?;
        let missing = || StoreError::Internal("cannot determine the partition's log end offset".to_owned());
        let log = logs.get(&partition).ok_or_else(missing)?;
        Ok(Lag {
            group: original(row.try_get("consumer_group")?),
            topic: row.try_get("topic_name")?,
            partition,
            committed: Offset::new(row.try_get("offset_value")?),
            log_start: log.start.offset(),
            log_end: log.next.offset(),
            stable_end: log.stable.offset(),
            unread_for: None,
            skips_batches: row.try_get("skips_batches")?,
            queue_lag: row.try_get("queue_lag")?,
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
        let queues = self.statements.offsets.queue_lag().bind(&groups).fetch_all(&mut *connection).await?;
        let statement = self.statements.offsets.lag().bind(&groups);
        let statement = statement
            .bind(queues.iter().map(|row| row.try_get("consumer_group")).collect::<Result<Vec<&str>, _>>()?)
            .bind_partitions(queues.iter().map(PartitionKey::read).collect::<Result<Vec<_>, _>>()?)
            .bind(queues.iter().map(|row| row.try_get("lag")).collect::<Result<Vec<Option<i64>>, _>>()?);
        let rows = statement.fetch_all(&mut *connection).await?;
        let mut partitions = rows.iter().map(PartitionKey::read).collect::<Result<Vec<_>, _>>()?;
        partitions.sort_unstable();
        partitions.dedup();
        let logs = self.locator.ends(&mut connection, &partitions, StartCheck::Exact).await?;
        let mut lags = rows.iter().map(|row| Lag::read(row, &logs)).collect::<Result<Vec<_>, _>>()?;
        self.add_ages(&mut connection, &mut lags).await?;
        Ok(lags)
    }

    async fn add_ages(&self, connection: &mut PgConnection, lags: &mut [Lag]) -> Result<(), StoreError> {
        let (behind, seqs): (Vec<&mut Lag>, Vec<Seq>) =
            lags.iter_mut().filter_map(|lag| lag.first_unread().map(|seq| (lag, seq))).unzip();
        if behind.is_empty() {
            return Ok(());
        }
        let partitions: Vec<PartitionKey> = behind.iter().map(|lag| lag.partition).collect();
        let layouts = self.locator.layouts(connection, &partitions).await?;
        let bounds: Vec<_> = layouts.iter().zip(&seqs).map(|(layout, seq)| layout.bounds_from(*seq)).collect();
        let statement = self.statements.offsets.record_ages().bind_partitions(&partitions);
        let statement = statement.bind(seqs.iter().map(|seq| seq.get()).collect::<Vec<_>>()).bind_row_bounds(&bounds);
        let ages: Vec<Option<f64>> = statement.fetch_one(connection).await?.try_get("seconds")?;
        for (lag, seconds) in behind.into_iter().zip(ages) {
            lag.unread_for = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds.max(0.0)).ok());
        }
        Ok(())
    }
}
