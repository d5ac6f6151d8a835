//! The state that this gateway has reported to clients since the last recovery.

use std::collections::HashMap;

use uuid::Uuid;

use crate::{offset::Offset, partition::PartitionKey};

/// Maximum entries for transactional producers; the older half is evicted beyond it.
const MAX_WRITES: usize = 32_768;

/// Compared with the database after a recovery, to find out what was lost.
#[derive(Debug, Clone, Default)]
pub(crate) struct Acknowledged {
    pub(super) ends: HashMap<PartitionKey, Offset>,
    /// The latest write by producer id and partition. No partition: a state change or an offset commit.
    pub(super) writes: HashMap<(i64, Option<PartitionKey>), Write>,
    pub(super) has_evicted: bool,
    pub(super) leader_epoch: Option<i32>,
    /// This process in `kafka_node`.
    pub(super) instance: Option<Uuid>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Write {
    /// PostgreSQL's clock, in microseconds since 1970.
    pub(super) at_us: i64,
    /// The log end offset after an append.
    pub(super) end: Offset,
}

impl Acknowledged {
    pub(crate) fn log_end(&mut self, partition: PartitionKey, end: Offset) {
        let known = self.ends.entry(partition).or_insert(end);
        *known = end.max(*known);
    }

    pub(crate) fn transactional_append(&mut self, producer_id: i64, partition: PartitionKey, end: Offset, at_ms: i64) {
        // Rounded up, so that the start of the transaction is never taken for a later change.
        self.write(producer_id, Some(partition), Write { at_us: (at_ms + 1) * 1000, end });
    }

    pub(crate) fn transaction_change(&mut self, producer_id: i64, at_us: i64) {
        self.write(producer_id, None, Write { at_us, end: Offset::ZERO });
    }

    pub(crate) fn leader_epoch(&mut self, epoch: i32) {
        self.leader_epoch = self.leader_epoch.max(Some(epoch));
    }

    pub(crate) fn registration(&mut self, instance: Uuid) {
        self.instance = Some(instance);
    }

    fn write(&mut self, producer_id: i64, partition: Option<PartitionKey>, write: Write) {
        let known = self.writes.entry((producer_id, partition)).or_insert(write);
        *known = write.max(*known);
        if self.writes.len() > MAX_WRITES {
            let mut times: Vec<i64> = self.writes.values().map(|write| write.at_us).collect();
            let median = *times.select_nth_unstable(MAX_WRITES / 2).1;
            self.writes.retain(|_, write| write.at_us > median);
            self.has_evicted = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn eviction_keeps_the_latest_writes() {
        let mut acknowledged = Acknowledged::default();
        let last = MAX_WRITES as i64;
        (0..last).for_each(|id| acknowledged.transaction_change(id, id));
        assert!(!acknowledged.has_evicted);
        acknowledged.transaction_change(last, last);
        assert!(acknowledged.has_evicted);
        assert_eq!(acknowledged.writes.len(), MAX_WRITES / 2);
        assert!(acknowledged.writes.contains_key(&(last, None)));
    }
}
