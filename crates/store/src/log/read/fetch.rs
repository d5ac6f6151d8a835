//! Reading a range of one partition as record batches.

use bytes::Bytes;
use futures::TryStreamExt;
use sqlx::{PgConnection, Row};

use super::{
    ahead::Place,
    scope::{GROWTH, Scope},
};
use crate::{
    database::stream_rows,
    error::StoreError,
    locator::{BindBounds, TimeBounds},
    log::{
        Isolation, Log, LogEnd, Reader,
        counters::ReadFrom,
        range::{Range, RangeBuilder, ReadLimit},
    },
    offset::{Offset, Seq},
    partition::PartitionKey,
    record::RecordColumns,
};

/// Rows of one read at the most; many small ones take longer than their bytes say.
const MAX_ROWS: usize = 20_000;

/// From this size on, the statement adds up the rows' sizes first, which is cheaper than transferring a row too many.
const LARGE_ROW: usize = 4 * 1024;

/// A read that has this part of its bytes left is done: the next statement would cost more than it brings.
const LEFT_SHARE: usize = 16;

/// Bytes that a statement may still have to send when enough was read, for the session to be kept.
pub(super) const MAX_LEFT_BYTES: usize = 1024 * 1024;

/// Time partitions that a read asks one after the other. If it takes more, one statement for several is cheaper.
const MAX_ONE_BY_ONE: usize = 2;

/// What one read found.
#[derive(Debug)]
pub struct Fetched {
    /// Whole record batches, empty at the end of the log.
    pub records: Bytes,
    /// There are more than the limit lets in.
    pub is_cut: bool,
    pub end: LogEnd,
}

#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// Below the start or above the end of the log.
    #[error("the offset is out of range")]
    OffsetOutOfRange(LogEnd),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl Log {
    /// Reads records from `offset` on, as many as `limit` lets in.
    ///
    /// `last` is where the caller believes the log to be ([`Log::last_ends`]); at its end, and
    /// for what this gateway has just appended, nothing is asked of Postgres; but for a topic that `is_compacted`, of
    /// whose records some may be gone by now.
    ///
    /// # Errors
    /// [`ReadError::OffsetOutOfRange`], or [`StoreError`] as Postgres answers.
    pub async fn fetch(
        &self,
        partition: PartitionKey,
        offset: Offset,
        limit: ReadLimit,
        last: LogEnd,
        is_compacted: bool,
        reader: Reader<'_>,
    ) -> Result<Fetched, ReadError> {
        let isolation = if reader.role.is_some() { Isolation::ReadCommitted } else { reader.isolation };
        let has_tail = self.uses_tail(is_compacted, reader);
        // Whom the next appends are kept for.
        let note_reader_at_end = || {
            if has_tail {
                self.state.waiters.note_reader_at_end(partition);
            }
        };
        let mut end = last;
        if offset > end.high {
            // The client may have seen it at another gateway.
            end = self.present_end(partition).await?;
        }
        if !end.contains(offset) {
            return Err(ReadError::OffsetOutOfRange(end));
        }
        let until = end.readable(isolation);
        if offset >= until {
            note_reader_at_end();
            return Ok(Fetched { records: Bytes::new(), is_cut: false, end });
        }
        let tail = if has_tail { self.state.tail.read(partition, offset, limit.max_bytes, until) } else { None };
        let place = Place { partition, offset, isolation };
        let mut range = match (tail, reader.role) {
            (Some(range), _) => {
                self.state.counters.read(ReadFrom::Tail);
                range
            }
            (None, Some(role)) => self.read_as(role, place, limit, until).await?,
            (None, None) => self.read_on(place, limit, until).await?,
        };
        if range.next_offset >= until {
            note_reader_at_end();
        }
        if range.first_offset.is_none_or(|first| first > offset) {
            // Records are missing here: a gap inside the log is legal, but if retention has passed
            // the offset the client has to know.
            end = self.present_end(partition).await?;
            if offset < end.start {
                return Err(ReadError::OffsetOutOfRange(end));
            }
            let until = until.min(end.readable(isolation));
            if range.records.is_empty() && !range.is_cut && offset < until {
                if end.readable(isolation) > until {
                    // `convert` may have merged the records into a batch row that ends beyond the old bound.
                    return Box::pin(self.fetch(partition, offset, limit, end, is_compacted, reader)).await;
                }
                range = self.nothing_in(offset..until, limit);
            }
        }
        // Rows that were read are committed in Postgres.
        end.high = end.high.max(range.next_offset);
        Ok(Fetched { is_cut: range.is_cut && range.next_offset < until, records: range.records, end })
    }

    /// Starts the query of a [`Log::fetch`] that will follow with the same arguments, if it needs one.
    pub fn prefetch(
        &self,
        partition: PartitionKey,
        offset: Offset,
        max_bytes: usize,
        last: LogEnd,
        is_compacted: bool,
        reader: Reader<'_>,
    ) {
        let until = last.readable(reader.isolation);
        if reader.role.is_some() || !(last.start..until).contains(&offset) {
            return;
        }
        let is_cached = self.uses_tail(is_compacted, reader) && self.state.tail.has_entry(partition, offset);
        // An oversized row is returned only at the start of a response, so prefetching it would read it twice.
        if !is_cached && self.state.waiters.row_bytes(partition).is_none_or(|bytes| bytes <= max_bytes) {
            self.start_read(Place { partition, offset, isolation: reader.isolation }, max_bytes, until);
        }
    }

    /// Whether the partition's rows were large and larger than this at its last read. Reading one would then only waste it.
    pub fn has_rows_above(&self, partition: PartitionKey, bytes: usize) -> bool {
        self.state.waiters.row_bytes(partition).is_some_and(|row_bytes| row_bytes > bytes.max(LARGE_ROW))
    }

    fn uses_tail(&self, is_compacted: bool, reader: Reader<'_>) -> bool {
        !is_compacted && reader.role.is_none() && !self.state.tail.is_off()
    }

    /// SQL has deleted the last records, and whoever reads to the end has to come there.
    fn nothing_in(&self, gone: std::ops::Range<Offset>, limit: ReadLimit) -> Range {
        let mut range = RangeBuilder::new(self.cluster.leader_epoch(), limit);
        range.pass_over(gone);
        range.finish()
    }

    async fn present_end(&self, partition: PartitionKey) -> Result<LogEnd, StoreError> {
        let found = self.ends(&[partition]).await?;
        found
            .get(&partition)
            .copied()
            .ok_or_else(|| StoreError::Corrupt("cannot determine the partition's log end offset".into()))
    }

    /// Asks for about as many rows as fit, by what the partition's rows were last seen to weigh, or what large ones do weigh,
    /// and for more where that was too few.
    ///
    /// First only the time partition is queried in which they should be (storage.md D15). Records that follow `offset`
    /// without a gap are right wherever they were found. If one is missing, the read begins again within time bounds.
    pub(super) async fn read_range_on(
        &self,
        connection: &mut PgConnection,
        source: Source,
        place: Place,
        limit: ReadLimit,
        end: Offset,
    ) -> Result<RangeRead, StoreError> {
        let Place { partition, offset, isolation } = place;
        let new_range = || RangeBuilder::new(self.cluster.leader_epoch(), limit).for_reader(isolation);
        let hints = self.locator.layout(connection, partition).await?;
        let (mut range, mut from) = (new_range(), offset);
        let mut row_bytes = self.state.waiters.row_bytes(partition);
        let (mut one_by_one, mut sparseness) = (MAX_ONE_BY_ONE, 1_usize);
        let (mut has_gaps, mut has_unchecked_gap) = (false, false);
        loop {
            let room = Room { bytes: limit.max_bytes.saturating_sub(range.size()), row_bytes };
            // Later records may belong to a leader epoch that this gateway has not seen yet (storage.md D20).
            let mut seqs = from.seq()..end.seq();
            let scope = match self.hinted_scope(&hints, from.seq()).filter(|_| one_by_one > 0) {
                Some(scope) => scope,
                None if source == Source::Replica => Scope::Bounded(TimeBounds::ANY),
                None => {
                    let layout = self.locator.layout(connection, partition).await?;
                    seqs = layout.head(seqs, room.row_limit().saturating_mul(sparseness));
                    (one_by_one, sparseness) = (0, sparseness.saturating_mul(GROWTH));
                    Scope::Bounded(layout.bounds(&seqs))
                }
            };
            let continues_read = range.rows > 0;
            let read = self.read_rows(connection, &scope, partition, seqs.clone(), room, &mut range).await?;
            if scope.is_hinted() && (read.has_gap || read.rows == 0) {
                (one_by_one, range, from) = (0, new_range(), offset);
                continue;
            }
            let skips_seqs = !scope.is_hinted() && !read.is_at_limit && !read.is_full && seqs.end < end.seq();
            from = from.max(if skips_seqs { seqs.end.offset() } else { range.next_offset });
            has_unchecked_gap |= continues_read && read.starts_with_gap || skips_seqs && range.next_offset < from;
            has_gaps |= read.has_gap;
            row_bytes = range.row_bytes().or(row_bytes);
            let left = limit.max_bytes.saturating_sub(range.size());
            let is_nearly_full = range.row_bytes().is_some_and(|bytes| left < bytes.max(limit.max_bytes / LEFT_SHARE));
            let is_done = read.is_full || range.rows >= MAX_ROWS || is_nearly_full;
            if !is_done && from < end && (read.is_at_limit || skips_seqs || scope.is_hinted()) {
                one_by_one -= usize::from(scope.is_hinted() && !read.is_at_limit);
                continue;
            }
            hints.set_has_gaps(has_gaps);
            row_bytes.inspect(|bytes| self.state.waiters.note_row_bytes(partition, *bytes));
            let mut range = Range { is_cut: is_done, ..range.finish() };
            // A replica read has a single snapshot.
            range.first_offset.take_if(|_| has_unchecked_gap && source == Source::Primary);
            return Ok(RangeRead { range, close_connection: read.left_bytes > MAX_LEFT_BYTES });
        }
    }

    pub(super) async fn read_rows(
        &self,
        connection: &mut PgConnection,
        scope: &Scope,
        partition: PartitionKey,
        seqs: std::ops::Range<Seq>,
        room: Room,
        range: &mut RangeBuilder,
    ) -> Result<RowsRead, StoreError> {
        let (statements, bounds) = scope.statements(self);
        let (has_sizes, row_limit) = (room.small_row_bytes().is_none(), room.row_limit());
        let statement = if has_sizes { statements.read_fitting_rows() } else { statements.read_rows() };
        let statement = statement
            .bind(partition.topic_id)
            .bind(partition.partition_id)
            .bind(seqs.start.get())
            .bind(row_limit as i64)
            .bind(seqs.end.get());
        let statement = if has_sizes { statement.bind(room.bytes as i64) } else { statement };
        let mut rows = stream_rows(statement.bind_bounds(bounds), connection);
        let (mut expected_rows, mut omits_rows) = (row_limit, false);
        let mut read = RowsRead::default();
        let mut next_seq = seqs.start;
        let mut columns = None;
        while let Some(row) = rows.try_next().await? {
            if has_sizes && columns.is_none() {
                let (fitting, found): (i64, i64) = (row.try_get("fitting")?, row.try_get("found")?);
                (expected_rows, omits_rows) = (fitting.max(1) as usize, fitting < found);
            }
            let columns = match &columns {
                Some(columns) => columns,
                None => columns.insert(RecordColumns::of(&row)?),
            };
            let stored = columns.decode(&row)?;
            if !read.is_full && stored.first_seq() > next_seq {
                read.has_gap = true;
                read.starts_with_gap |= read.rows == 0;
                if scope.is_hinted() {
                    break;
                }
            }
            read.rows += 1;
            next_seq = stored.last_seq().next();
            let size = stored.size();
            if read.is_full || !range.push(&stored) {
                read.is_full = true;
                // The rest is guessed from this one; a few rows are simply read to the end.
                read.left_bytes = size * (expected_rows - read.rows);
                if read.left_bytes > MAX_LEFT_BYTES {
                    break;
                }
            }
        }
        read.is_full |= omits_rows;
        read.is_at_limit = read.rows >= row_limit;
        Ok(read)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    Primary,
    /// Cannot verify time bounds, so a read with gaps searches all time partitions.
    Replica,
}

pub(super) struct RangeRead {
    pub(super) range: Range,
    /// The connection has so many unread rows that closing it is cheaper than reusing it.
    pub(super) close_connection: bool,
}

/// The space for the rows of one statement.
#[derive(Clone, Copy)]
pub(super) struct Room {
    pub(super) bytes: usize,
    /// The average size of the partition's rows in the last read.
    pub(super) row_bytes: Option<usize>,
}

impl Room {
    pub(super) fn row_limit(self) -> usize {
        let rows = self.small_row_bytes().map_or(self.bytes / LARGE_ROW + 2, |row_bytes| self.bytes / row_bytes + 1);
        rows.min(MAX_ROWS)
    }

    fn small_row_bytes(self) -> Option<usize> {
        self.row_bytes.filter(|bytes| *bytes < LARGE_ROW)
    }
}

/// What one statement returned.
#[derive(Default)]
pub(super) struct RowsRead {
    pub(super) rows: usize,
    /// The row limit was reached, so more rows may follow.
    pub(super) is_at_limit: bool,
    /// A row does not directly follow its predecessor, or the first requested seq.
    has_gap: bool,
    starts_with_gap: bool,
    /// A record was left out, and so is everything after it.
    pub(super) is_full: bool,
    /// About the bytes that it would still return.
    pub(super) left_bytes: usize,
}
