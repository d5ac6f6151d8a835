//! The records that a request has acquired in one partition.

use bytes::Bytes;
use store::AcquiredRun;
use wire::{
    batch::{BatchView, Compression},
    messages::share_fetch_response::AcquiredRecords,
};

use crate::api::fetch;

#[derive(Debug, Default)]
pub(super) struct Delivery {
    /// In ascending order.
    pub(super) runs: Vec<AcquiredRun>,
    /// Clients take an acquired offset without a record for a gap, and never receive that record again.
    pub(super) records: Bytes,
    /// The topic's `compression.type`.
    pub(super) compression: Option<Compression>,
}

impl Delivery {
    /// With a `batch_size`, a run of first deliveries is split at the first record batch that starts at least that many
    /// offsets into it (Kafka: `SharePartition.createBatches`).
    pub(super) fn acquired_records(&self, batch_size: Option<i32>) -> Vec<AcquiredRecords> {
        let mut base_offsets = self.base_offsets().peekable();
        let mut acquired = Vec::with_capacity(self.runs.len());
        for AcquiredRun { offsets, delivery_count } in &self.runs {
            let mut push = |first, end: i64| {
                let run = AcquiredRecords::default().with_first_offset(first).with_last_offset(end - 1);
                acquired.push(run.with_delivery_count(i16::try_from(*delivery_count).unwrap_or(i16::MAX)));
            };
            let (mut first, end) = (offsets.start.get(), offsets.end.get());
            while let Some(base_offset) = base_offsets.next_if(|base_offset| *base_offset < end) {
                if *delivery_count == 1 && batch_size.is_some_and(|size| base_offset - first >= size.max(1).into()) {
                    push(first, base_offset);
                    first = base_offset;
                }
            }
            push(first, end);
        }
        acquired
    }

    fn base_offsets(&self) -> impl Iterator<Item = i64> {
        let first = BatchView::parse(&self.records).ok();
        std::iter::successors(first, |(_, rest)| BatchView::parse(rest).ok())
            .map(|(batch, _)| batch.header().base_offset)
    }

    pub(super) fn into_compressed(self) -> Bytes {
        fetch::compressed(self.records, self.compression.unwrap_or(Compression::None), i16::MAX)
    }
}
