//! The append transaction: lock the partitions, check sequences, assign offsets, copy, commit
//! (storage.md D2, D3, D6).

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use sqlx::{Connection, Execute, PgConnection, Row};
use wire::batch::BatchHeader;

use super::{
    batcher::Work,
    placing::{AppendedAt, Placing},
    stored_batches,
};
use crate::{
    database::{act_as, act_as_gateway},
    error::StoreError,
    log::Log,
    offset::Seq,
    partition::{BindPartitions, PartitionKey},
    record::{CopyEncoder, RowChunk, RowCursor, RowMaker},
    transactions::{Members, Producer, Written},
};

/// A pause between the chunks of a batch with very many rows, shorter than PostgreSQL needs to insert one. Yielding alone
/// starves tasks that yield often, such as the SCRAM authentication of a new connection.
const CHUNK_PAUSE: Duration = Duration::from_millis(1);

/// A partition's part in the transaction.
pub(super) struct Part {
    pub(super) placing: Placing,
    pub(super) at: AppendedAt,
}

/// What became of a partition's batches.
pub(super) enum Outcome {
    Written(Part),
    /// Nothing: others have appended since the gateway last did, or another partition caused a rollback.
    Changed,
    /// Nothing: somebody else has the partition's lock.
    Locked,
}

/// What the lock function tells of a partition whose lock this transaction holds.
struct Locked {
    /// 0 if the topic is gone.
    partition_count: i32,
    next_seq: Seq,
    log_start_seq: Seq,
    max_timestamp: i64,
    now_ms: i64,
    has_transaction: bool,
}

/// Writes those partitions of `work` whose locks are free. `waits`: it first waits for a moment for the lock of
/// the first one; as it holds none yet, nobody waits for it meanwhile.
///
/// # Errors
/// Nothing was written, unless the error came from the commit itself: then nobody knows.
pub(super) async fn transaction(
    log: &Log,
    connection: &mut PgConnection,
    work: &mut [Work],
    waits: bool,
) -> Result<Vec<Outcome>, StoreError> {
    let mut tx = connection.begin_with("BEGIN ISOLATION LEVEL READ COMMITTED").await?;
    if let Some(first) = work.first().filter(|_| waits) {
        log.state.statements.wait_for_lock().bind(first.partition.lock_key()).execute(&mut *tx).await?;
    }
    work.iter_mut().for_each(|item| item.is_isolated = false);
    let parts = match append_on(log, &mut tx, work).await {
        Err(_) if work.iter().any(|item| item.is_isolated) => {
            tx.rollback().await?;
            work.iter_mut().for_each(|item| item.memory.forget());
            let outcome = |item: &Work| if item.is_isolated { Outcome::Locked } else { Outcome::Changed };
            return Ok(work.iter().map(outcome).collect());
        }
        parts => parts?,
    };
    tx.commit().await?;
    Ok(parts.into_iter().map(|part| part.map_or(Outcome::Locked, Outcome::Written)).collect())
}

/// The same within the transaction of `connection`, which is to be READ COMMITTED.
async fn append_on(
    log: &Log,
    connection: &mut PgConnection,
    work: &mut [Work],
) -> Result<Vec<Option<Part>>, StoreError> {
    let locked = lock(log, connection, work).await?;
    let members = log.transactions.members(connection, &transactional(work)).await?;
    let mut parts = Vec::with_capacity(work.len());
    for item in work.iter_mut() {
        parts.push(match locked.get(&item.partition) {
            Some(locked) => Some(place(log, connection, item, locked, &members).await?),
            None => None,
        });
    }
    if parts.iter().flatten().any(|part| part.placing.has_writes()) {
        copy(log, connection, work, &parts).await?;
        let written = written(work, &parts);
        let noted = log.transactions.note_written(connection, &written).await;
        if noted.as_ref().is_err_and(StoreError::is_contended) {
            for item in work {
                item.is_isolated = written.iter().any(|written| written.partition == item.partition);
            }
        }
        noted?;
    }
    Ok(parts)
}

/// Ids of the producers whose batches are part of transactions.
fn transactional(work: &[Work]) -> Vec<i64> {
    let headers = work.iter().flat_map(|item| &item.pending).map(|pending| &pending.append.batch.header);
    let ids: BTreeSet<i64> = headers.filter(|header| header.is_transactional()).map(|h| h.producer_id).collect();
    ids.into_iter().collect()
}

/// What is now part of transactions.
fn written(work: &[Work], parts: &[Option<Part>]) -> Vec<Written> {
    let mut written: Vec<Written> = Vec::new();
    for (item, part) in work.iter().zip(parts) {
        let first = written.len();
        for (append, first_seq) in part.iter().flat_map(|part| part.placing.writes(&item.pending)) {
            let header = &append.batch.header;
            if !header.is_transactional() {
                continue;
            }
            let records = i64::from(header.records_count);
            let last_seq = first_seq.plus(records - 1);
            match written[first..].iter_mut().find(|before| before.producer_id == header.producer_id) {
                Some(before) => (before.last_seq, before.records) = (last_seq, before.records + records),
                None => written.push(Written {
                    partition: item.partition,
                    producer_id: header.producer_id,
                    first_seq,
                    last_seq,
                    records,
                }),
            }
        }
    }
    written
}

/// Takes the locks that are free.
async fn lock(
    log: &Log,
    connection: &mut PgConnection,
    work: &[Work],
) -> Result<HashMap<PartitionKey, Locked>, StoreError> {
    let rows = log
        .state
        .statements
        .lock_partitions()
        .bind_partitions(work.iter().map(|item| item.partition))
        .bind(work.iter().map(|item| item.partition.lock_key()).collect::<Vec<i64>>())
        .fetch_all(connection)
        .await?;
    if let Some(item) = work.first() {
        log.recovery.verify(item.memory.recovery_epoch, rows.first())?;
    }
    rows.iter()
        .map(|row| {
            let partition = PartitionKey::read(row)?;
            let locked = Locked {
                partition_count: row.try_get("partition_count")?,
                next_seq: Seq::new(row.try_get("next_seq")?),
                log_start_seq: Seq::new(row.try_get("log_start_seq")?),
                max_timestamp: row.try_get("max_timestamp")?,
                now_ms: row.try_get("now_ms")?,
                has_transaction: row.try_get("has_transaction")?,
            };
            Ok((partition, locked))
        })
        .collect()
}

/// Places the batches of a locked partition, after what is not remembered was looked up.
async fn place(
    log: &Log,
    connection: &mut PgConnection,
    item: &mut Work,
    locked: &Locked,
    members: &Members,
) -> Result<Part, StoreError> {
    let (log_start, has_transaction) = (locked.log_start_seq.offset(), locked.has_transaction);
    let at = AppendedAt { log_start, time_ms: Some(locked.now_ms), has_transaction };
    if item.partition.partition_id >= locked.partition_count {
        // Before the memory is looked at: the ledger takes no row of a topic that is gone.
        return Ok(Part { placing: Placing::nowhere(item.pending.len(), locked.next_seq), at });
    }
    let next_seq = item.memory.compare(locked.next_seq, locked.max_timestamp);
    if next_seq > locked.next_seq {
        log.state.statements.limit_lock_wait().execute(&mut *connection).await?;
        let raised = log.raise_end(connection, item.partition, next_seq, locked.next_seq).await;
        raised.inspect_err(|error| item.is_isolated = error.is_contended())?;
    }
    let producers = &mut item.memory.producers;
    let headers: Vec<&BatchHeader> = item.pending.iter().map(|pending| &pending.append.batch.header).collect();
    stored_batches::learn(producers, log, connection, item.partition, &headers).await?;
    for append in item.pending.iter().map(|pending| &pending.append).filter(|append| append.begins_at_zero) {
        let header = &append.batch.header;
        if header.is_transactional() {
            producers.expect_first(header);
        }
    }
    let batches = item.pending.iter().map(|pending| &pending.append.batch);
    let refusal = |place: usize, header: &BatchHeader| {
        let transactional_id = item.pending[place].append.transactional_id.as_deref();
        let producer = Producer { id: header.producer_id, epoch: header.producer_epoch };
        members.check(item.partition, producer, transactional_id).err()
    };
    Ok(Part { placing: Placing::of(batches, next_seq, producers, at.time_ms, refusal), at })
}

async fn copy(
    log: &Log,
    connection: &mut PgConnection,
    work: &mut [Work],
    parts: &[Option<Part>],
) -> Result<(), StoreError> {
    let mut rows = RowMaker::new(log.db.config().append.payload_compression, log.db.encoding(connection).await?);
    let statement = log.state.statements.copy_rows().sql();
    let mut copy = connection.copy_in_raw(statement.as_str()).await?;
    let mut encoder = CopyEncoder::new();
    let mut of_roles: BTreeMap<Arc<str>, Vec<RowCursor<'_>>> = BTreeMap::new();
    for (item, part) in work.iter_mut().zip(parts) {
        let Some(Part { placing, at }) = part else { continue };
        for (append, first_seq) in placing.writes(&item.pending) {
            let placement = append.placement(first_seq, at.time_ms);
            let mut cursor = RowCursor::new(&append.batch, placement, item.memory.max_timestamp);
            item.memory.max_timestamp = cursor.final_max_timestamp();
            if let Some(role) = &append.role {
                of_roles.entry(Arc::clone(role)).or_default().push(cursor);
                continue;
            }
            while let Some(row) = rows.next_row(&mut cursor) {
                encoder.push(&row);
                if encoder.is_full() {
                    encoder.flush(&mut copy).await?;
                    if append.has_many_rows() {
                        tokio::time::sleep(CHUNK_PAUSE).await;
                    }
                }
            }
        }
    }
    copy.send(encoder.finish()).await?;
    copy.finish().await?;
    for (role, cursors) in of_roles {
        insert_as(log, connection, &role, cursors, &mut rows).await?;
    }
    Ok(())
}

async fn insert_as(
    log: &Log,
    connection: &mut PgConnection,
    role: &str,
    cursors: Vec<RowCursor<'_>>,
    rows: &mut RowMaker,
) -> Result<(), StoreError> {
    act_as(connection, role).await?;
    let mut chunk = RowChunk::default();
    let mut cursors = cursors.into_iter();
    while let Some(mut cursor) = cursors.next() {
        while let Some(row) = rows.next_row(&mut cursor) {
            chunk.push(&row);
            if chunk.is_full() || cursor.is_finished() && cursors.as_slice().is_empty() {
                let statement = chunk.take().bind(log.state.statements.insert_rows_of_role());
                statement.execute(&mut *connection).await.map_err(|error| StoreError::from(error).of_role())?;
            }
        }
    }
    connection.shrink_buffers();
    act_as_gateway(connection).await
}
