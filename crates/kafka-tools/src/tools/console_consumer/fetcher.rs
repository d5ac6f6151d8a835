//! The positions of the assigned partitions, and the Fetch requests that read from them.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use kafka_protocol::messages::{
    FetchRequest,
    fetch_request::{FetchPartition, FetchTopic},
    fetch_response::PartitionData,
};
use wire::ErrorCode;

use super::batches::{self, Record};
use crate::{
    client::{
        Client, Properties,
        metadata::{Metadata, TopicPartition, by_topic},
        millis,
        offsets::{EARLIEST, LATEST, Offsets},
        text,
    },
    error::{Error, Result, check},
    interrupt,
};

/// Heartbeats are sent between fetches, so a fetch must not wait for long.
const MAX_WAIT: Duration = Duration::from_secs(1);

pub(super) struct Fetcher {
    /// The next offset of each partition, or [`EARLIEST`] or [`LATEST`] until the offset has been looked up.
    pub(super) positions: Offsets,
    /// The position of a partition without a valid offset. `None` for `auto.offset.reset=none`.
    reset: Option<i64>,
    read_committed: bool,
    max_wait: Duration,
    min_bytes: i32,
    max_bytes: i32,
    partition_max_bytes: i32,
    had_records: bool,
}

impl Fetcher {
    pub(super) fn new(properties: &Properties) -> Result<Fetcher> {
        let isolation = properties.choice("isolation.level", &["read_uncommitted", "read_committed"])?;
        Ok(Fetcher {
            positions: Offsets::new(),
            reset: match properties.choice("auto.offset.reset", &["latest", "earliest", "none"])? {
                "latest" => Some(LATEST),
                "earliest" => Some(EARLIEST),
                _ => None,
            },
            read_committed: isolation == "read_committed",
            max_wait: properties.duration("fetch.max.wait.ms", 500)?.min(MAX_WAIT),
            min_bytes: properties.number("fetch.min.bytes", 1)?,
            max_bytes: properties.number("fetch.max.bytes", 50 << 20)?,
            partition_max_bytes: properties.number("max.partition.fetch.bytes", 1 << 20)?,
            had_records: true,
        })
    }

    pub(super) fn reset_position(&self, partition: &TopicPartition) -> Result<i64> {
        self.reset
            .ok_or_else(|| Error::Invalid(format!("{partition} has no valid offset, and auto.offset.reset is none")))
    }

    /// Fetches once from each leader, and returns at most `limit` records. The caller advances the positions past them.
    pub(super) fn fetch(&mut self, client: &mut Client, metadata: &Metadata, limit: usize) -> Result<Vec<Record>> {
        let mut by_leader = BTreeMap::<_, Vec<_>>::new();
        for partition in self.positions.keys() {
            by_leader.entry(metadata.leader(partition)?).or_default().push(partition.clone());
        }
        self.look_up_positions(client)?;
        let remaining = client.deadline.map_or(MAX_WAIT, |deadline| deadline.saturating_duration_since(Instant::now()));
        let idle_wait = self.max_wait.min(remaining);
        if by_leader.is_empty() {
            return interrupt::sleep(idle_wait.max(Duration::from_millis(10))).map(|()| Vec::new());
        }
        // An idle leader must not delay the records of the other leaders.
        let wait = if self.had_records { Duration::ZERO } else { idle_wait / by_leader.len() as u32 };
        let mut records = Vec::new();
        for (leader, partitions) in by_leader {
            let response = client.call_delayed(leader, &self.request(&partitions, wait), wait)?;
            check(response.error_code)?;
            for topic in response.responses {
                for data in topic.partitions {
                    records.extend(self.accept(TopicPartition::new(&topic.topic, data.partition_index), &data)?);
                }
            }
        }
        self.had_records = !records.is_empty();
        records.truncate(limit);
        Ok(records)
    }

    fn look_up_positions(&mut self, client: &mut Client) -> Result<()> {
        for timestamp in [EARLIEST, LATEST] {
            let pending = self.positions.iter().filter(|(_, position)| **position == timestamp);
            let pending: Vec<_> = pending.map(|(partition, _)| partition.clone()).collect();
            for (partition, offset) in client.list_each_offset(&pending, timestamp, self.read_committed)? {
                self.positions.insert(partition, offset?);
            }
        }
        Ok(())
    }

    fn request(&self, partitions: &[TopicPartition], wait: Duration) -> FetchRequest {
        let entries = partitions.iter().filter_map(|partition| {
            let entry = FetchPartition::default()
                .with_partition(partition.partition)
                .with_fetch_offset(*self.positions.get(partition)?)
                .with_partition_max_bytes(self.partition_max_bytes);
            Some((partition, entry))
        });
        let topics = by_topic(entries)
            .into_iter()
            .map(|(name, entries)| FetchTopic::default().with_topic(text(name)).with_partitions(entries));
        FetchRequest::default()
            .with_max_wait_ms(millis(wait))
            .with_min_bytes(self.min_bytes)
            .with_max_bytes(self.max_bytes)
            .with_isolation_level(self.read_committed.into())
            .with_topics(topics.collect())
    }

    fn accept(&mut self, partition: TopicPartition, data: &PartitionData) -> Result<Vec<Record>> {
        let Some(&position) = self.positions.get(&partition) else { return Ok(Vec::new()) };
        let (records, next) = if data.error_code == ErrorCode::OffsetOutOfRange.code() {
            (Vec::new(), self.reset_position(&partition)?)
        } else {
            check(data.error_code).map_err(|error| error.about(&partition.to_string()))?;
            batches::decode(&partition, data, position)?
        };
        if records.is_empty() {
            self.positions.insert(partition, next);
        }
        Ok(records)
    }
}
