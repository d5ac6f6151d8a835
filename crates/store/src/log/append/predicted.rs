//! Appends in one round trip (storage.md D2).
//!
//! The offsets are assigned before the locks are held, from the log ends that the gateway's previous appends left. The
//! pipeline takes the locks, compares, and writes the partitions that end where they were expected to. They always do
//! unless another gateway or a pgQueue client appends to them.

use std::collections::HashSet;

use sqlx::PgConnection;

use super::{
    batcher::Work,
    locks::{self, read_ends},
    placing::Placing,
    rows::Batches,
    transaction::{Outcome, Part},
};
use crate::{
    database::Pipeline,
    error::StoreError,
    log::Log,
    offset::Seq,
    partition::PartitionKey,
    record::RowMaker,
    transactions::{Claim, Producer},
};

/// More rows are quicker by COPY.
const MAX_ROWS: i32 = 128;
const MAX_BYTES: usize = 256 * 1024;

/// Writes the partitions of `work`. Returns `None` without a statement unless all of their offsets can be predicted.
///
/// # Errors
/// It is unknown whether the batches were written.
pub(super) async fn predicted(
    log: &Log,
    connection: &mut PgConnection,
    work: &mut [Work],
) -> Result<Option<Vec<Outcome>>, StoreError> {
    let Some(expected) = work.iter().map(expected_end).collect::<Option<Vec<Seq>>>() else { return Ok(None) };
    let encoding = log.db.encoding(connection).await?;
    let rows = RowMaker::new(log.db.config().append.payload_compression, encoding);
    let (try_locks, ends) = (locks::try_locks(log, work), locks::ends(log, work));
    let (claims, is_small) = (log.transactions.skip_unless_members(&claims(work), encoding), is_small(work));
    let (mut batches, mut placed) = (Batches::default(), Vec::with_capacity(work.len()));
    for (item, next_seq) in work.iter_mut().zip(expected) {
        let placing = item.place(next_seq, None, |_, _| None);
        batches.add(item, &placing, None);
        placed.push(placing);
    }
    let (results, ends, rejected) = if is_small && claims.is_none() {
        let mut pipeline = Pipeline::begin();
        pipeline.push(try_locks);
        let ends = pipeline.push(ends);
        pipeline.push(batches.bind(log.state.statements.insert_predicted_rows(), rows));
        (pipeline.commit(connection).await?, ends, None)
    } else {
        let mut transaction = log.db.begin_pipelined(connection).await?;
        transaction.push(try_locks);
        let ends = transaction.push(ends);
        let rejected = claims.map(|statement| transaction.push(statement));
        match batches.commit(log, transaction, rows, true).await {
            Ok(results) => (results, ends, rejected),
            Err(failure) => return Err(failure.isolate(work)),
        }
    };
    let rejected = rejected.map_or(&[][..], |statement| results.rows(statement));
    let rejected = rejected.iter().map(PartitionKey::read).collect::<Result<HashSet<_>, _>>()?;
    let locked = read_ends(log, results.rows(ends), work)?;
    let outcome = |(item, placing): (&mut Work, Placing)| match locked.get(&item.partition) {
        Some(found) if found.is_expected && !rejected.contains(&item.partition) => {
            Outcome::Written(Part { placing, at: found.at })
        }
        found => {
            item.memory.forget();
            if found.is_some() { Outcome::Changed } else { Outcome::Locked }
        }
    };
    Ok(Some(work.iter_mut().zip(placed).map(outcome).collect()))
}

/// One for each transactional batch.
fn claims(work: &[Work]) -> Vec<Claim<'_>> {
    let appends = work.iter().flat_map(|item| &item.pending).map(|pending| &pending.append);
    let transactional = appends.filter(|append| append.batch.header.is_transactional());
    transactional
        .map(|append| Claim {
            partition: append.partition,
            producer: Producer { id: append.batch.header.producer_id, epoch: append.batch.header.producer_epoch },
            transactional_id: append.transactional_id.as_deref(),
        })
        .collect()
}

fn is_small(work: &[Work]) -> bool {
    let (mut rows, mut bytes) = (0_i32, 0);
    for pending in work.iter().flat_map(|item| &item.pending) {
        rows = rows.saturating_add(pending.append.rows());
        bytes += pending.append.bytes();
    }
    rows <= MAX_ROWS && bytes <= MAX_BYTES
}

/// The log end, if it and the producers' latest batches are cached, and no batch needs the database's time, a role or
/// unique keys.
fn expected_end(item: &Work) -> Option<Seq> {
    let memory = &item.memory;
    let knows = |id: i64| id < 0 || memory.producers.knows(id);
    let is_known = !memory.is_suspect
        && item.pending.iter().all(|pending| {
            let append = &pending.append;
            !append.needs_database_time()
                && append.role.is_none()
                && append.unique_window_ms.is_none()
                && knows(append.batch.header.producer_id)
        });
    memory.next_seq.filter(|_| is_known)
}
