//! What was appended, as a read of the rows would return it, for readers at the end of the log.

use std::collections::VecDeque;

use wire::batch::BatchView;

use super::{batcher::Pending, transaction::Part};
use crate::{
    log::{
        range::{Range, RangeBuilder, ReadLimit},
        tail::ENTRY_BYTES,
    },
    record::{Header, RecordRow, Segment, StorageFormat, Stored, Value},
};

impl Part {
    /// Readers of committed records may not yet go up to the end.
    pub(super) fn has_transaction(&self, pending: &VecDeque<Pending>) -> bool {
        self.at.has_transaction
            || self.placing.writes(pending).any(|(append, _)| append.batch.header.is_transactional())
    }

    /// Without batches of transactions, which not every reader gets.
    pub(super) fn ranges(&self, pending: &VecDeque<Pending>, leader_epoch: i32) -> Vec<Range> {
        let new = || RangeBuilder::new(leader_epoch, ReadLimit { max_bytes: ENTRY_BYTES, at_least_one: true });
        let mut ranges = Vec::new();
        let mut open = new();
        let mut push = |stored: &Stored<'_>| {
            let follows = open.rows == 0 || open.next_offset == stored.first_seq().offset();
            if !follows || !open.push(stored) {
                ranges.push(std::mem::replace(&mut open, new()).finish());
                open.push(stored);
            }
        };
        let settled = self.placing.writes(pending).filter(|(append, _)| !append.batch.header.is_transactional());
        for (append, first_seq) in settled {
            let batch = &append.batch;
            let log_append_time = self.at.time_ms.filter(|_| append.log_append_time);
            match append.format {
                StorageFormat::Rows => {
                    for record in batch.records() {
                        let seq = first_seq.plus(i64::from(record.offset_delta));
                        if self.placing.duplicates.contains(&seq) {
                            continue;
                        }
                        push(&Stored::Record(RecordRow {
                            seq,
                            timestamp: log_append_time.unwrap_or_else(|| batch.timestamp(&record)),
                            log_append_time: append.log_append_time,
                            key: record.key,
                            value: record.value.map(Value::Plain),
                            headers: record.headers.iter().map(Header::from).collect(),
                        }));
                    }
                }
                StorageFormat::Batches => {
                    let bytes = log_append_time.map_or_else(|| batch.bytes.clone(), |time| batch.appended_at(time));
                    // What was validated can be parsed.
                    let Ok((batch, _)) = BatchView::parse(&bytes) else { break };
                    push(&Stored::Segment(Segment::new(first_seq, batch)));
                }
            }
        }
        ranges.push(open.finish());
        ranges
    }
}
