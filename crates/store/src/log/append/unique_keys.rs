//! Claims the unique keys of placed records in the transaction that writes them (storage.md D22).

use sha2::{Digest, Sha256};
use sqlx::{PgConnection, Row};

use super::{batcher::Work, transaction::Part};
use crate::{error::StoreError, log::Log, record::unique_key};

/// Adds the records whose keys are taken to the duplicates of their parts. Runs no statement if no record has a key.
///
/// # Errors
/// [`StoreError::Contended`] if another transaction is claiming one of the keys. That record's partition is then isolated.
pub(super) async fn claim_unique_keys(
    log: &Log,
    connection: &mut PgConnection,
    work: &mut [Work],
    parts: &mut [Option<Part>],
) -> Result<(), StoreError> {
    let (mut records, mut topic_ids, mut hashes, mut windows) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for (index, (item, part)) in work.iter().zip(&*parts).enumerate() {
        for (append, first_seq) in part.iter().flat_map(|part| part.placing.writes(&item.pending)) {
            let Some(window_ms) = append.unique_window_ms else { continue };
            for record in append.batch.records() {
                let Some(key) = unique_key(&record) else { continue };
                records.push((index, first_seq.plus(record.offset_delta.into())));
                topic_ids.push(item.partition.topic_id);
                hashes.push(<[u8; 32]>::from(Sha256::digest(key)));
                windows.push(window_ms);
            }
        }
    }
    if records.is_empty() {
        return Ok(());
    }
    let statement = log.state.statements.claim_record_keys().bind(topic_ids).bind(hashes).bind(windows);
    let row = statement.fetch_one(connection).await?;
    if let Some(blocked) = row.try_get::<Option<i32>, _>("blocked")? {
        work[records[blocked as usize].0].is_isolated = true;
        return Err(StoreError::Contended("another transaction is claiming a record's unique key".to_owned()));
    }
    for duplicate in row.try_get::<Vec<i32>, _>("duplicates")? {
        let (index, seq) = records[duplicate as usize];
        if let Some(part) = &mut parts[index] {
            part.placing.duplicates.insert(seq);
        }
    }
    Ok(())
}
