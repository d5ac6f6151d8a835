//! Producers that are not remembered are looked up in the rows that carry their batches (storage.md D6).

use sqlx::{PgConnection, Row};
use wire::batch::BatchHeader;

use super::sequence::{BATCHES_TO_RETAIN, MissingRecords, ProducerEntry, Producers, StoredBatch};
use crate::{
    error::StoreError,
    log::Log,
    offset::{Offset, Seq},
    partition::PartitionKey,
};

/// Looks up the producers of these batches that `producers` does not know.
pub(super) async fn learn(
    producers: &mut Producers,
    log: &Log,
    connection: &mut PgConnection,
    partition: PartitionKey,
    batches: &[&BatchHeader],
) -> Result<(), StoreError> {
    for batch in batches {
        if batch.producer_id < 0 || producers.knows(batch.producer_id) {
            continue;
        }
        let mut entry = stored_batches(log, connection, partition, batch.producer_id).await?;
        if let Some(entry) = &mut entry
            && let Some(end) = entry.end_offset()
            && entry.skipped_by(batch).is_some()
        {
            entry.missing = missing_records(log, connection, partition, end).await?;
        }
        producers.learn(batch.producer_id, entry);
    }
    Ok(())
}

/// Whether the log may have lost records at or after an offset.
async fn missing_records(
    log: &Log,
    connection: &mut PgConnection,
    partition: PartitionKey,
    from: Offset,
) -> Result<MissingRecords, StoreError> {
    let statement = log.state.statements.missing_records().bind(partition.topic_id).bind(partition.partition_id);
    let row = statement.bind(from.get()).fetch_one(connection).await?;
    let max_deleted = if row.try_get("has_deleted")? { row.try_get("later_offsets")? } else { 0 };
    Ok(MissingRecords { max_deleted, was_recovered: row.try_get("was_recovered")? })
}

/// The last batches of a producer on a partition.
async fn stored_batches(
    log: &Log,
    connection: &mut PgConnection,
    partition: PartitionKey,
    producer_id: i64,
) -> Result<Option<ProducerEntry>, StoreError> {
    let rows = log
        .state
        .statements
        .producer_batches()
        .bind(partition.topic_id)
        .bind(partition.partition_id)
        .bind(producer_id)
        .bind(BATCHES_TO_RETAIN as i64)
        .fetch_all(connection)
        .await?;
    let mut entry: Option<ProducerEntry> = None;
    for row in rows {
        let epoch: i16 = row.try_get("epoch")?;
        let record_count: i32 = row.try_get("records")?;
        let last_seq = Seq::new(row.try_get("last_seq")?);
        let stored = StoredBatch {
            base_sequence: row.try_get("base_sequence")?,
            record_count,
            base_offset: last_seq.next().plus(-i64::from(record_count)).offset(),
            append_time: row.try_get("append_time")?,
        };
        match &mut entry {
            None => entry = Some(ProducerEntry::new(epoch, stored)),
            Some(newer) if newer.epoch == epoch => newer.push_older(stored),
            Some(_) => break,
        }
    }
    Ok(entry)
}
