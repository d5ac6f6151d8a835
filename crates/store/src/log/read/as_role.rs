//! Reading as a role of the database: its privileges and row security decide what there is.
//!
//! Nothing that was read for others is used, and nothing is kept for them. Only what is settled is read, at either isolation
//! level: of an open or aborted transaction a policy sees whole batches, without keys.

use sqlx::{Connection, PgConnection};

use super::{
    ahead::Place,
    fetch::{MAX_LEFT_BYTES, Room},
    scope::Scope,
};
use crate::{
    database::act_as,
    error::StoreError,
    locator::Layout,
    log::{
        Log,
        counters::ReadFrom,
        range::{Range, RangeBuilder, ReadLimit},
    },
    offset::{Offset, Seq},
    partition::PartitionKey,
};

/// Seqs that one read looks through, about: rows that are hidden from the role take as long as others, and a policy may be slow.
const MOST_SEQS: i64 = 20_000;
/// A read may end earlier at the end of a time partition, but not before this many seqs, because most may be hidden.
const MIN_SEQS: usize = 1_000;

impl Log {
    /// Records before `until` that the role may see, and over the others a batch that leads the reader on: it would ask for them
    /// again and again.
    ///
    /// # Errors
    /// [`StoreError::Forbidden`] if the role may not read the table at all.
    pub(super) async fn read_as(
        &self,
        role: &str,
        place: Place,
        limit: ReadLimit,
        until: Offset,
    ) -> Result<Range, StoreError> {
        let Place { partition, offset, isolation } = place;
        self.state.counters.read(ReadFrom::Postgres);
        // Not a replica: a revoked privilege or a new policy must take effect immediately.
        self.state.counters.read_from_primary();
        let mut connection = self.db.acquire_for_reads().await?;
        let layout = self.locator.layout(&mut connection, partition).await?;
        let room = Room { bytes: limit.max_bytes, row_bytes: self.state.waiters.row_bytes(partition) };
        let seqs = offset.seq()..until.seq().min(offset.seq().plus(MOST_SEQS));
        let last = layout.head(seqs, room.row_limit().max(MIN_SEQS)).end.plus(-1);
        // One snapshot: rows may become one batch between two statements.
        let mut transaction = connection.begin_with("BEGIN ISOLATION LEVEL REPEATABLE READ").await?;
        let before = self.end_of_read(&mut transaction, partition, &layout, last, until.seq()).await?;
        act_as(&mut transaction, role).await?;
        let mut range = RangeBuilder::new(self.cluster.leader_epoch(), limit).for_reader(isolation);
        let seqs = offset.seq()..before;
        let scope = Scope::Bounded(layout.bounds(&seqs));
        let read = self.read_rows(&mut transaction, &scope, partition, seqs, room, &mut range).await;
        let read = read.map_err(StoreError::of_role)?;
        range.row_bytes().inspect(|bytes| self.state.waiters.note_row_bytes(partition, *bytes));
        if read.left_bytes > MAX_LEFT_BYTES {
            // What is on its way is not wanted, and closing is cheaper than reading it.
            drop(transaction);
            drop(connection.detach());
        } else {
            transaction.commit().await?;
        }
        let is_cut = read.is_full || read.is_at_limit;
        let next = range.next_offset.max(offset);
        if !is_cut && next < before.offset() {
            range.pass_over(next..before.offset());
        }
        Ok(Range { is_cut: is_cut || before.offset() < until, ..range.finish() })
    }

    /// Where a read through `last` ends: behind a whole row, which may have many records, or at `until`.
    async fn end_of_read(
        &self,
        connection: &mut PgConnection,
        partition: PartitionKey,
        layout: &Layout,
        last: Seq,
        until: Seq,
    ) -> Result<Seq, StoreError> {
        let row = self.next_row(connection, partition, layout, last, i64::MIN).await?;
        Ok(row.filter(|row| row.first_seq < until).map_or(until, |row| row.last_seq.next()))
    }
}
