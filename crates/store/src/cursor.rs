//! Where a scan continues in a table whose rows are deleted once they are read: the staged changes of a capture by ID
//! (connectors.md section 3), or the scheduled jobs by run time.

use std::collections::BTreeMap;

/// With more open transactions than this, the cursor starts again instead of listing them.
const MAX_OPEN_TRANSACTIONS: i64 = 100_000;

/// Lets a read skip the index entries of deleted and uncommitted changes. A new cursor is always correct.
#[derive(Debug, Clone)]
pub struct ChangeCursor {
    /// Changes up to this ID were read, unless their transaction is in `open`.
    pub(crate) after_id: i64,
    /// The transactions that may have such changes, each with an ID below all of its changes.
    pub(crate) open: BTreeMap<i64, i64>,
    /// The same ID for every transaction that has started since.
    later_after_id: i64,
}

/// The state of the database during one read.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReadState {
    /// The first transaction that had not started according to the snapshot.
    xmax: i64,
    in_progress: Vec<i64>,
    pub(crate) last_drawn: i64,
}

impl ReadState {
    /// `snapshot` is the text of a `pg_snapshot`.
    pub(crate) fn new(snapshot: &str, last_drawn: i64) -> Option<Self> {
        let (xmax, in_progress) = snapshot.split_once(':')?.1.split_once(':')?;
        let in_progress = in_progress.split_terminator(',').map(|id| id.parse().ok()).collect::<Option<_>>()?;
        Some(Self { xmax: xmax.parse().ok()?, in_progress, last_drawn })
    }
}

impl Default for ChangeCursor {
    fn default() -> Self {
        Self { after_id: i64::MIN, open: BTreeMap::new(), later_after_id: i64::MIN }
    }
}

impl ChangeCursor {
    /// `cut_at` is the last ID of a read that reached its limit. `transaction_id` must have been assigned after the read:
    /// it is then higher than that of every transaction that had drawn an ID.
    pub(crate) fn advance(&mut self, read: &ReadState, cut_at: Option<i64>, transaction_id: i64) {
        if transaction_id - read.xmax > MAX_OPEN_TRANSACTIONS {
            *self = Self::default();
            return;
        }
        let open = read.in_progress.iter().copied().chain(read.xmax..transaction_id);
        self.open = open.map(|id| (id, *self.open.get(&id).unwrap_or(&self.later_after_id))).collect();
        self.after_id = cut_at.unwrap_or(read.last_drawn);
        self.later_after_id = read.last_drawn;
    }

    /// After a read that found nothing.
    pub(crate) fn remove_ended(&mut self, read: &ReadState) {
        self.open.retain(|id, _| *id >= read.xmax || read.in_progress.contains(id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_open_transaction_keeps_the_position_from_before_it_started() {
        let mut cursor = ChangeCursor::default();
        cursor.advance(&ReadState::new("10:10:", 100).unwrap(), None, 10);
        cursor.advance(&ReadState::new("11:14:11", 200).unwrap(), None, 15);
        cursor.advance(&ReadState::new("11:17:11,16", 300).unwrap(), Some(250), 17);
        assert_eq!((cursor.after_id, &cursor.open), (250, &BTreeMap::from([(11, 100), (16, 200)])));
        cursor.remove_ended(&ReadState::new("16:18:16", 300).unwrap());
        assert_eq!(cursor.open, BTreeMap::from([(16, 200)]));
    }
}
