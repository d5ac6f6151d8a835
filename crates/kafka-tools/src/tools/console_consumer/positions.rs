//! Start positions of assigned partitions, and the offsets that the next commit contains.
//!
//! Java commits the position of every assigned partition, even if it has no new records, and keeps the position of a
//! partition across a rebalance. librdkafka does neither, so a later run would skip records and a rebalance would
//! repeat them.

use std::time::Duration;

use rdkafka::{
    Offset, TopicPartitionList,
    consumer::{BaseConsumer, Consumer, ConsumerContext},
    error::KafkaResult,
};

use crate::client::{metadata::TopicPartition, offsets::Offsets};

/// The time limit of each offset query. Signals are not handled during a query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Positions {
    /// The start of a partition without a committed offset. `None` for `auto.offset.reset=none`.
    reset: Option<Offset>,
    /// With the consumer protocol, a rebalance names only the partitions that move. The supported classic assignors are
    /// eager and replace the whole assignment.
    is_incremental: bool,
    /// The last known positions of the current eager assignment or, during a rebalance, of the previous one.
    known: Offsets,
}

impl Positions {
    pub(super) fn new(reset: Option<Offset>, is_incremental: bool) -> Positions {
        Positions { reset, is_incremental, known: Offsets::new() }
    }

    /// If a query fails, librdkafka finds the start offsets itself, with retries.
    pub(super) fn assign<C: ConsumerContext>(
        &mut self,
        consumer: &BaseConsumer<C>,
        partitions: &TopicPartitionList,
    ) -> KafkaResult<()> {
        let starts = self.start_offsets(consumer, partitions);
        let offsets = starts.as_ref().map(valid_offsets).unwrap_or_default();
        let partitions = starts.as_ref().unwrap_or(partitions);
        if self.is_incremental {
            consumer.incremental_assign(partitions)?;
        } else {
            consumer.assign(partitions)?;
            self.known.clone_from(&offsets);
        }
        store(consumer, &offsets)
    }

    pub(super) fn revoke<C: ConsumerContext>(
        &mut self,
        consumer: &BaseConsumer<C>,
        partitions: &TopicPartitionList,
    ) -> KafkaResult<()> {
        if self.is_incremental {
            return consumer.incremental_unassign(partitions);
        }
        self.known.extend(consumer.position().iter().flat_map(valid_offsets));
        consumer.unassign()
    }

    /// Prefers the committed offset, then the position before the rebalance, then `auto.offset.reset`.
    fn start_offsets<C: ConsumerContext>(
        &self,
        consumer: &BaseConsumer<C>,
        partitions: &TopicPartitionList,
    ) -> KafkaResult<TopicPartitionList> {
        let (mut starts, mut unknown) = (TopicPartitionList::new(), TopicPartitionList::new());
        if partitions.count() == 0 {
            return Ok(starts);
        }
        for entry in consumer.committed_offsets(partitions.clone(), QUERY_TIMEOUT)?.elements() {
            entry.error()?;
            let (topic, partition) = (entry.topic(), entry.partition());
            match (entry.offset(), self.known.get(&TopicPartition::new(topic, partition)), self.reset) {
                (Offset::Offset(offset), ..) | (_, Some(&offset), _) => {
                    starts.add_partition_offset(topic, partition, Offset::Offset(offset))?;
                }
                (_, None, Some(reset)) => unknown.add_partition_offset(topic, partition, reset)?,
                (_, None, None) => starts.add_partition_offset(topic, partition, Offset::Stored)?,
            }
        }
        if unknown.count() > 0 {
            // The beginning and the end have the same values as offsets and as timestamps.
            for entry in consumer.offsets_for_times(unknown, QUERY_TIMEOUT)?.elements() {
                entry.error()?;
                starts.add_partition_offset(entry.topic(), entry.partition(), entry.offset())?;
            }
        }
        Ok(starts)
    }
}

/// Moves the stored offsets past transaction markers. Every polled record must have been printed.
pub(super) fn store_current<C: ConsumerContext>(consumer: &BaseConsumer<C>) -> KafkaResult<()> {
    store(consumer, &valid_offsets(&consumer.position()?))
}

fn store<C: ConsumerContext>(consumer: &BaseConsumer<C>, offsets: &Offsets) -> KafkaResult<()> {
    let mut list = TopicPartitionList::new();
    for (TopicPartition { topic, partition }, offset) in offsets {
        list.add_partition_offset(topic, *partition, Offset::Offset(*offset))?;
    }
    if offsets.is_empty() { Ok(()) } else { consumer.store_offsets(&list) }
}

fn valid_offsets(list: &TopicPartitionList) -> Offsets {
    let entries = list.elements().into_iter().filter_map(|entry| match entry.offset() {
        Offset::Offset(offset) => Some((TopicPartition::new(entry.topic(), entry.partition()), offset)),
        _ => None,
    });
    entries.collect()
}
