//! The general append, in two round trips: lock the partitions and read their state, then write and commit
//! (storage.md D2, D3, D6).

use std::collections::{BTreeSet, HashMap};

use sqlx::PgConnection;
use wire::batch::BatchHeader;

use super::{
    batcher::Work,
    locks::{self, Locked, read_ends},
    placing::{AppendedAt, Placing},
    rows::Batches,
    stored_batches::StoredBatches,
    types::Append,
    unique_keys::claim_unique_keys,
};
use crate::{
    database::{Bind, Bound, PipelinedTransaction},
    error::StoreError,
    log::Log,
    partition::PartitionKey,
    record::RowMaker,
    transactions::{Members, Producer},
};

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

/// The results of the first round trip.
struct Found {
    locked: HashMap<PartitionKey, Locked>,
    members: Members,
    stored: StoredBatches,
}

/// Writes those partitions of `work` whose locks are free. `waits`: it first waits for a moment for the lock of
/// the first one; as it holds none yet, nobody waits for it meanwhile.
///
/// # Errors
/// Nothing was written, unless the connection failed during the commit: then the outcome is unknown.
pub(super) async fn transaction(
    log: &Log,
    connection: &mut PgConnection,
    work: &mut [Work],
    waits: bool,
) -> Result<Vec<Outcome>, StoreError> {
    let rows = RowMaker::new(log.db.config().append.payload_compression, log.db.encoding(connection).await?);
    let mut transaction = log.db.begin_pipelined(connection).await?;
    let parts = match place_all(log, &mut transaction, work, waits).await {
        Ok(parts) => parts,
        Err(error) if error.may_lie_in_one_row() || error.is_contended() => {
            transaction.rollback().await?;
            return Err(error);
        }
        Err(error) => return Err(error),
    };
    let mut batches = Batches::default();
    for (item, part) in work.iter_mut().zip(&parts) {
        if let Some(Part { placing, at }) = part {
            batches.add(item, placing, at.time_ms);
        }
    }
    let committed = batches.commit(log, transaction, rows, false).await;
    committed.map_err(|failure| failure.isolate(work))?;
    Ok(parts.into_iter().map(|part| part.map_or(Outcome::Locked, Outcome::Written)).collect())
}

/// An entry for each partition, which is `None` if its lock was not free.
async fn place_all(
    log: &Log,
    transaction: &mut PipelinedTransaction<'_>,
    work: &mut [Work],
    waits: bool,
) -> Result<Vec<Option<Part>>, StoreError> {
    let mut found = lock(log, transaction, work, waits).await?;
    let connection = transaction.connection().await?;
    let mut parts = Vec::with_capacity(work.len());
    for item in &mut *work {
        parts.push(match found.locked.remove(&item.partition) {
            Some(locked) => Some(place(log, connection, item, &locked, &mut found).await?),
            None => None,
        });
    }
    claim_unique_keys(log, connection, work, &mut parts).await?;
    Ok(parts)
}

async fn lock(
    log: &Log,
    transaction: &mut PipelinedTransaction<'_>,
    work: &mut [Work],
    waits: bool,
) -> Result<Found, StoreError> {
    if let Some(first) = work.first().filter(|_| waits) {
        transaction.push(Bound::new(log.state.statements.wait_for_lock()).bind(first.partition.lock_key()));
    }
    transaction.push(locks::try_locks(log, work));
    let ends = transaction.push(locks::ends(log, work));
    let members = log.transactions.members(&transactional(work)).map(|statement| transaction.push(statement));
    // The waiting writer polls partitions that are probably still locked, so it looks up no producers in advance.
    let lookups = StoredBatches::prefetch(log, transaction.queued(), if waits { &[] } else { work });
    let mut results = transaction.flush().await?;
    if let Some(item) = work.first() {
        log.recovery.verify(item.memory.recovery_epoch, results.rows(ends).first())?;
    }
    let mut locked = read_ends(log, results.rows(ends), work)?;
    if locked.values().any(|found| !found.is_conclusive) {
        // `read_ends` has marked these partitions, so this statement searches all time partitions.
        let ends = transaction.push(locks::ends(log, work));
        locked = read_ends(log, transaction.flush().await?.rows(ends), work)?;
    }
    let members = Members::read(members.map_or(&[][..], |statement| results.rows(statement)))?;
    Ok(Found { locked, members, stored: StoredBatches::new(lookups, &mut results) })
}

/// Ids of the producers whose batches are part of transactions.
fn transactional(work: &[Work]) -> Vec<i64> {
    let headers = work.iter().flat_map(|item| &item.pending).map(|pending| &pending.append.batch.header);
    let ids: BTreeSet<i64> = headers.filter(|header| header.is_transactional()).map(|h| h.producer_id).collect();
    ids.into_iter().collect()
}

/// Places the batches of a locked partition, after what is not remembered was looked up.
async fn place(
    log: &Log,
    connection: &mut PgConnection,
    item: &mut Work,
    locked: &Locked,
    found: &mut Found,
) -> Result<Part, StoreError> {
    let (partition, at) = (item.partition, locked.at);
    if partition.partition_id >= locked.partition_count {
        // Before the memory is looked at: the ledger takes no row of a topic that is gone.
        return Ok(Part { placing: Placing::nowhere(item.pending.len(), locked.next_seq), at });
    }
    let next_seq = item.memory.compare(locked.next_seq, locked.max_timestamp);
    if next_seq > locked.next_seq {
        log.state.statements.limit_lock_wait().execute(&mut *connection).await?;
        let raised = log.raise_end(connection, partition, next_seq, locked.next_seq).await;
        raised.inspect_err(|error| item.is_isolated = error.is_contended())?;
    }
    let headers: Vec<&BatchHeader> = item.pending.iter().map(|pending| &pending.append.batch.header).collect();
    found.stored.learn(&mut item.memory.producers, log, connection, partition, &headers).await?;
    let refusal = |append: &Append, header: &BatchHeader| {
        let producer = Producer { id: header.producer_id, epoch: header.producer_epoch };
        found.members.check(partition, producer, append.transactional_id.as_deref()).err()
    };
    Ok(Part { placing: item.place(next_seq, at.time_ms, refusal), at })
}
