//! Small appends in one statement, where a transaction with COPY takes five round trips.
//!
//! The offsets are given out before the lock is held, from what the gateway remembers of the end of
//! each partition. The statement takes the locks, compares, and writes the partitions whose end is
//! where it was expected; that is always so while no other gateway or pgQueue client appends to them.

use std::collections::HashMap;

use sqlx::{PgConnection, Row};

use super::{
    batcher::Work,
    placing::{AppendedAt, Placing},
    transaction::{Outcome, Part},
};
use crate::{
    error::StoreError,
    log::Log,
    offset::Seq,
    partition::{BindPartitions, PartitionKey},
    record::{RowArrays, RowMaker},
};

/// More rows are quicker by COPY.
const MAX_ROWS: i32 = 128;
const MAX_BYTES: usize = 256 * 1024;

/// Writes all partitions of `work`, which is sorted, if they are small and well remembered; `None`: they
/// are not.
///
/// # Errors
/// Nobody knows whether it was written.
pub(super) async fn insert(
    log: &Log,
    connection: &mut PgConnection,
    work: &mut [Work],
) -> Result<Option<Vec<Outcome>>, StoreError> {
    if !is_small(work) {
        return Ok(None);
    }
    let Some(expected) = work.iter().map(expected_end).collect::<Option<Vec<Seq>>>() else { return Ok(None) };
    let mut placed = Vec::with_capacity(work.len());
    let mut arrays = RowArrays::default();
    let mut rows = RowMaker::new(log.db.config().append.payload_compression, log.db.encoding(connection).await?);
    for (item, next_seq) in work.iter_mut().zip(&expected) {
        let batches = item.pending.iter().map(|pending| &pending.append.batch);
        let placing = Placing::of(batches, *next_seq, &mut item.memory.producers, None, |_, _| None);
        for (append, first_seq) in placing.writes(&item.pending) {
            let placement = append.placement(first_seq, None);
            rows.each_row(&append.batch, placement, &mut item.memory.max_timestamp, |row| arrays.push(row));
        }
        placed.push(placing);
    }
    let written = write(log, connection, work, &expected, arrays).await?;
    let outcome = |(item, placing): (&mut Work, Placing)| {
        if let Some(Some(at)) = written.get(&item.partition) {
            return Outcome::Written(Part { placing, at: *at });
        }
        item.memory.forget();
        if written.contains_key(&item.partition) { Outcome::Changed } else { Outcome::Locked }
    };
    Ok(Some(work.iter_mut().zip(placed).map(outcome).collect()))
}

/// Returns the partitions whose locks were free, with what is told of each that was written.
async fn write(
    log: &Log,
    connection: &mut PgConnection,
    work: &[Work],
    expected: &[Seq],
    arrays: RowArrays,
) -> Result<HashMap<PartitionKey, Option<AppendedAt>>, StoreError> {
    let statements = &log.state.statements;
    let statement = if work.len() == 1 { statements.insert_partition_rows() } else { statements.insert_rows() };
    let locks = statement
        .bind_partitions(work.iter().map(|item| item.partition))
        .bind(work.iter().map(|item| item.partition.lock_key()).collect::<Vec<i64>>())
        .bind(expected.iter().map(|seq| seq.get()).collect::<Vec<i64>>());
    let mut written = HashMap::with_capacity(work.len());
    let recovery_epoch = work.first().map(|item| item.memory.recovery_epoch);
    for row in arrays.bind(locks).bind(recovery_epoch).fetch_all(connection).await? {
        let partition = PartitionKey::read(&row)?;
        let log_start = Seq::new(row.try_get("log_start_seq")?).offset();
        let at = AppendedAt { log_start, time_ms: None, has_transaction: row.try_get("has_transaction")? };
        written.insert(partition, row.try_get::<bool, _>("is_written")?.then_some(at));
    }
    Ok(written)
}

fn is_small(work: &[Work]) -> bool {
    let (mut rows, mut bytes) = (0_i32, 0);
    for pending in work.iter().flat_map(|item| &item.pending) {
        rows = rows.saturating_add(pending.append.rows());
        bytes += pending.append.bytes();
    }
    rows <= MAX_ROWS && bytes <= MAX_BYTES
}

/// The end of the partition, if it and the last batches of the producers are remembered, and neither the time at
/// which Postgres writes matters nor a transaction nor who writes.
fn expected_end(item: &Work) -> Option<Seq> {
    let memory = &item.memory;
    let knows = |id: i64| id < 0 || memory.producers.knows(id);
    let is_known = !memory.is_suspect
        && item.pending.iter().all(|pending| {
            let (append, header) = (&pending.append, &pending.append.batch.header);
            !append.needs_database_time()
                && append.role.is_none()
                && !header.is_transactional()
                && knows(header.producer_id)
        });
    memory.next_seq.filter(|_| is_known)
}
