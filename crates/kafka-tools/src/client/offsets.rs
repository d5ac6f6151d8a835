//! Partition offsets by timestamp (ListOffsets).

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::{
    ListOffsetsRequest,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};

use super::{
    Client,
    metadata::{TopicPartition, Topics, by_topic},
    text,
};
use crate::error::{Result, check};

pub(crate) const LATEST: i64 = -1;
pub(crate) const EARLIEST: i64 = -2;

pub(crate) type Offsets = BTreeMap<TopicPartition, i64>;

impl Client {
    /// Fails if any partition fails. A partition without a record at or after `timestamp` has offset -1.
    pub(crate) fn list_offsets(&mut self, partitions: &[TopicPartition], timestamp: i64) -> Result<Offsets> {
        let results = self.list_each_offset(partitions, timestamp)?;
        results.into_iter().map(|(partition, offset)| Ok((partition, offset?))).collect()
    }

    /// Returns a separate result for each partition.
    pub(crate) fn list_each_offset(
        &mut self,
        partitions: &[TopicPartition],
        timestamp: i64,
    ) -> Result<BTreeMap<TopicPartition, Result<i64>>> {
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let topics = Vec::from_iter(partitions.iter().map(|p| p.topic.as_str()).collect::<BTreeSet<_>>());
        self.retry(|client| {
            let metadata = client.try_metadata(Topics::Named(&topics))?;
            let mut results = BTreeMap::new();
            let mut by_leader = BTreeMap::<_, BTreeSet<_>>::new();
            for partition in partitions {
                match metadata.leader(partition) {
                    Ok(leader) => drop(by_leader.entry(leader).or_default().insert(partition)),
                    Err(error) => drop(results.insert(partition.clone(), Err(error))),
                }
            }
            for (leader, partitions) in by_leader {
                let request = request(partitions, timestamp);
                for topic in client.call(leader, &request)?.topics {
                    for entry in topic.partitions {
                        let partition = TopicPartition::new(&topic.name, entry.partition_index);
                        let status = check(entry.error_code).map_err(|error| error.about(&partition.to_string()));
                        results.insert(partition, status.map(|()| entry.offset));
                    }
                }
            }
            let retriable = results.values().filter_map(|result| result.as_ref().err()).find(|e| e.is_retriable());
            retriable.cloned().map_or(Ok(results), Err)
        })
    }
}

fn request(partitions: BTreeSet<&TopicPartition>, timestamp: i64) -> ListOffsetsRequest {
    let entry = |index| ListOffsetsPartition::default().with_partition_index(index).with_timestamp(timestamp);
    let topics = by_topic(partitions.into_iter().map(|p| (p, entry(p.partition))))
        .into_iter()
        .map(|(name, partitions)| ListOffsetsTopic::default().with_name(text(name)).with_partitions(partitions));
    ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(topics.collect())
}
