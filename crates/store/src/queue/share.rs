//! Acquires and acknowledges records for share consumers.

use std::{collections::BTreeMap, ops::Range};

use sqlx::{Postgres, Row, pool::PoolConnection, postgres::PgRow};
use tokio::sync::SemaphorePermit;

use super::Queues;
use crate::{
    database::{Statement, statements},
    error::{StoreError, from_acquisition},
    log::Isolation,
    offset::Offset,
    partition::PartitionKey,
};

/// Whether group $1 is a classic or consumer group.
const HAS_OTHER_TYPE: &str =
    "EXISTS (SELECT FROM {kafka_group} g WHERE g.group_id = $1 AND g.protocol_type <> 'share')";

statements! {
    pub(super) struct ShareStatements where has_other_type = HAS_OTHER_TYPE;

    exchange: include_str!("exchange.sql");

    /// ($1 group, $2 topic) → has_other_type, has_members, is_started. A simple consumer's group has only committed offsets.
    position: "SELECT {has_other_type} \
          OR NOT EXISTS (SELECT FROM {kafka_group} g WHERE g.group_id = $1) \
          AND NOT EXISTS (SELECT FROM {kafka_queue} q WHERE q.consumer_group = $1 AND q.topic_id = $2) \
          AND EXISTS (SELECT FROM {consumer_offset} o WHERE o.consumer_group = $1 AND o.kafka_offset IS NOT NULL) \
          AS has_other_type, \
          EXISTS (SELECT FROM {kafka_group} g WHERE g.group_id = $1 AND g.has_members) AS has_members, \
          {kafka_queue_is_started}($1, $2) AS is_started";

    /// ($1 group, $2 topic, $3 start offsets).
    start: "SELECT {kafka_queue_start}($1, $2, $3) WHERE NOT {has_other_type}";

    /// ($1 group, $2 owner).
    release: "SELECT {kafka_share_release}($1, $2)";
}

/// The holder of record locks.
#[derive(Debug, Clone, Copy)]
pub struct ShareMember<'a> {
    pub group_id: &'a str,
    pub owner: &'a str,
    pub lock_duration_ms: i32,
}

/// The acknowledgement types of KIP-932 and KIP-1222, with their protocol values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AcknowledgeType {
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,
    Renew = 4,
}

/// Ascending, disjoint runs of offsets for each partition.
pub type Acknowledgements = BTreeMap<PartitionKey, Vec<(Range<Offset>, AcknowledgeType)>>;

/// Why none of a partition's acknowledgements was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AcknowledgeError {
    /// The member does not hold one of the records.
    InvalidRecordState,
    /// One of the records was never delivered.
    InvalidRequest,
}

/// The records to acquire from one topic.
#[derive(Debug, Clone, Copy)]
pub struct AcquireRequest<'a> {
    pub topic_id: i64,
    pub partitions: &'a [i32],
    pub max_records: i32,
    /// The first row is acquired even if it is larger.
    pub max_bytes: usize,
    /// Per partition.
    pub max_record_locks: i32,
    pub isolation: Isolation,
    /// Exceeds `max_records` to complete a batch row.
    pub whole_batches: bool,
}

impl AcquireRequest<'_> {
    pub fn keys(&self) -> impl Iterator<Item = PartitionKey> {
        self.partitions.iter().map(|index| PartitionKey::new(self.topic_id, *index))
    }
}

/// Consecutive offsets with the same delivery count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcquiredRun {
    pub offsets: Range<Offset>,
    pub delivery_count: i32,
}

/// The committed result of [`Queues::exchange`].
#[derive(Debug, Default)]
pub struct Exchanged {
    /// Of the partitions whose acknowledgements failed.
    pub errors: BTreeMap<PartitionKey, AcknowledgeError>,
    /// Ascending runs by partition.
    pub acquired: BTreeMap<i32, Vec<AcquiredRun>>,
    /// The database's recovery epoch, if records were acquired and it has one.
    pub recovery_epoch: Option<i32>,
    /// Nothing was acquired because the group has no position in the topic.
    pub needs_start: bool,
}

/// Whether share consumers of a group can read a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SharePosition {
    Started,
    /// [`Queues::start`] must be called first.
    NotStarted,
    /// Not started, and the group is empty or does not exist. Starting it would undo a deletion.
    NoMembers,
    /// The group ID belongs to ordinary consumers.
    OtherGroupType,
}

impl Queues {
    /// Applies the acknowledgements and then acquires records, with one round trip and one commit.
    ///
    /// # Errors
    /// If the statement fails; [`StoreError::InvalidConfig`] if the group orders by key and reaches a batch row.
    pub async fn exchange(
        &self,
        member: ShareMember<'_>,
        acknowledgements: &Acknowledgements,
        acquire: Option<AcquireRequest<'_>>,
    ) -> Result<Exchanged, StoreError> {
        let (_permit, mut connection) = self.share_connection().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let statement = self.share_statements.exchange().bind(encoding.stored(member.group_id));
        let statement = statement.bind(encoding.stored(member.owner)).bind(member.lock_duration_ms);
        let statement = bind_acquire(bind_acknowledgements(statement, acknowledgements), acquire);
        read_exchanged(&statement.fetch_all(&mut *connection).await.map_err(from_acquisition)?, acknowledgements)
    }

    /// # Errors
    /// If the query fails.
    pub async fn share_position(&self, group_id: &str, topic_id: i64) -> Result<SharePosition, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let group_id = self.db.encoding(&mut connection).await?.stored(group_id);
        let row = self.share_statements.position().bind(group_id).bind(topic_id).fetch_one(&mut *connection).await?;
        Ok(match (row.try_get("has_other_type")?, row.try_get("is_started")?) {
            (true, _) => SharePosition::OtherGroupType,
            (false, true) => SharePosition::Started,
            (false, false) if row.try_get("has_members")? => SharePosition::NotStarted,
            (false, false) => SharePosition::NoMembers,
        })
    }

    /// Sets the start offset of every partition, unless the group already has a position in the topic.
    ///
    /// # Errors
    /// If the statement fails.
    pub async fn start(&self, group_id: &str, topic_id: i64, offsets: &[Offset]) -> Result<(), StoreError> {
        let (_permit, mut connection) = self.share_connection().await?;
        let group_id = self.db.encoding(&mut connection).await?.stored(group_id);
        let offsets: Vec<i64> = offsets.iter().map(|offset| offset.get()).collect();
        self.share_statements.start().bind(group_id).bind(topic_id).bind(offsets).execute(&mut *connection).await?;
        Ok(())
    }

    /// Releases all records of an owner, without a backoff.
    ///
    /// # Errors
    /// If the statement fails.
    pub async fn release_all(&self, group_id: &str, owner: &str) -> Result<(), StoreError> {
        let (_permit, mut connection) = self.share_connection().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let statement = self.share_statements.release().bind(encoding.stored(group_id)).bind(encoding.stored(owner));
        statement.execute(&mut *connection).await?;
        Ok(())
    }

    async fn share_connection(&self) -> Result<(SemaphorePermit<'_>, PoolConnection<Postgres>), StoreError> {
        let permit = tokio::time::timeout(self.db.config().postgres.acquire_timeout, self.share_permits.acquire());
        let busy = || StoreError::Unavailable("timed out waiting for a connection for share consumers".to_owned());
        let permit = permit.await.ok().and_then(Result::ok).ok_or_else(busy)?;
        Ok((permit, self.db.acquire_for_coordination().await?))
    }
}

fn bind_acknowledgements<'q>(statement: Statement<'q>, acknowledgements: &Acknowledgements) -> Statement<'q> {
    let (topics, partitions): (Vec<i64>, Vec<i32>) =
        acknowledgements.keys().map(|key| (key.topic_id, key.partition_id)).unzip();
    let (mut first_runs, mut last_runs) = (Vec::new(), Vec::new());
    let (mut firsts, mut lasts, mut types) = (Vec::new(), Vec::new(), Vec::new());
    for runs in acknowledgements.values() {
        first_runs.push(types.len() as i32 + 1);
        for (offsets, acknowledge_type) in runs {
            firsts.push(offsets.start.get());
            lasts.push(offsets.end.get() - 1);
            types.push(*acknowledge_type as i16);
        }
        last_runs.push(types.len() as i32);
    }
    statement.bind(topics).bind(partitions).bind(first_runs).bind(last_runs).bind(firsts).bind(lasts).bind(types)
}

fn bind_acquire<'q>(statement: Statement<'q>, acquire: Option<AcquireRequest<'_>>) -> Statement<'q> {
    statement
        .bind(acquire.map(|request| request.topic_id))
        .bind(acquire.map(|request| request.partitions))
        .bind(acquire.map(|request| request.max_records))
        .bind(acquire.map(|request| i64::try_from(request.max_bytes).unwrap_or(i64::MAX)))
        .bind(acquire.map(|request| request.max_record_locks))
        .bind(acquire.map(|request| request.isolation == Isolation::ReadCommitted))
        .bind(acquire.map(|request| request.whole_batches))
}

/// The first rows are those of the acknowledged partitions, in their order.
fn read_exchanged(rows: &[PgRow], acknowledgements: &Acknowledgements) -> Result<Exchanged, StoreError> {
    let mut exchanged = Exchanged::default();
    for (partition, row) in acknowledgements.keys().zip(rows) {
        match row.try_get("error")? {
            None => None,
            Some("INVALID_REQUEST") => exchanged.errors.insert(*partition, AcknowledgeError::InvalidRequest),
            Some(_) => exchanged.errors.insert(*partition, AcknowledgeError::InvalidRecordState),
        };
    }
    for row in rows.iter().skip(acknowledgements.len()) {
        let Some(partition) = row.try_get("partition_id")? else {
            exchanged.needs_start = true;
            continue;
        };
        let offsets = Offset::new(row.try_get("first_offset")?)..Offset::new(row.try_get("last_offset")?).next();
        let run = AcquiredRun { offsets, delivery_count: row.try_get("delivery_count")? };
        exchanged.acquired.entry(partition).or_default().push(run);
        exchanged.recovery_epoch = row.try_get("recovery_epoch")?;
    }
    Ok(exchanged)
}
