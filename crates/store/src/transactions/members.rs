//! What appends ask about transactions, on the connection of the append.

use std::collections::{HashMap, HashSet};

use sqlx::{PgConnection, Row};

use super::{handle::Transactions, rules::Producer};
use crate::{database::original, error::StoreError, offset::Seq, partition::PartitionKey};

/// The transactions of producers whose batches are about to be written. None of them ends before that is committed.
#[derive(Debug, Default)]
pub(crate) struct Members(HashMap<i64, Member>);

#[derive(Debug, Default)]
struct Member {
    /// `None`: the producer has none.
    transactional_id: Option<String>,
    /// `None`: somebody ends the transaction at this moment.
    epoch: Option<i16>,
    is_ongoing: bool,
    partitions: HashSet<PartitionKey>,
}

/// Why a batch is not part of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Refusal {
    UnknownProducer,
    Fenced,
    /// Of its transaction, or there is none.
    NotAdded,
    Ending,
}

/// What a producer has written to a partition in one append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Written {
    pub(crate) partition: PartitionKey,
    pub(crate) producer_id: i64,
    pub(crate) first_seq: Seq,
    pub(crate) last_seq: Seq,
    pub(crate) records: i64,
}

impl Members {
    /// Kafka: `ProducerStateManager`, `AddPartitionsToTxnManager`.
    pub(crate) fn check(
        &self,
        partition: PartitionKey,
        producer: Producer,
        transactional_id: Option<&str>,
    ) -> Result<(), Refusal> {
        let member = self.0.get(&producer.id).ok_or(Refusal::UnknownProducer)?;
        let of_producer = member.transactional_id.as_deref().ok_or(Refusal::UnknownProducer)?;
        if transactional_id.is_some_and(|id| id != of_producer) {
            return Err(Refusal::UnknownProducer);
        }
        match member.epoch.ok_or(Refusal::Ending)? {
            epoch if epoch != producer.epoch => Err(Refusal::Fenced),
            _ if member.is_ongoing && member.partitions.contains(&partition) => Ok(()),
            _ => Err(Refusal::NotAdded),
        }
    }
}

impl Transactions {
    pub(crate) async fn members(&self, connection: &mut PgConnection, ids: &[i64]) -> Result<Members, StoreError> {
        let mut members = Members::default();
        if ids.is_empty() {
            return Ok(members);
        }
        for row in self.statements.members().bind(ids).fetch_all(connection).await? {
            let member = members.0.entry(row.try_get("producer_id")?).or_default();
            member.transactional_id = row.try_get::<Option<String>, _>("transactional_id")?.map(original);
            member.epoch = row.try_get("producer_epoch")?;
            member.is_ongoing = row.try_get::<Option<bool>, _>("is_ongoing")?.unwrap_or(false);
            if let (Some(topic_id), Some(partition_id)) = (row.try_get("topic_id")?, row.try_get("partition_id")?) {
                member.partitions.insert(PartitionKey::new(topic_id, partition_id));
            }
        }
        Ok(members)
    }

    /// One for each producer and partition.
    pub(crate) async fn note_written(
        &self,
        connection: &mut PgConnection,
        written: &[Written],
    ) -> Result<(), StoreError> {
        if written.is_empty() {
            return Ok(());
        }
        let column = |value: fn(&Written) -> i64| written.iter().map(value).collect::<Vec<i64>>();
        let statement = self.statements.extend().bind(column(|written| written.partition.topic_id));
        let statement = statement.bind(written.iter().map(|w| w.partition.partition_id).collect::<Vec<i32>>());
        let statement = statement.bind(column(|written| written.producer_id));
        let statement = statement.bind(column(|written| written.first_seq.get()));
        let statement = statement.bind(column(|written| written.last_seq.get()));
        let noted = statement.bind(column(|written| written.records)).execute(connection).await?;
        match noted.rows_affected() == written.len() as u64 {
            true => Ok(()),
            // It ended, and the next one began, between the look and the lock.
            false => Err(StoreError::Contended(
                "the producer's transaction ended while its records were being written".to_owned(),
            )),
        }
    }
}
